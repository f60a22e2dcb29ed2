package server

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
)

// Intercept is called for a request instead of the router. It can call next, once, to handle the
// request. next returns nil, or the error that the client would get.
//
// The result of an Intercept determines the answer to the client. If it is the result of next, the
// client gets the response of the router. If it is another error, the client gets this error. If it
// is http.ErrAbortHandler, the server closes the connection.
//
// For long-running requests, next sends the response to the client while it runs, and then returns
// nil. If the Intercept returns an error after that, the server closes the connection.
//
// The context is done when the client closes the connection or the server stops. The Intercept must
// return soon after that.
type Intercept func(ctx context.Context, r Request, next func(context.Context) error) error

// Request describes a request by its URL and its method.
type Request struct {
	// User is the username of the client.
	User string
	// Verb is the verb of the API, such as list or deletecollection. For a URL without a resource,
	// it is the HTTP method in lower case.
	Verb string
	// Resource and Subresource are zero for a URL without a resource.
	Resource    schema.GroupVersionResource
	Subresource string
	// Namespace and Name are empty if they are not in the URL.
	Namespace, Name string
	// Path is the URL path.
	Path string
}

var (
	errNoAnswer    = errors.New("the fault neither called Do nor returned an error")
	errCalledTwice = errors.New("the fault called Do twice")
)

// withIntercept calls the Intercept instead of the next handler. If it is nil, withIntercept
// returns next.
func withIntercept(next http.Handler, intercept Intercept, stopping context.Context) http.Handler {
	if intercept == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		info, ok := request.RequestInfoFrom(req.Context())
		if !ok {
			next.ServeHTTP(w, req)
			return
		}
		ctx, cancel := context.WithCancel(req.Context())
		defer cancel()
		defer context.AfterFunc(stopping, cancel)()
		i := &interception{handler: next, w: w, req: req, info: info, streams: isLongRunning(req, info)}
		i.finish(intercept(ctx, describeRequest(ctx, info), i.next))
	})
}

func describeRequest(ctx context.Context, info *request.RequestInfo) Request {
	r := Request{Verb: info.Verb, Path: info.Path}
	if u, ok := request.UserFrom(ctx); ok {
		r.User = u.GetName()
	}
	if info.IsResourceRequest {
		r.Resource = schema.GroupVersionResource{
			Group: info.APIGroup, Version: info.APIVersion, Resource: info.Resource,
		}
		r.Subresource, r.Namespace, r.Name = info.Subresource, info.Namespace, info.Name
	}
	return r
}

// interception is the state of one request that an Intercept handles.
type interception struct {
	handler http.Handler
	w       http.ResponseWriter
	req     *http.Request
	info    *request.RequestInfo
	// streams reports whether the response goes to the client while the handler runs.
	streams bool

	called bool
	// response is the response of the next handler, unless it streams. responseErr is the error in
	// it, or nil.
	response    *bufferedResponse
	responseErr error
}

func (i *interception) next(ctx context.Context) error {
	if i.called {
		return errCalledTwice
	}
	i.called = true
	req := i.req.WithContext(ctx)
	if i.streams {
		i.handler.ServeHTTP(i.w, req)
		return nil
	}
	i.response = newBufferedResponse()
	i.handler.ServeHTTP(i.response, req)
	i.responseErr = i.response.err(i.info)
	return i.responseErr
}

// finish sends the answer to the client. err is the result of the Intercept.
func (i *interception) finish(err error) {
	switch {
	case errors.Is(err, http.ErrAbortHandler):
		panic(http.ErrAbortHandler) // closes the connection
	case i.called && i.streams:
		if err != nil {
			panic(http.ErrAbortHandler)
		}
	case err == nil && i.response == nil:
		i.sendError(errNoAnswer)
	case err == nil || err == i.responseErr:
		i.response.send(i.w)
	default:
		i.sendError(err)
	}
}

// sendError sends an error to the client: the Status in err, or else an internal error.
func (i *interception) sendError(err error) {
	var status *apierrors.StatusError
	if errors.As(err, &status) {
		err = status
	} else {
		err = apierrors.NewInternalError(err)
	}
	responsewriters.ErrorNegotiated(err, metaCodecs(), schema.GroupVersion{Version: "v1"}, i.w, i.req)
}

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	header http.Header
	code   int
	body   bytes.Buffer
}

var _ http.ResponseWriter = (*bufferedResponse)(nil)

func newBufferedResponse() *bufferedResponse {
	return &bufferedResponse{header: http.Header{}, code: http.StatusOK}
}

func (r *bufferedResponse) Header() http.Header { return r.header }

func (r *bufferedResponse) WriteHeader(code int) { r.code = code }

func (r *bufferedResponse) Write(data []byte) (int, error) { return r.body.Write(data) }

func (r *bufferedResponse) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header)
	w.WriteHeader(r.code)
	_, _ = w.Write(r.body.Bytes()) // fails if the client has closed the connection
}

// err returns the error in the response, or nil if the request succeeded.
func (r *bufferedResponse) err(info *request.RequestInfo) error {
	if r.code < http.StatusBadRequest {
		return nil
	}
	if decoded, _, err := metaCodecs().UniversalDeserializer().Decode(r.body.Bytes(), nil, nil); err == nil {
		if status, ok := decoded.(*metav1.Status); ok {
			return &apierrors.StatusError{ErrStatus: *status}
		}
	}
	resource := schema.GroupResource{Group: info.APIGroup, Resource: info.Resource}
	return apierrors.NewGenericServerResponse(r.code, info.Verb, resource, info.Name, r.body.String(), 0, true)
}
