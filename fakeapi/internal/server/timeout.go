package server

import (
	"context"
	"net/http"
	"time"

	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/filters"
	serverfilters "k8s.io/apiserver/pkg/server/filters"
)

// requestTimeout is the maximum duration of a request, except for long-running requests. Clients
// can ask for a shorter timeout.
const requestTimeout = time.Minute

// endKey is the context key of a channel that is closed when the server has answered the request.
type endKey struct{}

// withTimeout sends the status 504 when a request times out. Long-running requests have no timeout.
//
// The handler and upstream's timeout filter notice the deadline at the same moment. If the handler
// began its response first, the filter could only abort the connection. So the handler waits until
// the filter has responded, and its own output is then discarded.
func withTimeout(next http.Handler, sink audit.Sink, policy audit.PolicyRuleEvaluator) http.Handler {
	handler := http.Handler(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		next.ServeHTTP(beforeHeader(w, func() {
			if ctx := req.Context(); ctx.Err() == context.DeadlineExceeded {
				<-ctx.Value(endKey{}).(<-chan struct{})
			}
		}), req)
	}))
	handler = serverfilters.WithTimeoutForNonLongRunningRequests(handler, isLongRunning)
	handler = filters.WithRequestDeadline(handler, sink, policy, isLongRunning, metaCodecs(), requestTimeout)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx := context.WithValue(req.Context(), endKey{}, req.Context().Done())
		handler.ServeHTTP(w, req.WithContext(ctx))
	})
}
