package registry

import (
	"context"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/finalizer"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	storageerrors "k8s.io/apiserver/pkg/storage/errors"
)

var crdResource = apiextensionsv1.Resource("customresourcedefinitions")

func (r *Registry) crdTable() table {
	return r.builtinTable(crdResource, &apiextensions.CustomResourceDefinition{})
}

// CRD returns a stored CRD, or a NotFound error. It must not be changed.
func (r *Registry) CRD(name string) (*apiextensions.CustomResourceDefinition, error) {
	crds := r.crdTable()
	found, err := crds.Find(crds.key("", name))
	if err != nil {
		return nil, storageerrors.InterpretGetError(err, crdResource, name)
	}
	return found.(*apiextensions.CustomResourceDefinition), nil
}

// CRDs returns the stored CRDs of an API group. They must not be changed.
func (r *Registry) CRDs(group string) []*apiextensions.CustomResourceDefinition {
	stored, _ := r.crdTable().list("") // fails only for a CRD that was stored without validation
	var crds []*apiextensions.CustomResourceDefinition
	for _, object := range stored {
		if crd := object.(*apiextensions.CustomResourceDefinition); crd.Spec.Group == group {
			crds = append(crds, crd)
		}
	}
	return crds
}

// ReplaceCRDStatus has the same effect as the server's update of the status of a CRD, but bypasses
// audit and admission. Unlike the handler, it does not copy, compare and decode the schemas, which
// takes as long as creating the CRD. It reports whether it wrote the status. It writes nothing if
// the CRD changed in the meantime or would become too large.
func (r *Registry) ReplaceCRDStatus(
	ctx context.Context, stored *apiextensions.CustomResourceDefinition,
	status apiextensions.CustomResourceDefinitionStatus,
) (isReplaced bool) {
	resource, ok := r.Lookup(apiextensionsv1.SchemeGroupVersion.WithResource(crdResource.Resource), "status")
	if !ok {
		return false
	}
	before := withoutSchemas(stored).DeepCopy()
	after := before.DeepCopy()
	after.Status = status
	managed := resource.Scope().FieldManager.UpdateNoErrors(before, after, ServerAgent)
	updated := *stored
	updated.Status, updated.ManagedFields = status, accessor(managed).GetManagedFields()
	crds := r.crdTable()
	err := crds.Replace(ctx, crds.key("", stored.Name), func(current runtime.Object) runtime.Object {
		if isReplaced = current == stored; isReplaced {
			return &updated
		}
		return current
	})
	return isReplaced && err == nil
}

// withoutSchemas returns a shallow copy of a CRD without its OpenAPI schemas.
func withoutSchemas(stored *apiextensions.CustomResourceDefinition) *apiextensions.CustomResourceDefinition {
	crd := *stored
	crd.Spec.Validation, crd.Spec.Versions = nil, slices.Clone(stored.Spec.Versions)
	for i := range crd.Spec.Versions {
		crd.Spec.Versions[i].Schema = nil
	}
	return &crd
}

// Instances returns the storage of the custom resources of a CRD.
func (r *Registry) Instances(crd string) (finalizer.ListerCollectionDeleter, error) {
	kind := r.custom.of(schema.ParseGroupResource(crd))
	if kind == nil {
		return nil, errNotDefined
	}
	return kind.deleter()
}

// serveCRD updates the served resources after a write of a CRD. Calls for concurrent
// writes arrive in any order, so it reads the CRD again, and holds a lock until it is
// served.
func (r *Registry) serveCRD(name string) {
	r.serving.Lock()
	defer r.serving.Unlock()
	var served *servedCRD
	// As in a cluster, requests work when the names are accepted. Discovery waits for Established.
	if stored, err := r.CRD(name); err == nil &&
		(apiextensions.IsCRDConditionTrue(stored, apiextensions.Established) ||
			apiextensions.IsCRDConditionTrue(stored, apiextensions.NamesAccepted)) {
		served, _ = r.newServedCRD(stored) // fails only if it was stored without validation
	}
	r.custom.set(r, name, served)
}
