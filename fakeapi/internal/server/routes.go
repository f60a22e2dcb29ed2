package server

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/registry/rest"
)

// minWatchTimeout is the minimum duration of a watch if the client does not set a timeout. Upstream
// adds a random part.
const minWatchTimeout = 30 * time.Minute

// route is the handler for one HTTP method of a URL.
type route struct {
	handle http.HandlerFunc
	// consumes are the accepted media types of request bodies. produces are the possible media
	// types of responses. If one is empty, the route accepts any type. The handler checks the types
	// again, in more detail.
	consumes, produces []string
}

// canConsume reports whether the route accepts the media type of the request body.
func (r route) canConsume(req *http.Request) bool {
	if len(r.consumes) == 0 {
		return true
	}
	mediaType, _, _ := strings.Cut(req.Header.Get("Content-Type"), ";")
	return slices.Contains(r.consumes, strings.TrimSpace(mediaType))
}

// canProduce reports whether the client accepts a media type that the route produces.
func (r route) canProduce(req *http.Request) bool {
	accept := req.Header.Get("Accept")
	if accept == "" || len(r.produces) == 0 {
		return true
	}
	return slices.ContainsFunc(strings.Split(accept, ","), func(accepted string) bool {
		mediaType, _, _ := strings.Cut(accepted, ";")
		mediaType = strings.TrimSpace(mediaType)
		return mediaType == "*/*" || slices.Contains(r.produces, mediaType)
	})
}

// routes returns the routes of a target by HTTP method. They depend on the interfaces that the
// storage implements. Use the routes for one request only: on each call, a handler of a write wraps
// its admission chain once more.
func (t target) routes(admit admission.Interface) map[string]route {
	var (
		storage     = t.resource.Storage()
		scope       = t.resource.Scope()
		routes      = map[string]route{}
		subresource = t.resource.Subresource != ""
	)
	objects, streams := negotiation.MediaTypesForSerializer(scope.Serializer)
	add := func(method string, handle http.HandlerFunc, produces ...string) {
		routes[method] = route{handle: handle, produces: produces}
	}

	if t.watch {
		lister, lists := storage.(rest.Lister)
		if watcher, watches := storage.(rest.Watcher); lists && watches {
			add(http.MethodGet, handlers.ListResource(lister, watcher, scope, true, minWatchTimeout),
				append(objects, streams...)...)
		}
		return routes
	}
	if connecter, ok := storage.(rest.Connecter); ok && t.name {
		path := t.resource.GVR.Resource + "/" + t.resource.Subresource
		for _, method := range connecter.ConnectMethods() {
			add(method, handlers.ConnectResource(connecter, scope, admit, path, subresource))
		}
	}
	if t.name {
		getTypes := objects
		if metadata, ok := storage.(rest.StorageMetadata); ok {
			getTypes = append(metadata.ProducesMIMETypes(http.MethodGet), objects...)
		}
		if getter, ok := storage.(rest.GetterWithOptions); ok {
			add(http.MethodGet, handlers.GetResourceWithOptions(getter, scope, subresource), getTypes...)
		} else if getter, ok := storage.(rest.Getter); ok {
			add(http.MethodGet, handlers.GetResource(getter, scope), getTypes...)
		}
		if updater, ok := storage.(rest.Updater); ok {
			add(http.MethodPut, handlers.UpdateResource(updater, scope, admit), objects...)
		}
		if patcher, ok := storage.(rest.Patcher); ok {
			patchTypes := patchTypesFor(objects)
			routes[http.MethodPatch] = route{
				handle:   handlers.PatchResource(patcher, scope, admit, patchTypes),
				consumes: patchTypes,
				produces: objects,
			}
		}
		if deleter, ok := storage.(rest.GracefulDeleter); ok {
			add(http.MethodDelete, handlers.DeleteResource(deleter, true, scope, admit), objects...)
		}
	}
	if lister, ok := storage.(rest.Lister); ok && !t.name {
		watcher, _ := storage.(rest.Watcher)
		add(http.MethodGet, handlers.ListResource(lister, watcher, scope, false, minWatchTimeout),
			append(objects, streams...)...)
	}
	// Clients create an object with a POST to the collection, and a subresource with a POST to the
	// object.
	if t.name == subresource && !t.allNamespaces {
		if creater, ok := storage.(rest.NamedCreater); ok {
			add(http.MethodPost, handlers.CreateNamedResource(creater, scope, admit), objects...)
		} else if creater, ok := storage.(rest.Creater); ok {
			add(http.MethodPost, handlers.CreateResource(creater, scope, admit), objects...)
		}
	}
	if deleter, ok := storage.(rest.CollectionDeleter); ok && !t.name && !t.allNamespaces {
		add(http.MethodDelete, handlers.DeleteCollection(deleter, true, scope, admit), objects...)
	}
	return routes
}

// patchTypesFor returns the media types of patches for a resource whose objects have these media types.
func patchTypesFor(objects []string) []string {
	patches := []string{
		string(types.JSONPatchType), string(types.MergePatchType), string(types.StrategicMergePatchType),
		string(types.ApplyYAMLPatchType),
	}
	if slices.Contains(objects, runtime.ContentTypeCBOR) {
		patches = append(patches, string(types.ApplyCBORPatchType))
	}
	return patches
}
