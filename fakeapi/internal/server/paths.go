package server

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	utilversion "k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/apiserver/pkg/server/healthz"
	"k8s.io/apiserver/pkg/util/compatibility"
	basecompatibility "k8s.io/component-base/compatibility"
)

// Version returns the response to GET /version: the Kubernetes version whose API fakeapi serves,
// with a suffix that identifies fakeapi. It also has the version that this process emulates.
func Version() version.Info {
	effective := compatibility.DefaultComponentGlobalsRegistry.EffectiveVersionFor(
		basecompatibility.DefaultKubeComponent)
	info := *effective.Info()
	release := utilversion.MustParse("v1.37.4")
	if binary := effective.BinaryVersion(); binary.Minor() != release.Minor() { // it acts as an older release
		release = binary
	}
	info.GitVersion = "v" + release.String() + "+gatehouse"
	info.GitCommit = ""
	info.GitTreeState = "clean"
	return info
}

// fixedPaths returns the handlers of the paths that do not depend on the served resources.
func (r *Router) fixedPaths() map[string]http.Handler {
	paths := pathMap{
		"/":           http.HandlerFunc(r.serveIndex),
		"/openapi/v2": http.HandlerFunc(r.openAPI.serveV2),
		"/openapi/v3": http.HandlerFunc(r.openAPI.serveV3Root),
	}
	for path, handle := range map[string]http.HandlerFunc{
		"/version": serveVersion,
		"/api":     r.discovery.serveLegacyVersions,
		"/apis":    r.discovery.serveGroups,
	} {
		paths[path], paths[path+"/"] = handle, handle
	}
	for _, path := range []string{"/healthz", "/livez", "/readyz"} {
		healthz.InstallPathHandler(paths, path, healthz.PingHealthz)
	}
	return paths
}

// pathMap maps exact paths to handlers. healthz.InstallPathHandler adds handlers with its method
// Handle.
type pathMap map[string]http.Handler

func (p pathMap) Handle(path string, handler http.Handler) { p[path] = handler }

// servePath handles a request for a path that is not the path of a resource.
func (r *Router) servePath(w http.ResponseWriter, req *http.Request) {
	if handler, ok := r.paths[req.URL.Path]; ok {
		handler.ServeHTTP(w, req)
		return
	}
	if strings.HasPrefix(req.URL.Path, "/openapi/v3/") {
		r.openAPI.serveV3(w, req)
		return
	}
	r.serveDiscovery(w, req)
}

// serveDiscovery handles the paths /api/VERSION, /apis/GROUP and /apis/GROUP/VERSION.
func (r *Router) serveDiscovery(w http.ResponseWriter, req *http.Request) {
	parts := strings.Split(strings.Trim(req.URL.Path, "/"), "/")
	switch {
	case len(parts) == 2 && parts[0] == "api":
		r.serveGroupVersion(w, req, schema.GroupVersion{Version: parts[1]})
	case len(parts) == 3 && parts[0] == "apis":
		r.serveGroupVersion(w, req, schema.GroupVersion{Group: parts[1], Version: parts[2]})
	case len(parts) == 2 && parts[0] == "apis":
		if group, ok := r.discovery.group(parts[1]); ok {
			r.discovery.serveGroup(w, req, group)
			return
		}
		http.NotFound(w, req)
	default:
		http.NotFound(w, req)
	}
}

func (r *Router) serveGroupVersion(w http.ResponseWriter, req *http.Request, gv schema.GroupVersion) {
	builtin := r.registry.BuiltinVersions(gv.Group)
	if !r.discovery.serves(gv) || (len(builtin) > 0 && !slices.Contains(builtin, gv.Version)) {
		r.notFound(w, req, gv)
		return
	}
	if allowGet(w, req) {
		r.discovery.serveVersion(w, req, gv)
	}
}

// serveIndex serves the list of paths.
func (r *Router) serveIndex(w http.ResponseWriter, _ *http.Request) {
	paths := r.discovery.paths()
	for path := range r.paths {
		paths = append(paths, path)
	}
	slices.Sort(paths)
	writeJSON(w, map[string][]string{"paths": paths})
}

func serveVersion(w http.ResponseWriter, req *http.Request) {
	if allowGet(w, req) {
		writeJSON(w, Version())
	}
}

// allowGet reports whether the method is GET. Otherwise, it sends the status 405.
func allowGet(w http.ResponseWriter, req *http.Request) bool {
	if req.Method == http.MethodGet {
		return true
	}
	writeError(w, req, http.StatusMethodNotAllowed, "405: Method Not Allowed")
	return false
}

func writeJSON(w http.ResponseWriter, value any) {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(data) // fails if the client has closed the connection
}
