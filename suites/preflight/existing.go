package preflight

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// This file selects the cluster's objects that can affect the manifests. Installing all objects of
// a large cluster would take most of the time of a check.

// ids is a set of object IDs. It holds each ID with and without its namespace, because a
// cluster-scoped object has the default namespace until Loader.Locate removes it.
type ids sets.Set[manifest.ID]

func idsOf(objects []manifest.Object) ids {
	all := ids{}
	for _, o := range objects {
		all[o.ID()], all[withoutNamespace(o.ID())] = sets.Empty{}, sets.Empty{}
	}
	return all
}

// has reports whether the set contains an object. Loader.Locate should already have corrected the
// object's namespace.
func (all ids) has(o manifest.Object) bool { return sets.Set[manifest.ID](all).Has(sharedID(o)) }

// sharedID returns the ID of an object. For the cluster-scoped kinds that isShared accepts, such as
// PriorityClass, it removes the namespace.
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

// isShared reports whether other objects can depend on an object, as pods do on a ServiceAccount.
func isShared(o manifest.Object) bool {
	return o.HoldsObjects() || slices.Contains([]string{
		"ServiceAccount", "PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "StorageClass.storage.k8s.io",
		"IngressClass.networking.k8s.io",
	}, o.ID().GroupKind.String())
}

// definedKind returns the kind that an object defines, and whether it is a CRD.
func definedKind(o manifest.Object) (kind schema.GroupKind, isCRD bool) {
	kind.Group, _, _ = unstructured.NestedString(o.Object, "spec", "group")
	kind.Kind, _, _ = unstructured.NestedString(o.Object, "spec", "names", "kind")
	return kind, o.GetKind() == "CustomResourceDefinition"
}

// selectExisting returns the objects of the cluster that the manifests need.
func selectExisting(p *plan) ([]manifest.Object, error) {
	own := slices.Concat(p.manifests, p.input.old)
	isOwn, needsRoles := idsOf(own), p.needsRoles()
	params := manifest.ParamsOf(slices.Concat(p.input.cluster, own))
	namespaces := sets.New("", p.options.namespace())
	for _, o := range own {
		namespaces.Insert(o.GetNamespace())
	}
	isNeeded := func(o manifest.Object) bool {
		isRole := o.ID().Group == rbacv1.GroupName
		switch {
		case o.GetUID() == "" || params.Has(o) || isOwn.has(o) || isOwn.has(newObject(withoutNamespace(o.ID()), nil)):
			return true // handwritten objects (no uid) are always installed, to report their errors
		case isRole:
			return needsRoles
		case engineOf(o.ID().GroupKind) != "":
			return false
		case o.GetKind() == "Namespace":
			return needsRoles || namespaces.Has(o.GetName()) || len(params) > 0
		}
		return namespaces.Has(o.GetNamespace())
	}
	isCRD := func(o manifest.Object) bool { return o.GetKind() == "CustomResourceDefinition" }
	existing := only(without(p.input.cluster, isCRD), isNeeded)

	kinds := sets.New[string]() // in lower case, so that an error can suggest the correct capitalization
	for _, o := range slices.Concat(own, existing) {
		kinds.Insert(strings.ToLower(o.ID().GroupKind.String()))
	}
	for kind := range params {
		kinds.Insert(strings.ToLower(kind.String()))
	}
	definesUsedKind := func(o manifest.Object) bool {
		kind, _ := definedKind(o)
		return kinds.Has(strings.ToLower(kind.String()))
	}
	for i, o := range p.input.cluster {
		if !isCRD(o) || (!definesUsedKind(o) && !isOwn.has(o)) {
			continue
		}
		whole, err := p.input.readSchemas(i)
		if err != nil {
			return nil, err
		}
		existing = append(existing, whole)
	}
	return existing, nil
}
