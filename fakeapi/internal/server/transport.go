package server

import (
	"net/http"
	"net/http/httptest"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/request"
)

// NewTransport returns a function that makes the transports of the server's own clients. Their
// requests pass audit and admission as those of the given user, but no authentication and no
// authorization.
func NewTransport(router *Router, config Config) func(user.Info) http.RoundTripper {
	handler := config.Decisions.filter(router)
	handler = filters.WithAudit(handler, config.AuditSink, config.AuditPolicy, isLongRunning)
	handler = withRequestInfo(handler)
	handler = filters.WithRequestReceivedTimestamp(handler)
	handler = withPanicRecovery(handler)
	handler = filters.WithAuditInit(handler)
	handler = withLogger(handler, config.Logger)
	return func(who user.Info) http.RoundTripper { return transport{handler, who} }
}

type transport struct {
	handler http.Handler
	user    user.Info
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	reqWithUser := req.WithContext(request.WithUser(req.Context(), t.user))
	reqWithUser.RemoteAddr = "127.0.0.1:0"
	if reqWithUser.Body == nil {
		reqWithUser.Body = http.NoBody
	}
	recorder := httptest.NewRecorder()
	t.handler.ServeHTTP(recorder, reqWithUser)
	response := recorder.Result()
	response.Request = req
	return response, nil
}
