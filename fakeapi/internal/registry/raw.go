package registry

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/uuid"
)

// StoreRaw stores a JSON object without defaulting, validation or admission, as if an older version
// of the server had stored it. It replaces an object of the same name. The server need not serve
// the object's version. StoreRaw sets the uid and the creation time if they are missing.
func (r *Registry) StoreRaw(ctx context.Context, data []byte) error {
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON(data); err != nil {
		return fmt.Errorf("raw object: %w", err)
	}
	kind := object.GroupVersionKind()
	resource, served := r.anyVersion(kind.GroupKind())
	if !served {
		return fmt.Errorf("no resource for kind %s in %s", kind.Kind, kind.GroupVersion())
	}
	objects, _, err := r.tableOf(resource.GVK)
	if err != nil {
		return err
	}
	switch {
	case object.GetName() == "":
		return fmt.Errorf("%s without metadata.name", kind.Kind)
	case resource.Discovery.Namespaced && object.GetNamespace() == "":
		return fmt.Errorf("%s %s without metadata.namespace", kind.Kind, object.GetName())
	case !resource.Discovery.Namespaced:
		object.SetNamespace("")
	}
	if object.GetUID() == "" {
		object.SetUID(uuid.NewUUID())
	}
	if at := object.GetCreationTimestamp(); at.IsZero() {
		object.SetCreationTimestamp(metav1.Now().Rfc3339Copy())
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		return fmt.Errorf("raw object: %w", err)
	}
	return objects.Put(ctx, objects.key(object.GetNamespace(), object.GetName()), encoded)
}

// anyVersion returns the resource of a kind in any served version.
func (r *Registry) anyVersion(kind schema.GroupKind) (*Resource, bool) {
	for _, resource := range r.Resources() {
		if resource.Subresource == "" && resource.GVK.GroupKind() == kind {
			return resource, true
		}
	}
	return nil, false
}
