// Package input is the one way in which a user's objects enter a test, whether they are samples, the
// files of cases, or manifests. Read them with [Parser], and pass each to [Clean].
//
// Commands that stand in for kubectl, such as preflight, do not use it: they send files as they are.
package input

import (
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Parser returns the parser for the user's files. A saved AdmissionReview stands for its object, which
// can be sent, but is never a manifest; see [manifest.Object.IsFromReview].
func Parser() manifest.Parser { return manifest.Parser{ReadsArrays: true, OpensReviews: true} }

// ManifestParser is like Parser, for files that have only manifests.
func ManifestParser() manifest.Parser { return manifest.Parser{ReadsArrays: true} }

// IsSaved reports whether an object has been in an API server: it has a uid, a resourceVersion or a
// creation time.
func IsSaved(o manifest.Object) bool {
	return has(o, "uid") || has(o, "resourceVersion") || has(o, "creationTimestamp")
}

// wasStored reports whether controllers may have written to an object. A uid does not show that, because
// people write one for an owner reference. Nor does the creation time in the review of a creation.
func wasStored(o manifest.Object) bool {
	return has(o, "resourceVersion") || (has(o, "creationTimestamp") && !o.IsFromReview())
}

func has(o manifest.Object, field string) bool {
	return !edit.IsZero(edit.Get(o.Object, "metadata", field))
}

// Clean returns an object without what a cluster has written into it, so that it is like the file
// from which it was created. Defaults and the patches of webhooks stay. It returns an object that
// was not saved from a cluster as it is. A value that kubectl apply has recorded stays too; without
// that record, a nodePort or a nodeName counts as the cluster's.
func Clean(o manifest.Object) manifest.Object {
	if !IsSaved(o) {
		return o
	}
	var applied edit.Object // what the user meant, if kubectl apply has recorded it
	recorded, _ := edit.Get(o.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation).(string)
	_ = utiljson.Unmarshal([]byte(recorded), &applied) // nil without the annotation

	isMeant := func(path edit.Path) bool { return isApplied(applied, o.Object, path) }
	paths := slices.DeleteFunc(writtenInCreation(o), isMeant)
	if wasStored(o) {
		paths = slices.Concat(paths, slices.DeleteFunc(writtenLater(o), isMeant), []edit.Path{{"status"}},
			pathsIn("metadata", "deletionTimestamp", "deletionGracePeriodSeconds"))
	}
	paths = append(paths, pathsIn("metadata", "uid", "resourceVersion", "creationTimestamp", "generation",
		"managedFields", "selfLink")...)
	paths = append(paths, edit.Path{"metadata", "annotations", corev1.LastAppliedConfigAnnotation})
	return *o.WithFields(without(o.Object, paths))
}

// isApplied reports whether the applied manifest has the value that an object has at a path. An item of
// a list may have another index there.
func isApplied(applied, object edit.Object, path edit.Path) bool {
	isEqual := func(value any) bool { return reflect.DeepEqual(value, path.Get(object)) }
	if last := len(path) - 1; edit.IsIndex(path[last]) {
		items, _ := path[:last].Get(applied).([]any)
		return slices.ContainsFunc(items, isEqual)
	}
	return isEqual(path.Get(applied))
}

// without removes the values at some paths, and the maps and lists that become empty. The items of a
// list must be in ascending order.
func without(object edit.Object, paths []edit.Path) edit.Object {
	for _, path := range slices.Backward(paths) {
		for isPresent := path.Get(object) != nil; isPresent && len(path) > 0; {
			object = edit.Without(object, path...)
			path = path[:len(path)-1]
			isPresent = isEmpty(path.Get(object))
		}
	}
	return object
}

func isEmpty(value any) bool {
	fields, isMap := value.(edit.Object)
	items, isList := value.([]any)
	return (isMap || isList) && len(fields)+len(items) == 0
}

// pathsIn returns a path for each key of a map. parent has dots between its fields.
func pathsIn(parent string, keys ...string) (paths []edit.Path) {
	for _, key := range keys {
		paths = append(paths, append(strings.Split(parent, "."), key))
	}
	return paths
}
