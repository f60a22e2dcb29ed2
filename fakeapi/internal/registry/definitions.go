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

var definitionResource = apiextensionsv1.Resource("customresourcedefinitions")

func (r *Registry) definitionTable() table {
	return r.builtinTable(definitionResource, &apiextensions.CustomResourceDefinition{})
}

// Definition returns a stored definition, or a NotFound error. It must not be changed.
func (r *Registry) Definition(name string) (*apiextensions.CustomResourceDefinition, error) {
	definitions := r.definitionTable()
	found, err := definitions.Find(definitions.key("", name))
	if err != nil {
		return nil, storageerrors.InterpretGetError(err, definitionResource, name)
	}
	return found.(*apiextensions.CustomResourceDefinition), nil
}

// Definitions returns the stored definitions of an API group. They must not be changed.
func (r *Registry) Definitions(group string) []*apiextensions.CustomResourceDefinition {
	stored, _ := r.definitionTable().list("") // fails only for a definition that was stored without validation
	var definitions []*apiextensions.CustomResourceDefinition
	for _, object := range stored {
		if definition := object.(*apiextensions.CustomResourceDefinition); definition.Spec.Group == group {
			definitions = append(definitions, definition)
		}
	}
	return definitions
}

// ReplaceDefinitionStatus has the same effect as the server's update of the status of a definition,
// but bypasses audit and admission. Unlike the handler, it does not copy, compare and decode the
// schemas, which takes as long as creating the definition. It reports whether it has written: it
// does not if the stored definition has changed, or has become too large.
func (r *Registry) ReplaceDefinitionStatus(
	ctx context.Context, stored *apiextensions.CustomResourceDefinition,
	status apiextensions.CustomResourceDefinitionStatus,
) (isReplaced bool) {
	resource, ok := r.Lookup(apiextensionsv1.SchemeGroupVersion.WithResource(definitionResource.Resource), "status")
	if !ok {
		return false
	}
	before := withoutSchemas(stored).DeepCopy()
	after := before.DeepCopy()
	after.Status = status
	managed := resource.Scope().FieldManager.UpdateNoErrors(before, after, ServerAgent)
	updated := *stored
	updated.Status, updated.ManagedFields = status, accessor(managed).GetManagedFields()
	definitions := r.definitionTable()
	err := definitions.Replace(ctx, definitions.key("", stored.Name), func(current runtime.Object) runtime.Object {
		if isReplaced = current == stored; isReplaced {
			return &updated
		}
		return current
	})
	return isReplaced && err == nil
}

// withoutSchemas returns a copy of a definition that shares all other parts with it.
func withoutSchemas(stored *apiextensions.CustomResourceDefinition) *apiextensions.CustomResourceDefinition {
	definition := *stored
	definition.Spec.Validation, definition.Spec.Versions = nil, slices.Clone(stored.Spec.Versions)
	for i := range definition.Spec.Versions {
		definition.Spec.Versions[i].Schema = nil
	}
	return &definition
}

// Instances returns the storage of the custom resources of a definition.
func (r *Registry) Instances(definition string) (finalizer.ListerCollectionDeleter, error) {
	kind := r.custom.of(schema.ParseGroupResource(definition))
	if kind == nil {
		return nil, errNotDefined
	}
	return kind.deleter()
}

// serveDefinition updates the served resources after a write of a definition. Calls for concurrent
// writes arrive in any order, so it reads the definition again, and holds a lock until it is
// served.
func (r *Registry) serveDefinition(name string) {
	r.serving.Lock()
	defer r.serving.Unlock()
	var served *servedDefinition
	// As in a cluster, requests work when the names are accepted. Discovery waits for Established.
	if stored, err := r.Definition(name); err == nil &&
		(apiextensions.IsCRDConditionTrue(stored, apiextensions.Established) ||
			apiextensions.IsCRDConditionTrue(stored, apiextensions.NamesAccepted)) {
		served, _ = r.newServedDefinition(stored) // fails only if it was stored without validation
	}
	r.custom.set(r, name, served)
}
