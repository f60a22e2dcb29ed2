package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/responsewriter"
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
		ctx := req.Context()
		awaitFilter := func() {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				<-ctx.Value(endKey{}).(<-chan struct{})
			}
		}
		writer := lateWriter{&hookedWriter{ResponseWriter: w, hook: awaitFilter}}
		if req.Body != http.NoBody {
			req.Body = lateBody{req.Body, ctx}
		}
		next.ServeHTTP(responsewriter.WrapForHTTP1Or2(writer), req)
	}))
	handler = serverfilters.WithTimeoutForNonLongRunningRequests(handler, isLongRunning)
	handler = filters.WithRequestDeadline(handler, sink, policy, isLongRunning, metaCodecs(), requestTimeout)
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx := context.WithValue(req.Context(), endKey{}, req.Context().Done())
		handler.ServeHTTP(w, req.WithContext(ctx))
	})
}

// A handler continues after its request was canceled or timed out. Kubernetes' handlers would then log
// each failed read and write to klog, although nothing is wrong with the server.

// lateWriter reports no error for output that the timeout filter discards.
type lateWriter struct{ *hookedWriter }

func (w lateWriter) Write(data []byte) (int, error) {
	n, err := w.hookedWriter.Write(data)
	if errors.Is(err, http.ErrHandlerTimeout) {
		return len(data), nil
	}
	return n, err
}

// lateBody fails with a Status after its request has ended. Handlers log only other errors.
type lateBody struct {
	io.ReadCloser
	request context.Context
}

func (b lateBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) && b.request.Err() != nil {
		return n, apierrors.NewTimeoutError(err.Error(), 0)
	}
	return n, err
}
