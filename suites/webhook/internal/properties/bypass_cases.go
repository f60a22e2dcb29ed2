package properties

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file compares a bypass with the request of a case.

// sameChange reports whether the allowed request of a case has made the same change as a bypass.
type sameChange func(expected, bypass *check.Result) bool

// sameValue compares two updates of one field.
func sameValue(field edit.Path) sameChange {
	return func(expected, bypass *check.Result) bool {
		value := field.Get(bypass.Object)
		return reflect.DeepEqual(field.Get(expected.Object), value) && !reflect.DeepEqual(field.Get(expected.Old), value)
	}
}

// sameUpdate compares two updates. The case must change nothing else, such as an annotation that approves it. The
// bypass may, if a new object can have these other changes. updated is the object that the bypass has sent.
func sameUpdate(p *check.Pass, updated object) sameChange {
	return func(expected, bypass *check.Result) bool {
		var undo edit.Edits
		for _, field := range changedByUser(expected.Old, expected) {
			if !sameValue(field)(expected, bypass) {
				return false
			}
			undo = append(undo, restoring(field, bypass.Old))
		}
		rest := check.Creation(undo.Apply(updated)).Named("create-rest", "CREATE without the change of a case")
		return len(undo) > 0 && p.Do(rest).Allowed() && isDeniedAsNew(p, expected.Object)
	}
}

// isDeniedAsNew reports whether an object of a case cannot be created. Otherwise, the case shows only that this object
// is exempt from the rule.
func isDeniedAsNew(p *check.Pass, o object) bool {
	o = check.AsWritten(o)
	if namespace := get(p.Sample.Object, "metadata", "namespace"); namespace != nil {
		o = edit.With(o, namespace, "metadata", "namespace")
	}
	return p.Do(check.Creation(o).Named("create-from-case", "CREATE of the object of a case")).Denied()
}

// restoring returns the edit that gives a field its value in an object.
func restoring(field edit.Path, old object) edit.Edit {
	if value := field.Get(old); value != nil {
		return edit.Edit{Op: edit.Set, Path: field, Value: value}
	}
	return edit.Edit{Op: edit.Remove, Path: field}
}

// sameObject compares two creations.
func sameObject(expected, bypass *check.Result) bool {
	return len(changedByUser(bypass.Object, expected)) == 0
}

// changedByUser returns the fields in which the result of a request differs from an object, except those that
// webhooks, controllers and the API server write.
func changedByUser(from object, r *check.Result) (fields []edit.Path) {
	changes := edit.Diff(nil, contentOf(from), contentOf(r.Object))
	for _, c := range r.Calls {
		changes = edit.Except(changes, c.Changes())
	}
	for _, change := range changes {
		fields = append(fields, change.Path)
	}
	return fields
}

// contentOf returns an object without its status, and with only labels, annotations and owners in its metadata.
func contentOf(o object) object {
	metadata := object{"labels": object{}, "annotations": object{}, "ownerReferences": []any{}}
	for name := range metadata {
		if value := get(o, "metadata", name); value != nil {
			metadata[name] = value
		}
	}
	return edit.With(edit.Without(o, "status"), metadata, "metadata")
}

// otherContainer is the name of the container that a bypass adds.
const otherContainer = "gatehouse-other"

// sameContainer compares the image and the security context of a container in a list. Among the main containers,
// it also matters whether it is the first one.
func sameContainer(p *check.Pass, list edit.Path) sameChange {
	return func(expected, bypass *check.Result) bool {
		containers, _ := list.Get(bypass.Object).([]any)
		candidates, _ := list.Get(expected.Object).([]any)
		added := slices.IndexFunc(containers, func(c any) bool { return get(c, "name") == otherContainer })
		switch isMain := list[len(list)-1] == "containers"; {
		case added < 0, isMain && len(candidates) < 2:
			return false
		case isMain && added == 0:
			candidates = candidates[:1]
		case isMain:
			candidates = candidates[1:]
		}
		return slices.ContainsFunc(candidates, func(c any) bool {
			pod := edit.Without(expected.Object, list...)
			alone := edit.With(pod, []any{c}, list[:len(list)-1].Child("containers")...)
			return get(c, "image") == get(containers[added], "image") &&
				reflect.DeepEqual(get(c, "securityContext"), get(containers[added], "securityContext")) &&
				isDeniedAsNew(p, alone)
		})
	}
}
