package apiclient

import (
	"cmp"
	"context"
	"errors"
	"path"
	"reflect"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Discover reads which resources the API server serves. A resource stays known after its CRD is
// deleted, because the program may create the CRD again for the objects of a later request.
func (c *Client) Discover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	all, err := c.client.Resources(ctx)
	if err != nil {
		return err
	}
	for _, listed := range all {
		r := &check.Resource{Served: listed}
		for _, crd := range crds {
			if crd.Name == r.GroupResource().String() {
				r.CRD = crd
			}
		}
		if r.CRD != nil && slices.Contains(c.unconverted, r.CRD.Name) { // checks must not compare its versions
			r.CRD = new(*r.CRD)
			r.CRD.Spec.Conversion = nil
			r.CRD.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{r.DefinedVersion()}
		}
		if kind := r.GroupVersion().WithKind(r.Kind); !reflect.DeepEqual(c.resources[kind], r) {
			c.resources[kind] = r // only after a change, because callers compare resources by pointer
		}
	}
	return nil
}

// Rediscover waits until new CRDs are served, and reads the resources again.
func (c *Client) Rediscover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	return errors.Join(c.WaitUntilInEffect(ctx), c.Discover(ctx, crds))
}

// Resources returns the resources that the API server serves, sorted by group, name and version.
func (c *Client) Resources() []*check.Resource {
	var all []*check.Resource
	for _, r := range c.resources {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b *check.Resource) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource),
			cmp.Compare(a.Version, b.Version))
	})
	return all
}

// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
func (c *Client) ResourceOf(object Object) *check.Resource {
	return c.resources[kindOf(object)]
}

// ResourceOfOwner returns a version of the resource that an owner reference names, or nil if the API
// server does not serve it.
func (c *Client) ResourceOfOwner(owner metav1.OwnerReference) *check.Resource {
	r := c.resources[schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)]
	if r == nil {
		return nil
	}
	return inStorageVersion(r)
}

// SchemaOf returns the schema of an object. It is empty if the API server publishes none.
func (c *Client) SchemaOf(object Object) *edit.Schema {
	r := c.ResourceOf(object)
	if r == nil {
		return &edit.Schema{}
	}
	if defined := r.DefinedVersion().Schema; defined != nil {
		return defined.OpenAPIV3Schema
	}
	return c.schemas.Get(c.client, r.GroupVersion().WithKind(r.Kind))
}

// Serves reports whether the API server serves a resource in a webhook rule. The name may have a
// subresource, and both the name and the group may be patterns.
func (c *Client) Serves(named schema.GroupResource) bool {
	return slices.ContainsFunc(c.Resources(), func(r *check.Resource) bool {
		matches := func(subresource string) bool {
			return installation.MatchesEntry(named,
				schema.GroupResource{Group: r.Group, Resource: path.Join(r.Resource, subresource)})
		}
		return matches("") || slices.ContainsFunc(r.Subresources, matches)
	})
}

// EndInstallation marks the end of the installation of the manifests. [Client.IsLateKind] is true
// for each kind that is discovered after this call.
func (c *Client) EndInstallation() { c.installed = sets.KeySet(c.resources) }

// IsLateKind reports whether the kind of an object was unknown at the time of EndInstallation. A
// program may create such a CRD for another object and delete it with that object, as Gatekeeper
// does for a ConstraintTemplate.
func (c *Client) IsLateKind(object Object) bool { return !c.installed.Has(kindOf(object)) }

// ServesNow asks the API server whether it serves the kind of an object.
func (c *Client) ServesNow(ctx context.Context, object Object) bool {
	kind := kindOf(object)
	resources, _ := c.client.Discover(ctx, kind.GroupVersion()) // a later request reports any error
	return slices.ContainsFunc(resources, func(r check.Served) bool { return r.Kind == kind.Kind })
}

func kindOf(object Object) schema.GroupVersionKind {
	return (&unstructured.Unstructured{Object: object}).GroupVersionKind()
}

// IsInstallable reports whether the API server serves the kind of an object, and the object is not
// an APIService. The server behind an APIService would be unreachable, which blocks the deletion of
// namespaces.
func (c *Client) IsInstallable(object Object) bool {
	return c.ResourceOf(object) != nil && object["kind"] != "APIService"
}

// InNamespace returns the object with the namespace fallback if it is namespaced and names no
// namespace. It removes the namespace of a cluster-scoped object.
func (c *Client) InNamespace(object Object, fallback string) Object {
	if !c.ResourceOf(object).IsNamespaced {
		return edit.Without(object, "metadata", "namespace")
	}
	namespace, _ := edit.Get(object, "metadata", "namespace").(string)
	return edit.With(object, cmp.Or(namespace, fallback), "metadata", "namespace")
}

// PathOf returns the URL path of an object whose kind the API server serves.
func (c *Client) PathOf(object Object) string { return c.ResourceOf(object).ObjectPath(object) }

// IgnoreConversions makes later calls of Discover describe each version of a CRD as its only
// version, so that no check converts its objects. Use it if the CRD's conversion webhook is not
// under test.
func (c *Client) IgnoreConversions(crd string) { c.unconverted = append(c.unconverted, crd) }
