package apiproxy

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Request is a request from the webhook to the API server.
type Request struct {
	// ReceivedAt is the time at which the proxy received the request.
	ReceivedAt time.Time
	// Method is the HTTP method. Path is the path of the URL, without the query.
	Method, Path string
	// DryRun is true for a dry run, which writes nothing.
	DryRun bool
	// Manager is the field manager of the request, as it appears in metadata.managedFields.
	Manager string
	// Code is the status code of the response, or 0 while there is no response yet. It is 502
	// if the client gave up before the response.
	Code int
	// LacksPermission is true if authorization denied the request. Code does not show that, because
	// admission can return 403 too.
	LacksPermission bool
}

// NewRequest describes an HTTP request. It may replace the body by one with the same content.
func NewRequest(r *http.Request) *Request {
	program, _, _ := strings.Cut(r.UserAgent(), "/")
	return &Request{
		ReceivedAt: time.Now(), Method: r.Method, Path: r.URL.Path, DryRun: isDryRun(r),
		Manager: cmp.Or(r.URL.Query().Get("fieldManager"), program),
	}
}

// String returns the method and the path, or their first 1000 characters.
func (r Request) String() string { return reports.Shorten(r.Method+" "+r.Path, 1000) }

// Object identifies the object of a request, in all versions and subresources.
func (r Request) Object() string {
	info := r.Info()
	return strings.Join([]string{info.APIGroup, info.Resource, info.Namespace, info.Name}, "/")
}

// IsWrite reports whether the request changes an object. It ignores access and token reviews and requests for tokens,
// which change nothing, and leases, which leader election renews all the time.
func (r Request) IsWrite() bool {
	if slices.Contains([]string{http.MethodGet, http.MethodHead, http.MethodOptions}, r.Method) || r.DryRun {
		return false
	}
	switch info := r.Info(); info.APIGroup {
	case "authorization.k8s.io", "authentication.k8s.io", "coordination.k8s.io":
		return false
	default:
		return info.Resource != "serviceaccounts" || info.Subresource != "token"
	}
}

var resolver = request.RequestInfoFactory{
	APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api"),
}

// Info parses the path into API group, resource, name and so on. The query is not recorded, so most
// watches have the verb list.
func (r Request) Info() *request.RequestInfo {
	info, _ := resolver.NewRequestInfo(&http.Request{Method: r.Method, URL: &url.URL{Path: r.Path}})
	return info // after an error, it has no resource
}

// GroupResource returns the resource of the request. It is empty for discovery and other paths.
func (r Request) GroupResource() schema.GroupResource {
	info := r.Info()
	return schema.GroupResource{Group: info.APIGroup, Resource: info.Resource}
}

// Resource returns the method and the resource of the request, without the names of objects.
func (r Request) Resource() string {
	info := r.Info()
	if info.Resource == "" {
		return r.String()
	}
	return path.Join(r.Method, info.APIGroup, info.Resource, info.Subresource)
}

// Unserved returns the API that the webhook's program seems to need, if the request got a 404
// because the API server does not serve it: a resource such as widgets.example.com for a request
// for a collection, or a group version such as example.com/v1 for discovery.
//
// Programs also look for optional APIs. So output, the program's log, must name the group or end
// with client-go's error for a missing resource. In all other cases, Unserved returns "".
func (r Request) Unserved(output string) string {
	info := r.Info()
	if r.Code != http.StatusNotFound {
		return ""
	}
	group, resource := info.APIGroup, r.GroupResource().String()
	if version, found := strings.CutPrefix(r.Path, "/apis/"); found && strings.Count(version, "/") == 1 {
		group, resource = version, version
	} else if info.Resource == "" || info.Name != "" {
		return ""
	}
	const clientError = "the server could not find the requested resource"
	if !strings.Contains(output, group) && !strings.HasSuffix(strings.TrimSpace(output), clientError) {
		return ""
	}
	return resource
}

// isDryRun reports whether a request is a dry run. Clients send this in the URL, or in the DeleteOptions of a deletion.
func isDryRun(r *http.Request) bool {
	if r.URL.Query().Has("dryRun") || r.Method != http.MethodDelete || r.Body == nil {
		return r.URL.Query().Has("dryRun")
	}
	return bytes.Contains(bodyOf(r), []byte(metav1.DryRunAll)) // only this field has such a value, in JSON and protobuf
}

// bodyOf returns the body of a request without consuming it.
func bodyOf(r *http.Request) []byte {
	body, _ := manifest.ReadAll(r.Body, manifest.MaxBody) // without the rest, the request fails
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}
