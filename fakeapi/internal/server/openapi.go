package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/NYTimes/gziphandler"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/kube-openapi/pkg/handler3"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/openapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

const openAPIV3Path = "/openapi/v3/"

// openAPI serves the OpenAPI documents of the resources that the registry serves at the time of the
// request.
type openAPI struct {
	registry *registry.Registry

	// mu guards the fields below. resources are the resources that the documents describe.
	mu        sync.Mutex
	resources []*registry.Resource
	documents documents
	custom    openapi.CustomV3
}

// documents are the OpenAPI documents for one set of resources. They never change.
type documents struct {
	v2 func() (*openapi.Document, error)
	v3 map[string]*openapi.Document
}

func newOpenAPI(r *registry.Registry) *openAPI { return &openAPI{registry: r} }

// current returns the documents for the current resources. It creates them only if the resources
// have changed.
func (o *openAPI) current() (documents, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	resources := o.registry.Resources()
	if o.documents.v2 != nil && sameSlice(o.resources, resources) {
		return o.documents, nil
	}
	recorded, err := openapi.V3()
	if err != nil {
		return documents{}, err
	}
	names := []string{"api", "apis", "version"}
	var versions []schema.GroupVersion
	for _, group := range o.registry.Groups() {
		names = append(names, "apis/"+group.Name)
		for _, version := range group.Versions {
			gv := schema.GroupVersion{Group: group.Name, Version: version}
			versions = append(versions, gv)
			names = append(names, openapi.DocumentName(gv))
		}
	}
	custom := o.registry.CustomDocuments()
	v3 := o.custom.Documents(custom)
	for _, name := range names {
		if document, ok := recorded[name]; ok {
			v3[name] = document
		}
	}
	v2 := sync.OnceValues(func() (*openapi.Document, error) { return openapi.V2(versions, custom) })
	o.resources, o.documents = resources, documents{v2, v3}
	return o.documents, nil
}

// serveV2 serves the OpenAPI 2.0 document. It compresses the document if the client supports that.
// It uses gziphandler, as upstream does.
func (o *openAPI) serveV2(w http.ResponseWriter, req *http.Request) {
	gziphandler.GzipHandler(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		current, err := o.current()
		if err != nil {
			responsewriters.InternalError(w, req, err)
			return
		}
		document, err := current.v2()
		if err != nil {
			responsewriters.InternalError(w, req, err)
			return
		}
		serveDocument(w, req, document, "v2", nil)
	})).ServeHTTP(w, req)
}

// serveV3Root serves the list of OpenAPI 3.0 documents. A kube-apiserver sends it as text/plain.
func (o *openAPI) serveV3Root(w http.ResponseWriter, req *http.Request) {
	list, err := o.list()
	if err != nil {
		responsewriters.InternalError(w, req, err)
		return
	}
	w.Header().Set("Content-Type", runtime.ContentTypeJSON)
	http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(list))
}

func (o *openAPI) list() ([]byte, error) {
	current, err := o.current()
	if err != nil {
		return nil, err
	}
	list := handler3.OpenAPIV3Discovery{Paths: map[string]handler3.OpenAPIV3DiscoveryGroupVersion{}}
	for name, document := range current.v3 {
		etag, err := document.ETag()
		if err != nil {
			return nil, err
		}
		list.Paths[name] = handler3.OpenAPIV3DiscoveryGroupVersion{ServerRelativeURL: documentURL(name, etag)}
	}
	return json.Marshal(list)
}

// documentURL returns the URL of one version of a document. Clients can cache it forever, because a
// changed document has another hash.
func documentURL(name, etag string) string {
	location := url.URL{Path: openAPIV3Path + name, RawQuery: url.Values{"hash": {etag}}.Encode()}
	return location.String()
}

// serveV3 serves an OpenAPI 3.0 document. The end of the URL is the name of the document, such as
// api/v1 or apis/apps/v1.
func (o *openAPI) serveV3(w http.ResponseWriter, req *http.Request) {
	current, err := o.current()
	if err != nil {
		responsewriters.InternalError(w, req, err)
		return
	}
	name := strings.TrimPrefix(req.URL.Path, openAPIV3Path)
	document, ok := current.v3[name]
	if !ok {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	serveDocument(w, req, document, "v3", func(etag string) (redirected bool) {
		switch req.URL.Query().Get("hash") {
		case "":
			return false
		case etag:
			w.Header().Set("Cache-Control", "public, immutable")
			w.Header().Set("Expires", time.Now().AddDate(1, 0, 0).Format(time.RFC1123))
			return false
		}
		http.Redirect(w, req, documentURL(name, etag), http.StatusMovedPermanently)
		return true
	})
}

// serveDocument serves a document in the format that the client accepts. The OpenAPI version is v2
// or v3. If redirect is not nil, it can send a redirect instead, and then returns true.
func serveDocument(
	w http.ResponseWriter, req *http.Request, document *openapi.Document, version string,
	redirect func(etag string) bool,
) {
	w.Header().Add("Vary", "Accept")
	accepted, ok := negotiation.NegotiateMediaTypeOptions(req.Header.Get("Accept"), openAPIMediaTypes(version),
		negotiation.DefaultEndpointRestrictions)
	if !ok {
		w.WriteHeader(http.StatusNotAcceptable)
		return
	}
	encode, contentType := document.JSON, accepted.Accepted.MediaType
	if contentType != runtime.ContentTypeJSON {
		encode, contentType = document.Protobuf, openAPIProtobuf(version, ".")
	}
	etag, err := document.ETag()
	if err != nil {
		responsewriters.InternalError(w, req, err)
		return
	}
	data, err := encode()
	if err != nil {
		responsewriters.InternalError(w, req, err)
		return
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Etag", strconv.Quote(etag))
	if redirect != nil && redirect(etag) {
		return
	}
	http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(data))
}

// openAPIMediaTypes returns the media types of documents. Protobuf has two names, because clients
// still use the old one.
func openAPIMediaTypes(version string) []runtime.SerializerInfo {
	var types []runtime.SerializerInfo
	for _, mediaType := range []string{
		runtime.ContentTypeJSON, openAPIProtobuf(version, "."), openAPIProtobuf(version, "@"),
	} {
		kind, subtype, _ := strings.Cut(mediaType, "/")
		types = append(types,
			runtime.SerializerInfo{MediaType: mediaType, MediaTypeType: kind, MediaTypeSubType: subtype})
	}
	return types
}

func openAPIProtobuf(version, separator string) string {
	return fmt.Sprintf("application/com.github.proto-openapi.spec.%s%sv1.0+protobuf", version, separator)
}
