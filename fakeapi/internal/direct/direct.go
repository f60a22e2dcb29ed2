// Package direct passes the request of an HTTP client to a handler in the same process. That saves the
// connection, TLS and several goroutines, which cost about as much as a small request itself.
package direct

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
)

// ErrAborted means that the handler has aborted its response, for which a server closes the connection.
var ErrAborted = errors.New("the server aborted the response")

// RoundTrip calls a handler as an http.Server does, and returns the response when the handler has
// ended. So it is not for streams. The handler's context derives from base: it is canceled with that of
// the request, but has neither its values nor its deadline.
func RoundTrip(base context.Context, handler http.Handler, sent *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(base)
	defer cancel()
	defer context.AfterFunc(sent.Context(), cancel)()
	received := sent.Clone(ctx)
	if received.Body == nil {
		received.Body = http.NoBody
	}
	defer received.Body.Close()
	if err := context.Cause(sent.Context()); err != nil {
		return nil, err
	}
	received.RequestURI, received.RemoteAddr = sent.URL.RequestURI(), "127.0.0.1:0"
	var err error
	if received.URL, err = url.ParseRequestURI(received.RequestURI); err != nil {
		return nil, err
	}
	recorder := httptest.NewRecorder()
	err = serve(handler, recorder, received)
	if sent.Context().Err() != nil { // the client would not have waited for this response
		return nil, context.Cause(sent.Context())
	}
	if err != nil {
		return nil, err
	}
	response := recorder.Result()
	response.Request, response.ContentLength = sent, int64(recorder.Body.Len())
	return response, nil
}

func serve(handler http.Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		switch reason := recover(); reason {
		case nil:
		case http.ErrAbortHandler:
			err = ErrAborted
		default:
			panic(reason)
		}
	}()
	handler.ServeHTTP(w, r)
	return nil
}
