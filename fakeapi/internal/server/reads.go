package server

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// reader lets get, list and watch use the encodings that the store keeps.
//
// Kubernetes' handler still checks the request, reads from the store and writes the response. But
// the store gives it an empty object or a list without items, and the reader then puts the encoded
// objects into the response. This also works for custom resources, whose handler has no other hook.
type reader struct {
	next http.Handler
	// scope negotiates the same media type as the handler.
	scope *handlers.RequestScope
	// decorate is the Decorator of the storage, or nil.
	decorate func(runtime.Object)
}

// customScope returns a scope that negotiates as the handler of custom resources does, which sends
// only metadata as protobuf.
func customScope(gv schema.GroupVersion) *handlers.RequestScope {
	isProtobuf := func(info runtime.SerializerInfo) bool { return info.MediaType == runtime.ContentTypeProtobuf }
	return &handlers.RequestScope{
		Kind:                gv.WithKind(""),
		Serializer:          metaCodecs(),
		StandardSerializers: slices.DeleteFunc(slices.Clone(metaCodecs().SupportedMediaTypes()), isProtobuf),
		TableConvertor:      rest.NewDefaultTableConvertor(schema.GroupResource{}),
	}
}

// serve handles any request for a resource.
func (r reader) serve(w http.ResponseWriter, req *http.Request, info *request.RequestInfo) {
	switch {
	case info.Subresource != "":
		r.next.ServeHTTP(w, req)
	case info.Verb == "get" || info.Verb == "list":
		r.serveObjects(w, req, info)
	case info.Verb == "watch":
		r.serveWatch(w, req)
	default:
		r.next.ServeHTTP(w, req)
	}
}

func (r reader) serveWatch(w http.ResponseWriter, req *http.Request) {
	accepted, _, err := negotiation.NegotiateOutputMediaType(req, r.scope.Serializer, r.scope)
	isTable := accepted.Convert != nil && accepted.Convert.Kind == "Table" // its ages follow the clock
	if err == nil && !isTable {
		req = req.WithContext(store.WithReading(req.Context(), &store.Reading{Decorate: r.decorate}))
	}
	compressWatch(r.next, w, req)
}

func (r reader) serveObjects(w http.ResponseWriter, req *http.Request, info *request.RequestInfo) {
	reading, inner := &store.Reading{Decorate: r.decorate}, withoutCompression(req)
	serializer, canJoin := r.negotiate(req)
	if canJoin {
		inner = inner.WithContext(store.WithReading(req.Context(), reading))
	}
	response := &bufferedResponse{header: w.Header(), code: http.StatusOK}
	r.next.ServeHTTP(response, inner)
	if len(reading.Versions) == 0 || response.code != http.StatusOK {
		send(w, req, response.code, response.parts)
		return
	}
	gv := r.scope.Kind.GroupVersion()
	parts, err := encodeAll(reading.Versions, r.scope.Serializer.EncoderForVersion(serializer.Serializer, gv))
	if sent := w.Header().Get("Content-Type"); sent != serializer.MediaType {
		err = fmt.Errorf("the handler has sent %s, want %s", sent, serializer.MediaType)
	}
	if err == nil && info.Verb == "list" {
		parts, err = joinList(serializer.MediaType, bytes.Join(response.parts, nil), parts)
	}
	if err != nil {
		responsewriters.ErrorNegotiated(err, r.scope.Serializer, gv, w, req)
		return
	}
	send(w, req, http.StatusOK, parts)
}

// negotiate returns the serializer of a get or list, and reports whether the response can be joined
// from encoded objects.
func (r reader) negotiate(req *http.Request) (runtime.SerializerInfo, bool) {
	accepted, info, err := negotiation.NegotiateOutputMediaType(req, r.scope.Serializer, r.scope)
	event := audit.AuditContextFrom(req.Context())
	isAudited := event.Enabled() && !event.GetEventLevel().Less(auditinternal.LevelRequestResponse)
	if err != nil || accepted.Convert != nil || isAudited { // tables and audit events need the objects
		return info, false
	}
	isCompactJSON := info.MediaType == runtime.ContentTypeJSON && info.Serializer != info.PrettySerializer
	return info, isCompactJSON || info.MediaType == runtime.ContentTypeProtobuf
}

func encodeAll(versions []store.Version, encoder runtime.Encoder) ([][]byte, error) {
	encoded := make([][]byte, len(versions))
	for i, version := range versions {
		var err error
		if encoded[i], err = version.Encode(encoder); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

// bufferedResponse is an http.ResponseWriter that sends nothing.
type bufferedResponse struct {
	header http.Header
	code   int
	parts  [][]byte
}

func (b *bufferedResponse) Header() http.Header { return b.header }

func (b *bufferedResponse) WriteHeader(code int) { b.code = code }

func (b *bufferedResponse) Write(data []byte) (int, error) {
	b.parts = append(b.parts, bytes.Clone(data))
	return len(data), nil
}
