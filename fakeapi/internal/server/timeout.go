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

// withTimeout answers a request with status 504 when its time is over, unless it is long-running.
//
// The handler notices the end of the time at the same moment. If its answer began before that of
// upstream's filter, the filter could only break the connection. So the handler waits until the
// filter has answered; what it writes then is ignored.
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
