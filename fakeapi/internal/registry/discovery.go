package registry

import (
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/kube-aggregator/pkg/apis/apiregistration"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/typecheck"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/openapi"
)

// Group is a served API group.
type Group struct {
	// Name is the name of the group; empty for the core group.
	Name string
	// Versions are the served versions, the preferred one first.
	Versions []string
}

// Resources returns all served resources and subresources, sorted by group (as in Groups), version
// and name. The result stays the same slice until a CRD or APIService changes; it must not
// be changed.
func (r *Registry) Resources() []*Resource {
	r.custom.mu.Lock()
	known, changes := r.custom.served, r.custom.changes
	r.custom.mu.Unlock()
	if known != nil {
		return known
	}
	var resources []*Resource
	for _, group := range r.groups {
		built, _ := group.load()
		resources = append(resources, built...)
	}
	var custom []*Resource
	for _, kind := range r.custom.all() {
		custom = append(custom, kind.served.Load().resources...)
	}
	slices.SortStableFunc(custom, func(a, b *Resource) int {
		if a.GVR.Group != b.GVR.Group {
			return strings.Compare(a.GVR.Group, b.GVR.Group)
		}
		return version.CompareKubeAwareVersionStrings(b.GVR.Version, a.GVR.Version)
	})
	resources = append(resources, custom...)
	r.custom.mu.Lock()
	defer r.custom.mu.Unlock()
	if r.custom.changes == changes {
		r.custom.served = resources
	}
	return resources
}

// Groups returns the served groups in the order of a kube-apiserver: first the built-in groups,
// then those of custom resources by name. The priorities in APIServices have no effect.
func (r *Registry) Groups() []Group {
	var groups []Group
	at := map[string]int{}
	for _, resource := range r.Resources() {
		i, known := at[resource.GVR.Group]
		if !known {
			i = len(groups)
			at[resource.GVR.Group] = i
			groups = append(groups, Group{Name: resource.GVR.Group})
		}
		if !slices.Contains(groups[i].Versions, resource.GVR.Version) {
			groups[i].Versions = append(groups[i].Versions, resource.GVR.Version)
		}
	}
	for _, group := range groups {
		slices.SortStableFunc(group.Versions, func(a, b string) int {
			return version.CompareKubeAwareVersionStrings(b, a)
		})
	}
	return groups
}

// Kinds returns the served kinds for type checking.
func (r *Registry) Kinds() typecheck.Kinds { return servedKinds{r} }

func (r *Registry) apiServiceTable() table {
	return r.builtinTable(apiregistration.Resource("apiservices"), &apiregistration.APIService{})
}

// ListedGroups returns the groups that discovery lists. Unlike Groups, it omits a version of a CRD
// that has no APIService, which happens if admission denies the creation of the APIService.
func (r *Registry) ListedGroups() []Group {
	services := r.apiServiceTable()
	areRequired := len(r.BuiltinVersions(apiregistration.GroupName)) > 0
	var listed []Group
	for _, group := range r.Groups() {
		builtin := r.BuiltinVersions(group.Name)
		group.Versions = slices.DeleteFunc(group.Versions, func(version string) bool {
			_, err := services.Find(services.key("", version+"."+group.Name))
			return areRequired && err != nil && !slices.Contains(builtin, version)
		})
		if len(group.Versions) > 0 {
			listed = append(listed, group)
		}
	}
	return listed
}

// IsAggregated reports whether a group version belongs to an aggregated API server, that is,
// whether its APIService refers to a Service. Unlike in a cluster, discovery does not list such a
// version as failed, so it does not block the deletion of namespaces. Nor does it hide a version
// that this server serves itself.
func (r *Registry) IsAggregated(gv schema.GroupVersion) bool {
	services := r.apiServiceTable()
	found, err := services.Find(services.key("", gv.Version+"."+gv.Group))
	return err == nil && found.(*apiregistration.APIService).Spec.Service != nil
}

// servedKinds gives type checking the served kinds.
type servedKinds struct{ registry *Registry }

// KindsOf implements typecheck.Kinds.
func (k servedKinds) KindsOf(resource schema.GroupVersionResource) []schema.GroupVersionKind {
	name := strings.ToLower(resource.Resource)
	var found []schema.GroupVersionKind
	for _, r := range k.registry.Resources() {
		if r.Subresource == "" && r.GVR.Version == resource.Version &&
			(resource.Group == "" || r.GVR.Group == resource.Group) &&
			(r.GVR.Resource == name || r.Discovery.SingularName == name) {
			found = append(found, r.GVK)
		}
	}
	return found
}

// Types implements typecheck.Kinds. The types come from the OpenAPI documents.
func (k servedKinds) Types(kind schema.GroupVersionKind) *typecheck.Types {
	resource, served := k.registry.ForKind(kind)
	switch {
	case !served:
		return nil
	case !resource.Custom:
		return builtinTypes()
	}
	if custom := k.registry.custom.of(resource.GVR.GroupResource()); custom != nil {
		return custom.types
	}
	return nil
}

// builtinTypes are the types of the built-in kinds. All servers of the process share them.
var builtinTypes = sync.OnceValue(func() *typecheck.Types { return typecheck.NewTypes(openapi.Schema) })
