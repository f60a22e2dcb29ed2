package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// resource is a resource of the REST API.
type resource struct {
	schema.GroupVersionResource
	namespaced bool
}

// path returns the path of the collection, of an object if name is set, or of its subresource.
func (r resource) path(namespace, name, subresource string) string {
	path := "/apis/" + r.Group + "/" + r.Version
	if r.Group == "" {
		path = "/api/" + r.Version
	}
	if r.namespaced && namespace != "" {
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

// kinds finds resources by discovery. It caches the discovery document of each group version, and
// reads it again if a kind is missing.
type kinds struct {
	client *client

	mu     sync.Mutex
	served map[schema.GroupVersion][]metav1.APIResource
}

func newKinds(c *client) *kinds {
	return &kinds{client: c, served: map[schema.GroupVersion][]metav1.APIResource{}}
}

// notServedError means that discovery does not list a kind or resource.
type notServedError struct{ what string }

func (e *notServedError) Error() string { return e.what + " is not served" }

func (k *kinds) ofKind(ctx context.Context, kind schema.GroupVersionKind) (resource, error) {
	found, ok, err := k.find(ctx, kind.GroupVersion(), func(r metav1.APIResource) bool {
		return r.Kind == kind.Kind && !strings.Contains(r.Name, "/")
	})
	if err == nil && !ok {
		err = &notServedError{what: kind.GroupVersion().String() + " " + kind.Kind}
	}
	return found, err
}

// named finds a resource by its plural name. The name can contain a group version, as for kubectl
// (deployments.v1.apps). Otherwise, named looks in gv and then in the core group.
func (k *kinds) named(ctx context.Context, name string, gv schema.GroupVersion) (resource, error) {
	versions := []schema.GroupVersion{gv, {Version: "v1"}}
	if full, _ := schema.ParseResourceArg(name); full != nil {
		name, versions = full.Resource, []schema.GroupVersion{full.GroupVersion()}
	}
	for _, gv := range versions {
		found, ok, err := k.find(ctx, gv, func(r metav1.APIResource) bool { return r.Name == name })
		if err != nil || ok {
			return found, err
		}
	}
	return resource{}, &notServedError{what: fmt.Sprintf("resource %s of %v", name, versions)}
}

// find finds the first resource of a group version for which match returns true.
func (k *kinds) find(
	ctx context.Context, gv schema.GroupVersion, match func(metav1.APIResource) bool,
) (_ resource, found bool, _ error) {
	resources := k.cached(gv)
	i := slices.IndexFunc(resources, match)
	if i < 0 { // the server may serve it by now
		var err error
		if resources, err = k.discover(ctx, gv); err != nil {
			return resource{}, false, err
		}
		i = slices.IndexFunc(resources, match)
	}
	if i < 0 {
		return resource{}, false, nil
	}
	r := resources[i]
	return resource{GroupVersionResource: gv.WithResource(r.Name), namespaced: r.Namespaced}, true, nil
}

func (k *kinds) cached(gv schema.GroupVersion) []metav1.APIResource {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.served[gv]
}

// discover reads the discovery document of a group version. It returns no resources if the server
// does not serve the group version.
func (k *kinds) discover(ctx context.Context, gv schema.GroupVersion) ([]metav1.APIResource, error) {
	path := "/apis/" + gv.String()
	if gv.Group == "" {
		path = "/api/" + gv.Version
	}
	a, err := k.client.do(ctx, &request{method: http.MethodGet, path: path})
	if err != nil {
		return nil, fmt.Errorf("discovery of %s: %w", gv, err)
	}
	if a.code == http.StatusNotFound {
		return nil, nil
	}
	if a.code != http.StatusOK {
		return nil, fmt.Errorf("discovery of %s: code %d: %s", gv, a.code, a.problem())
	}
	list := metav1.APIResourceList{}
	if err := json.Unmarshal(a.body, &list); err != nil {
		return nil, fmt.Errorf("discovery of %s: %w", gv, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.served[gv] = list.APIResources
	return list.APIResources, nil
}

// forget clears the cache for a group, because its kinds may have changed.
func (k *kinds) forget(group string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for gv := range k.served {
		if gv.Group == group {
			delete(k.served, gv)
		}
	}
}
