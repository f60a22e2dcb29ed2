package server

import (
	"context"
	"maps"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// Router is the last handler of a request, after all filters. It calls the handler of the resource
// or path.
type Router struct {
	registry  *registry.Registry
	admission admission.Interface
	paths     map[string]http.Handler
	discovery *discoverer
	openAPI   *openAPI
}

// NewRouter returns a router for the resources of a registry. All writes go through admission. The
// address, in the form "host:port", is part of the discovery documents. handlers are additional
// handlers by path.
func NewRouter(
	reg *registry.Registry, admit admission.Interface, address string, handlers map[string]http.Handler,
) *Router {
	r := &Router{registry: reg, admission: admit, discovery: newDiscoverer(reg, address), openAPI: newOpenAPI(reg)}
	r.paths = r.fixedPaths()
	maps.Copy(r.paths, handlers)
	return r
}

func (r *Router) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if strings.HasPrefix(req.URL.Path, "//") || strings.HasPrefix(req.URL.Path, "/apis//") {
		http.NotFound(w, req) // RequestInfo ignores these slashes, but the routes of a kube-apiserver do not
		return
	}
	info, ok := request.RequestInfoFrom(req.Context())
	if !ok || !info.IsResourceRequest {
		r.servePath(w, req)
		return
	}
	gv := schema.GroupVersion{Group: info.APIGroup, Version: info.APIVersion}
	if info.Subresource == "" && (info.Verb == "create" || info.Verb == "update" || info.Verb == "patch") {
		write := registry.Write{Resource: gv.WithResource(info.Resource).GroupResource(), Namespace: info.Namespace}
		defer r.registry.Begin(write)()
	}
	target, ok := r.find(gv, info)
	if !ok {
		custom := r.registry.Custom(schema.GroupResource{Group: info.APIGroup, Resource: info.Resource})
		// A kube-apiserver passes no request for a built-in group to the handler of custom
		// resources.
		if custom != nil && len(r.registry.BuiltinVersions(gv.Group)) == 0 {
			reader{next: custom, scope: customScope(gv)}.serve(w, req, info)
		} else {
			r.notFound(w, req, gv)
		}
		return
	}
	routes := target.routes(r.admission)
	route, ok := routes[req.Method]
	switch {
	case len(routes) == 0:
		r.notFound(w, req, gv)
	case !ok:
		writeError(w, req, http.StatusMethodNotAllowed, "405: Method Not Allowed")
	case !route.canConsume(req):
		writeError(w, req, http.StatusUnsupportedMediaType, "415: Unsupported Media Type")
	case !route.canProduce(req):
		writeError(w, req, http.StatusNotAcceptable,
			"406: Not Acceptable\n\nAvailable representations: "+strings.Join(route.produces, ", "))
	default:
		reportDeprecation(req.Context(), target.resource)
		reader{route.handle, target.resource.Scope(), target.resource.Decorator}.serve(w, req, info)
	}
}

// reportDeprecation adds the warnings of a deprecated resource to the response, and annotations to
// the audit event.
func reportDeprecation(ctx context.Context, r *registry.Resource) {
	for _, text := range r.Warnings {
		warning.AddWarning(ctx, "", text)
	}
	if len(r.Warnings) > 0 {
		audit.AddAuditAnnotation(ctx, "k8s.io/deprecated", "true")
	}
	if r.RemovedRelease != "" {
		audit.AddAuditAnnotation(ctx, "k8s.io/removed-release", r.RemovedRelease)
	}
}

// target is the resource that a URL identifies.
type target struct {
	resource *registry.Resource
	// name reports whether the URL identifies one object, not a collection.
	name bool
	// allNamespaces reports whether the resource is namespaced, but the URL has no namespace.
	allNamespaces bool
	// watch reports whether the URL has the deprecated prefix watch/.
	watch bool
}

// find returns the target of a URL. It returns false for custom resources, which have their own
// handler, for resources that are not served, and for URLs that are not valid for the resource.
func (r *Router) find(gv schema.GroupVersion, info *request.RequestInfo) (target, bool) {
	found, ok := r.registry.Lookup(gv.WithResource(info.Resource), info.Subresource)
	if !ok || found.Custom || info.Verb == "proxy" { // Kubernetes has removed the URL /api/v1/proxy/...
		return target{}, false
	}
	if len(info.Parts) > 3 {
		connecter, ok := found.Storage().(rest.Connecter)
		if !ok {
			return target{}, false
		}
		if _, subpath, _ := connecter.NewConnectOptions(); !subpath {
			return target{}, false
		}
	}
	t := target{resource: found, name: len(info.Parts) > 1, watch: hasWatchPrefix(info)}
	// For the URL of a namespace, info.Namespace is the name of that namespace.
	inNamespace := info.Namespace != "" && info.Resource != "namespaces"
	if found.Discovery.Namespaced {
		t.allNamespaces = !inNamespace
		return t, inNamespace || !t.name
	}
	return t, !inNamespace
}

// hasWatchPrefix reports whether the URL has the form /api/v1/watch/...
func hasWatchPrefix(info *request.RequestInfo) bool {
	if info.Verb != "watch" {
		return false
	}
	parts := strings.Split(strings.Trim(info.Path, "/"), "/")
	at := 2
	if info.APIPrefix == "apis" {
		at = 3
	}
	return len(parts) > at && parts[at] == "watch"
}

// notFound sends the status 404. Like a kube-apiserver, it sends a Status object only if the group
// has built-in resources. For a group version of an aggregated API server it sends 503 instead,
// because requests are never forwarded.
func (r *Router) notFound(w http.ResponseWriter, req *http.Request, gv schema.GroupVersion) {
	if r.registry.IsAggregated(gv) {
		http.Error(w, "service unavailable", http.StatusServiceUnavailable)
		return
	}
	if len(r.registry.BuiltinVersions(gv.Group)) == 0 {
		http.NotFound(w, req)
		return
	}
	writeError(w, req, http.StatusNotFound, "404: Page Not Found")
}

// writeError sends the error that a kube-apiserver sends if it has no route for a request.
func writeError(w http.ResponseWriter, req *http.Request, code int, message string) {
	err := apierrors.NewGenericServerResponse(code, "", schema.GroupResource{}, "", message, 0, false)
	responsewriters.ErrorNegotiated(err, metaCodecs(), schema.GroupVersion{Version: "v1"}, w, req)
}
