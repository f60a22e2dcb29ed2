package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/client-go/discovery"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// Resource is a resource of the REST API. Kind and Subresources are known only from discovery.
type Resource struct {
	schema.GroupVersionResource
	IsNamespaced bool
	Kind         string
	Subresources []string
}

// Has reports whether the resource has a subresource.
func (r Resource) Has(subresource string) bool { return slices.Contains(r.Subresources, subresource) }

// Path returns the path of the collection, of an object if name is set, or of its subresource.
func (r Resource) Path(namespace, name, subresource string) string {
	path := pathOf(r.GroupVersion())
	if r.IsNamespaced && namespace != "" {
		path += "/namespaces/" + url.PathEscape(namespace)
	}
	path += "/" + r.Resource
	if name != "" {
		path += "/" + url.PathEscape(name)
	}
	if subresource != "" {
		path += "/" + subresource
	}
	return path
}

func pathOf(gv schema.GroupVersion) string {
	if gv.Group == "" {
		return "/api/" + gv.Version
	}
	return "/apis/" + gv.String()
}

// NotServedError means that discovery does not list a kind or resource.
type NotServedError struct {
	// GroupResource is the missing resource. For a kind, its name is a guess.
	schema.GroupResource
	// Parents has the names of the resources whose subresource has the kind, if there are several.
	Parents []string
	what    string
}

func (e *NotServedError) Error() string {
	if e.Parents != nil {
		return e.what + " is the kind of a subresource of several resources"
	}
	return e.what + " is not served"
}

// Ambiguous returns the error for the kind of a subresource that several resources have.
func Ambiguous(kind schema.GroupVersionKind, parents []Resource) *NotServedError {
	err := &NotServedError{what: kind.GroupVersion().String() + " " + kind.Kind}
	for _, r := range parents {
		name := r.Resource
		if r.Group != "" {
			name += "." + r.Version + "." + r.Group
		}
		err.Parents = append(err.Parents, name)
	}
	slices.Sort(err.Parents)
	return err
}

// ResourcesWith returns the resources of other kinds that have a subresource of a kind, such as pods for
// the Eviction in eviction. It returns none if discovery fails.
func (c *Client) ResourcesWith(ctx context.Context, subresource string, kind schema.GroupKind) (parents []Resource) {
	_, lists, _ := c.discovery.ServerGroupsAndResourcesWithContext(ctx)
	for _, list := range lists {
		gv, _ := schema.ParseGroupVersion(list.GroupVersion) // the discovery client has parsed it
		for _, r := range resourcesIn(gv, list.APIResources) {
			isWanted := func(entry metav1.APIResource) bool {
				group := cmp.Or(entry.Group, gv.Group)
				return entry.Name == r.Resource+"/"+subresource && entry.Kind == kind.Kind && group == kind.Group
			}
			if r.Kind != kind.Kind && slices.ContainsFunc(list.APIResources, isWanted) {
				parents = append(parents, r)
			}
		}
	}
	return parents
}

// ResourceOf returns the resource of a kind, or a *NotServedError.
func (c *Client) ResourceOf(ctx context.Context, kind schema.GroupVersionKind) (Resource, error) {
	found, ok, err := c.Find(ctx, kind.GroupVersion(), func(r Resource) bool { return r.Kind == kind.Kind })
	if err == nil && !ok {
		resource, _ := meta.UnsafeGuessKindToResource(kind)
		what := kind.GroupVersion().String() + " " + kind.Kind
		err = &NotServedError{GroupResource: resource.GroupResource(), what: what}
	}
	return found, err
}

// ResourceNamed finds a resource by its plural name. The name can contain a group version, as for
// kubectl (deployments.v1.apps). Otherwise, ResourceNamed looks in gv and then in the core group.
func (c *Client) ResourceNamed(ctx context.Context, name string, gv schema.GroupVersion) (Resource, error) {
	versions := []schema.GroupVersion{gv, {Version: "v1"}}
	if full, _ := schema.ParseResourceArg(name); full != nil {
		name, versions = full.Resource, []schema.GroupVersion{full.GroupVersion()}
	}
	for _, gv := range versions {
		found, ok, err := c.Find(ctx, gv, func(r Resource) bool { return r.Resource == name })
		if err != nil || ok {
			return found, err
		}
	}
	missing := versions[0].WithResource(name).GroupResource()
	return Resource{}, &NotServedError{GroupResource: missing, what: fmt.Sprintf("resource %s of %v", name, versions)}
}

// Find finds the first resource of a group version for which match returns true. It caches the
// discovery document, and reads it again if no resource matches.
func (c *Client) Find(
	ctx context.Context, gv schema.GroupVersion, match func(Resource) bool,
) (_ Resource, found bool, _ error) {
	resources := c.cached(gv)
	i := slices.IndexFunc(resources, match)
	if i < 0 { // the server may serve it by now
		var err error
		if resources, err = c.Discover(ctx, gv); err != nil {
			return Resource{}, false, err
		}
		i = slices.IndexFunc(resources, match)
	}
	if i < 0 {
		return Resource{}, false, nil
	}
	return resources[i], true, nil
}

func (c *Client) cached(gv schema.GroupVersion) []Resource {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.served[gv]
}

// Discover reads the discovery document of a group version. It returns no resources if the server
// does not serve the group version.
func (c *Client) Discover(ctx context.Context, gv schema.GroupVersion) ([]Resource, error) {
	a, err := c.Do(ctx, &Request{Method: http.MethodGet, Path: pathOf(gv)})
	if err != nil {
		return nil, fmt.Errorf("discovery of %s: %w", gv, err)
	}
	if a.Code == http.StatusNotFound {
		return nil, nil
	}
	if a.Code != http.StatusOK {
		return nil, fmt.Errorf("discovery of %s: %w", gv, a.CodeErr())
	}
	list := metav1.APIResourceList{}
	if err := json.Unmarshal(a.Body, &list); err != nil {
		return nil, fmt.Errorf("discovery of %s: %w", gv, err)
	}
	resources := resourcesIn(gv, list.APIResources)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.served[gv] = resources
	return resources, nil
}

// Resources returns all resources, in all their versions, except those of an extension server that
// is down.
func (c *Client) Resources(ctx context.Context) ([]Resource, error) {
	_, lists, err := c.discovery.ServerGroupsAndResourcesWithContext(ctx)
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	var all []Resource
	for _, list := range lists {
		gv, _ := schema.ParseGroupVersion(list.GroupVersion) // the discovery client has parsed it
		all = append(all, resourcesIn(gv, list.APIResources)...)
	}
	return all, nil
}

// resourcesIn returns the resources in a discovery document. It folds entries such as "pods/status"
// into the Subresources of their resource.
func resourcesIn(gv schema.GroupVersion, listed []metav1.APIResource) []Resource {
	var resources []Resource
	for _, entry := range listed {
		if strings.Contains(entry.Name, "/") {
			continue
		}
		r := Resource{
			GroupVersionResource: gv.WithResource(entry.Name), IsNamespaced: entry.Namespaced, Kind: entry.Kind,
		}
		for _, other := range listed {
			if subresource, found := strings.CutPrefix(other.Name, entry.Name+"/"); found {
				r.Subresources = append(r.Subresources, subresource)
			}
		}
		slices.Sort(r.Subresources)
		resources = append(resources, r)
	}
	return resources
}

// Schema returns the schema that the server publishes for a kind.
func (c *Client) Schema(kind schema.GroupVersionKind) (*spec.Schema, error) {
	return (&resolver.ClientDiscoveryResolver{Discovery: c.discovery}).ResolveSchema(kind)
}

// Schemas caches the OpenAPI schemas of built-in kinds, which are slow to read. It is safe for
// concurrent use.
type Schemas struct{ byKind sync.Map }

// Get returns the schema of a kind. It is empty if the server publishes none.
func (s *Schemas) Get(c *Client, kind schema.GroupVersionKind) *apiextensionsv1.JSONSchemaProps {
	read, _ := s.byKind.LoadOrStore(kind, sync.OnceValue(func() *apiextensionsv1.JSONSchemaProps {
		converted := &apiextensionsv1.JSONSchemaProps{}
		if published, err := c.Schema(kind); err == nil {
			data, _ := json.Marshal(published) // both types are JSON Schemas
			_ = json.Unmarshal(data, converted)
		}
		return converted
	}))
	return read.(func() *apiextensionsv1.JSONSchemaProps)()
}

// Forget clears the cache for a group, because its kinds may have changed.
func (c *Client) Forget(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for gv := range c.served {
		if gv.Group == group {
			delete(c.served, gv)
		}
	}
}
