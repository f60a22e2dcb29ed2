package undertest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// discover reads which resources the API server serves.
func (a *api) discover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	all, err := a.client.Resources(ctx)
	if err != nil {
		return err
	}
	a.resources = map[schema.GroupVersionKind]*check.Resource{}
	for _, listed := range all {
		r := &check.Resource{Served: listed}
		for _, crd := range crds {
			if crd.Name == r.GroupResource().String() {
				r.CRD = crd
			}
		}
		if r.CRD != nil && slices.Contains(a.unconverted, r.CRD.Name) { // checks must not compare its versions
			r.CRD = new(*r.CRD)
			r.CRD.Spec.Conversion = nil
			r.CRD.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{r.DefinedVersion()}
		}
		a.resources[r.GroupVersion().WithKind(r.Kind)] = r
	}
	return nil
}

// rediscover waits until new CRDs are served, and reads the resources again.
func (a *api) rediscover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	return errors.Join(a.waitUntilInEffect(ctx), a.discover(ctx, crds))
}

// Resources returns the resources that the API server serves, sorted by group, name and version.
func (a *api) Resources() []*check.Resource {
	var all []*check.Resource
	for _, r := range a.resources {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b *check.Resource) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource),
			cmp.Compare(a.Version, b.Version))
	})
	return all
}

// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
func (a *api) ResourceOf(object Object) *check.Resource {
	return a.resources[(&unstructured.Unstructured{Object: object}).GroupVersionKind()]
}

// SchemaOf returns the schema of an object. It is empty if the API server publishes none.
func (a *api) SchemaOf(object Object) *edit.Schema {
	r := a.ResourceOf(object)
	if r == nil {
		return &edit.Schema{}
	}
	if defined := r.DefinedVersion().Schema; defined != nil {
		return defined.OpenAPIV3Schema
	}
	return a.schemas.Get(a.client, r.GroupVersion().WithKind(r.Kind))
}

// serves reports whether the API server serves a resource, whose name may have a subresource.
func (a *api) serves(named schema.GroupResource) bool {
	name, subresource, _ := strings.Cut(named.Resource, "/")
	return slices.ContainsFunc(a.Resources(), func(r *check.Resource) bool {
		return r.Group == named.Group && r.Resource == name && (subresource == "" || r.Has(subresource))
	})
}

// isInstallable reports whether the API server serves the kind of an object, and can work with it. It could not
// reach the server of an APIService, without which namespaces are never deleted.
func (a *api) isInstallable(object Object) bool {
	return a.ResourceOf(object) != nil && object["kind"] != "APIService"
}

// inNamespace returns an object with a namespace, if its kind needs one.
func (a *api) inNamespace(object Object, fallback string) Object {
	if !a.ResourceOf(object).IsNamespaced {
		return edit.Without(object, "metadata", "namespace")
	}
	namespace, _ := edit.Get(object, "metadata", "namespace").(string)
	return edit.With(object, cmp.Or(namespace, fallback), "metadata", "namespace")
}

// PathOf returns the URL path of an object whose kind the API server serves.
func (a *api) PathOf(object Object) string { return a.ResourceOf(object).ObjectPath(object) }
