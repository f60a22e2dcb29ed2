package server

import (
	"net/http"
	"slices"
	"sync"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	apidiscoveryv2beta1 "k8s.io/api/apidiscovery/v2beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	apidiscoveryconversion "k8s.io/apiserver/pkg/apis/apidiscovery/v2"
	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/discovery/aggregated"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// discoverer serves the discovery documents. They describe the resources that the registry serves
// at the time of the request.
type discoverer struct {
	registry *registry.Registry
	// legacyRoot and root return the handlers of /api and /apis. Creating one is costly.
	legacyRoot, root func() http.Handler

	mu     sync.Mutex // guards latest
	latest *catalog
}

func newDiscoverer(reg *registry.Registry, address string) *discoverer {
	d := &discoverer{registry: reg}
	d.legacyRoot = sync.OnceValue(func() http.Handler {
		addresses := discovery.DefaultAddresses{DefaultAddress: address}
		plain := discovery.NewLegacyRootAPIHandler(addresses, metaCodecs(), "/api")
		return aggregated.WrapAggregatedDiscoveryToHandler(plain, d.aggregatedHandler("/api"), nil)
	})
	d.root = sync.OnceValue(func() http.Handler {
		plain := http.HandlerFunc(d.serveGroupList)
		return aggregated.WrapAggregatedDiscoveryToHandler(plain, d.aggregatedHandler("/apis"), nil)
	})
	return d
}

// catalog returns the catalog of the current resources. It creates one only if they have changed.
func (d *discoverer) catalog() *catalog {
	d.mu.Lock()
	defer d.mu.Unlock()
	if resources := d.registry.Resources(); d.latest == nil || !sameSlice(d.latest.resources, resources) {
		d.latest = newCatalog(resources, d.registry.Groups(), d.registry.ListedGroups())
	}
	return d.latest
}

// serves reports whether the group version has resources.
func (d *discoverer) serves(gv schema.GroupVersion) bool { return len(d.catalog().versions[gv]) > 0 }

func (d *discoverer) group(name string) (registry.Group, bool) {
	groups := d.catalog().groups
	i := slices.IndexFunc(groups, func(g registry.Group) bool { return g.Name == name })
	if i < 0 {
		return registry.Group{}, false
	}
	return groups[i], true
}

// paths returns the paths of all groups and versions.
func (d *discoverer) paths() []string {
	var paths []string
	for _, group := range d.catalog().groups {
		root := "/api"
		if group.Name != "" {
			root = "/apis/" + group.Name
			paths = append(paths, root)
		}
		for _, version := range group.Versions {
			paths = append(paths, root+"/"+version)
		}
	}
	return paths
}

// serveVersion handles /api/VERSION and /apis/GROUP/VERSION.
func (d *discoverer) serveVersion(w http.ResponseWriter, req *http.Request, gv schema.GroupVersion) {
	resources := discovery.APIResourceListerFunc(func() []metav1.APIResource { return d.catalog().versions[gv] })
	codecs := metaCodecs()
	if len(d.registry.BuiltinVersions(gv.Group)) == 0 { // apiextensions-apiserver does not serve discovery as CBOR
		codecs = scheme.Codecs
	}
	discovery.NewAPIVersionHandler(codecs, gv, resources).ServeHTTP(w, req)
}

// serveGroup handles /apis/GROUP.
func (d *discoverer) serveGroup(w http.ResponseWriter, req *http.Request, group registry.Group) {
	discovery.NewAPIGroupHandler(metaCodecs(), apiGroup(group)).ServeHTTP(w, req)
}

// serveLegacyVersions handles /api.
func (d *discoverer) serveLegacyVersions(w http.ResponseWriter, req *http.Request) {
	if allowGet(w, req) {
		d.legacyRoot().ServeHTTP(w, req)
	}
}

// serveGroups handles /apis.
func (d *discoverer) serveGroups(w http.ResponseWriter, req *http.Request) {
	d.root().ServeHTTP(w, req)
}

// serveGroupList handles /apis for a client that does not ask for the aggregated document.
func (d *discoverer) serveGroupList(w http.ResponseWriter, req *http.Request) {
	list := &metav1.APIGroupList{}
	for _, group := range d.catalog().listed {
		if group.Name != "" {
			list.Groups = append(list.Groups, apiGroup(group))
		}
	}
	responsewriters.WriteObjectNegotiated(metaCodecs(), negotiation.DefaultEndpointRestrictions,
		schema.GroupVersion{Version: "v1"}, w, req, http.StatusOK, list, false)
}

func apiGroup(group registry.Group) metav1.APIGroup {
	api := metav1.APIGroup{Name: group.Name}
	for _, version := range group.Versions {
		api.Versions = append(api.Versions, metav1.GroupVersionForDiscovery{
			GroupVersion: schema.GroupVersion{Group: group.Name, Version: version}.String(),
			Version:      version,
		})
	}
	api.PreferredVersion = api.Versions[0]
	return api
}

// aggregatedHandler serves one document with all groups, versions and resources below /api or
// /apis.
func (d *discoverer) aggregatedHandler(root string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		document, err := d.catalog().aggregated[root]()
		if err != nil {
			responsewriters.InternalError(w, req, err)
			return
		}
		// The feature gates decide whether a client can ask for v2beta1.
		version := apidiscoveryv2.SchemeGroupVersion
		accepted, _, err := negotiation.NegotiateOutputMediaType(req, discoveryCodecs(),
			aggregated.DiscoveryEndpointRestrictions)
		if err == nil && accepted.Convert != nil {
			version = accepted.Convert.GroupVersion()
		}
		aggregated.ServeHTTPWithETag(document, document.etag, version, discoveryCodecs(), w, req)
	})
}

// sameSlice reports whether two slices have the same length and the same memory.
func sameSlice[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

var discoveryCodecs = sync.OnceValue(func() runtime.NegotiatedSerializer {
	discoveryScheme := runtime.NewScheme()
	utilruntime.Must(apidiscoveryv2.AddToScheme(discoveryScheme))
	utilruntime.Must(apidiscoveryv2beta1.AddToScheme(discoveryScheme))
	utilruntime.Must(apidiscoveryconversion.RegisterConversions(discoveryScheme))
	return registry.NewCodecFactory(discoveryScheme)
})
