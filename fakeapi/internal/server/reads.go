package server

import (
	"bytes"
	"errors"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// reader lets get, list and watch use the encodings that the store keeps.
//
// Kubernetes' handler still checks the request, reads from the store and writes the response. But
// the store gives it an empty object or a list without items, and the reader then puts the encoded
// objects into the response. This also works for custom resources, whose handler has no other hook.
// If the response has a form that the reader does not know, the handler alone writes it.
//
// The reader also gives the store the response to a write, so that the first read encodes nothing.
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
		r.serveObjects(w, req, info.Verb)
	case info.Verb == "watch":
		r.serveWatch(w, req)
	case info.Verb == "create" || info.Verb == "update" || info.Verb == "patch":
		r.serveWrite(w, req)
	default:
		r.next.ServeHTTP(w, req)
	}
}

func (r reader) serveWatch(w http.ResponseWriter, req *http.Request) {
	accepted, _, err := negotiation.NegotiateOutputMediaType(req, r.scope.Serializer, r.scope)
	if err == nil && !isTable(accepted) { // the ages in a table follow the clock
		req = req.WithContext(store.WithReading(req.Context(), &store.Reading{Decorate: r.decorate}))
	}
	r.next.ServeHTTP(w, req)
}

// serveObjects handles a get or a list.
func (r reader) serveObjects(w http.ResponseWriter, req *http.Request, verb string) {
	plain := withoutCompression(req)
	response, err := r.join(w.Header(), plain, verb)
	if err != nil { // the handler alone sends the objects, or its own error
		response = r.call(w.Header(), plain)
	}
	send(w, req, response.code, response.parts)
}

// serveWrite handles a create, an update or a patch.
func (r reader) serveWrite(w http.ResponseWriter, req *http.Request) {
	accepted, info, err := negotiation.NegotiateOutputMediaType(req, r.scope.Serializer, r.scope)
	if err != nil || accepted.Convert != nil || !isJoinable(info) {
		r.next.ServeHTTP(w, req)
		return
	}
	writing := &store.Writing{}
	response := r.call(w.Header(), withoutCompression(req).WithContext(store.WithWriting(req.Context(), writing)))
	if response.code == http.StatusOK || response.code == http.StatusCreated {
		writing.Keep(r.encoder(info).Identifier(), bytes.Join(response.parts, nil))
	}
	send(w, req, response.code, response.parts)
}

// call returns the response of the handler.
func (r reader) call(header http.Header, req *http.Request) *bufferedResponse {
	response := &bufferedResponse{header: header, code: http.StatusOK}
	r.next.ServeHTTP(response, req)
	return response
}

// errNotJoinable means that a response cannot be joined from the encodings that the store keeps.
var errNotJoinable = errors.New("cannot add the encoded objects to the response")

// join returns the response of the handler, with objects that were encoded once.
func (r reader) join(header http.Header, req *http.Request, verb string) (*bufferedResponse, error) {
	accepted, info, err := negotiation.NegotiateOutputMediaType(req, r.scope.Serializer, r.scope)
	if err != nil || isAudited(req) || !isJoinable(info) {
		return nil, errNotJoinable
	}
	reading := &store.Reading{Decorate: r.decorate}
	if accepted.Convert != nil {
		if verb != "list" || !isTable(accepted) || !hasMetadataInRows(req) {
			return nil, errNotJoinable
		}
		req, reading.NeedsItems = withoutObjectsInRows(req), true
	}
	response := r.call(header, req.WithContext(store.WithReading(req.Context(), reading)))
	switch {
	case response.code != http.StatusOK || (len(reading.Versions) == 0 && !isTable(accepted)):
		return response, nil
	case header.Get("Content-Type") != info.MediaType:
		return nil, errNotJoinable
	}
	body := bytes.Join(response.parts, nil)
	if isTable(accepted) {
		response.parts, err = joinTable(accepted.Convert.GroupVersion(), body, reading.Versions)
		return response, err
	}
	response.parts, err = encodeAll(reading.Versions, r.encoder(info))
	if err == nil && verb == "list" {
		response.parts, err = joinList(info.MediaType, body, response.parts)
	}
	return response, err
}

// encoder returns an encoder that writes objects as the handler does.
func (r reader) encoder(info runtime.SerializerInfo) runtime.Encoder {
	return r.scope.Serializer.EncoderForVersion(info.Serializer, r.scope.Kind.GroupVersion())
}

// isJoinable reports whether a list in a format can be joined from its encoded objects.
func isJoinable(info runtime.SerializerInfo) bool {
	isCompactJSON := info.MediaType == runtime.ContentTypeJSON && info.Serializer != info.PrettySerializer
	return isCompactJSON || info.MediaType == runtime.ContentTypeProtobuf
}

func isTable(accepted negotiation.MediaTypeOptions) bool {
	return accepted.Convert != nil && accepted.Convert.Kind == "Table"
}

// isAudited reports whether the audit event of a request gets the objects of the response.
func isAudited(req *http.Request) bool {
	event := audit.AuditContextFrom(req.Context())
	return event.Enabled() && !event.GetEventLevel().Less(auditinternal.LevelRequestResponse)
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
