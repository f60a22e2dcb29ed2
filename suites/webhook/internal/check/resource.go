package check

import (
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// Served is an alias under which Resource embeds client.Resource. Under its own name, the embedded
// struct would hide its field Resource.
type Served = client.Resource

// Resource is a resource that the API server serves.
type Resource struct {
	Served
	// CRD is nil for a built-in resource.
	CRD *apiextensionsv1.CustomResourceDefinition
}

// Versions returns the other served versions of a custom resource.
func (r *Resource) Versions() []string {
	var others []string
	if r.CRD != nil {
		for _, version := range generate.ServedVersions(r.CRD) {
			others = append(others, version.Name)
		}
	}
	return slices.DeleteFunc(others, func(name string) bool { return name == r.Version })
}

// DefinedVersion returns the entry for r.Version in the CRD's spec.versions, or the zero value for
// a built-in resource.
func (r *Resource) DefinedVersion() apiextensionsv1.CustomResourceDefinitionVersion {
	if r.CRD != nil {
		for _, version := range r.CRD.Spec.Versions {
			if version.Name == r.Version {
				return version
			}
		}
	}
	return apiextensionsv1.CustomResourceDefinitionVersion{}
}

// HasConversionWebhook reports whether a webhook converts the objects of a custom resource.
func (r *Resource) HasConversionWebhook() bool {
	return r.CRD != nil && r.CRD.Spec.Conversion != nil &&
		r.CRD.Spec.Conversion.Strategy == apiextensionsv1.WebhookConverter
}

// IsConvertedBy reports whether a webhook is the conversion webhook of the resource.
func (r *Resource) IsConvertedBy(h *installation.Webhook) bool {
	return h.IsConversion && h.Configuration == r.GroupResource().String()
}

// Empty returns an object of the resource that has only apiVersion and kind.
func (r *Resource) Empty() Object {
	return Object{"apiVersion": r.GroupVersion().String(), "kind": r.Kind}
}

// ObjectPath returns the URL path of an object.
func (r *Resource) ObjectPath(object Object) string {
	return r.Path(edit.NamespaceOf(object), edit.NameOf(object), "")
}

// CollectionPath returns the URL path of the objects in the namespace of an object.
func (r *Resource) CollectionPath(object Object) string {
	return r.Path(edit.NamespaceOf(object), "", "")
}
