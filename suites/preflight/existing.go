package preflight

import (
	"cmp"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file selects what a deployment needs of the cluster and of the other deployments. To install all of a large
// cluster would take most of the time of a check.

// ids is a set of objects. Until a Loader has located them, those of kinds without namespaces have a wrong one.
type ids sets.Set[manifest.ID]

func idsOf(objects []manifest.Object) ids {
	all := ids{}
	for _, o := range objects {
		all[o.ID()], all[withoutNamespace(o.ID())] = sets.Empty{}, sets.Empty{}
	}
	return all
}

// has reports whether the set has an object, which a Loader should have located.
func (all ids) has(o manifest.Object) bool { return sets.Set[manifest.ID](all).Has(sharedID(o)) }

// sharedID returns the ID of an object, without a namespace if it is of a shared kind that has none.
func sharedID(o manifest.Object) manifest.ID {
	if isShared(o) && o.GetKind() != "ServiceAccount" {
		return withoutNamespace(o.ID())
	}
	return o.ID()
}

func withoutNamespace(id manifest.ID) manifest.ID {
	id.Namespace = ""
	return id
}

// isShared reports whether an object serves the deployments that lack it.
func isShared(o manifest.Object) bool {
	return o.HoldsObjects() || slices.Contains([]string{
		"ServiceAccount", "PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "StorageClass.storage.k8s.io",
		"IngressClass.networking.k8s.io",
	}, o.ID().GroupKind.String())
}

// definedKind returns the kind that an object defines, and whether it is a definition.
func definedKind(o manifest.Object) (kind schema.GroupKind, isDefinition bool) {
	kind.Group, _, _ = unstructured.NestedString(o.Object, "spec", "group")
	kind.Kind, _, _ = unstructured.NestedString(o.Object, "spec", "names", "kind")
	return kind, o.GetKind() == "CustomResourceDefinition"
}

// selectExisting sets existing and borrowed.
func (c *checker) selectExisting() error {
	own := slices.Concat(c.manifests, c.old)
	isOwn, params, needsRoles := idsOf(own), manifest.ParamsOf(slices.Concat(c.cluster, own)), c.needsRoles()
	namespaces := sets.New("", c.namespace())
	for _, o := range own {
		namespaces.Insert(o.GetNamespace())
	}
	isNeeded := func(o manifest.Object) bool {
		isRole := o.ID().Group == rbacv1.GroupName
		switch {
		case o.GetUID() == "" || params.Has(o) || isOwn.has(o) || isOwn.has(newObject(withoutNamespace(o.ID()), nil)):
			return true // also what somebody has written, whose mistakes are errors
		case isRole:
			return needsRoles
		case engineOf(o.ID().GroupKind) != "":
			return false
		case o.GetKind() == "Namespace":
			return needsRoles || namespaces.Has(o.GetName()) || len(params) > 0
		}
		return namespaces.Has(o.GetNamespace())
	}
	isDefinition := func(o manifest.Object) bool { return o.GetKind() == "CustomResourceDefinition" }
	c.existing = filter(filter(c.cluster, isDefinition, false), isNeeded, true)

	kinds := sets.New[string]() // in lower case, so that advice can name the right spelling
	for _, o := range slices.Concat(own, c.existing) {
		kinds.Insert(strings.ToLower(o.ID().GroupKind.String()))
	}
	for kind := range params {
		kinds.Insert(strings.ToLower(kind.String()))
	}
	definesUsedKind := func(o manifest.Object) bool {
		kind, _ := definedKind(o)
		return kinds.Has(strings.ToLower(kind.String()))
	}
	for i, o := range c.cluster {
		if !isDefinition(o) || !definesUsedKind(o) && !isOwn.has(o) {
			continue
		}
		whole, err := o.WithSchemas()
		if err != nil {
			return err
		}
		c.cluster[i], c.existing = whole, append(c.existing, whole)
	}
	c.borrow(slices.Concat(own, c.existing), func(o manifest.Object) bool {
		switch o.GetKind() {
		case "CustomResourceDefinition":
			return definesUsedKind(o)
		case "Namespace":
			return namespaces.Has(o.GetName())
		case "ServiceAccount":
			return namespaces.Has(o.GetNamespace())
		}
		return true
	})
	return nil
}

// borrow sets borrowed to the shared objects of other deployments that are needed and not present. Of several with one
// name, it takes that with the most similar path, such as infra/prod for apps/prod.
func (c *checker) borrow(present []manifest.Object, isNeeded func(manifest.Object) bool) {
	isPresent := idsOf(present)
	offered := filter(c.all, func(o manifest.Object) bool { return isShared(o) && isNeeded(o) && !isPresent.has(o) },
		true)
	own := sets.New(strings.Split(filepath.ToSlash(c.name), "/")...)
	likeness := func(o manifest.Object) int {
		dir := filepath.ToSlash(filepath.Dir(cmp.Or(o.Kustomization, o.File)))
		return own.Intersection(sets.New(strings.Split(dir, "/")...)).Len()
	}
	slices.SortStableFunc(offered, func(a, b manifest.Object) int { return likeness(b) - likeness(a) })
	taken := map[manifest.ID]manifest.Object{}
	for _, o := range offered {
		id := sharedID(o)
		first, isTaken := taken[id]
		switch {
		case !isTaken:
			taken[id], c.borrowed = o, append(c.borrowed, o)
		case likeness(first) == likeness(o) && decideDifferently(first, o):
			c.omissions = append(c.omissions, omission{
				reports.Item{Kind: kindCondition, Name: id.String(), Position: o.Position},
				reports.Gap{
					Reason: "the input has it in different forms, and only the first one serves other deployments",
					Remedy: "Check the deployments of each cluster in a run of their own.",
				},
			})
		}
	}
}

// decideDifferently reports whether two forms of a namespace or a definition may lead to different answers.
func decideDifferently(a, b manifest.Object) bool {
	return a.GetKind() == "Namespace" && !maps.Equal(a.GetLabels(), b.GetLabels()) ||
		a.GetKind() == "CustomResourceDefinition" && !reflect.DeepEqual(a.Object["spec"], b.Object["spec"])
}
