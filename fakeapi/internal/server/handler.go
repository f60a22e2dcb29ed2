package server

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/filters/impersonation"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/features"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// Config configures the handler that NewHandler returns.
type Config struct {
	// Authenticator identifies the user of a request.
	Authenticator authenticator.Request
	// Audiences are the accepted token audiences. A token must have at least one of them.
	Audiences authenticator.Audiences
	// Authorizer decides whether the user can make the request.
	Authorizer authorizer.Authorizer
	// AuditPolicy selects the requests that are audited. AuditSink receives their events.
	AuditPolicy audit.PolicyRuleEvaluator
	AuditSink   audit.Sink
	// Decisions records admission decisions.
	Decisions *Decisions
	// Logger receives messages about errors inside the server.
	Logger logr.Logger
}

// metaCodecs encode the responses that belong to no resource, such as errors and discovery documents.
var metaCodecs = sync.OnceValue(func() serializer.CodecFactory { return registry.NewCodecFactory(scheme.Scheme) })

// NewHandler returns the handler for all requests: the filters, and then the router. Long-running
// requests end when stopping is done.
func NewHandler(stopping context.Context, router *Router, config Config) http.Handler {
	codecs := metaCodecs()
	handler := http.Handler(router)
	handler = config.Decisions.filter(handler)
	handler = filters.WithAuthorization(handler, config.Authorizer, codecs)
	handler = withFlowControl(handler, router.registry.Sources())
	if utilfeature.DefaultFeatureGate.Enabled(features.ConstrainedImpersonation) {
		handler = impersonation.WithConstrainedImpersonation(handler, config.Authorizer, codecs)
	} else {
		handler = impersonation.WithImpersonation(handler, config.Authorizer, codecs)
	}
	handler = filters.WithAudit(handler, config.AuditSink, config.AuditPolicy, isLongRunning)
	unauthorized := filters.WithFailedAuthenticationAudit(filters.Unauthorized(codecs), config.AuditSink,
		config.AuditPolicy)
	handler = filters.WithAuthentication(handler, withoutErrors{config.Authenticator}, unauthorized,
		config.Audiences, nil)
	handler = withWarnings(handler)
	handler = withTimeout(handler, config.AuditSink, config.AuditPolicy)
	handler = withStopping(handler, stopping)
	handler = filters.WithCacheControl(handler)
	handler = filters.WithLatencyTrackers(handler)
	handler = withRequestInfo(handler)
	handler = filters.WithRequestReceivedTimestamp(handler)
	handler = withPanicRecovery(handler)
	handler = filters.WithAuditInit(handler)
	return withLogger(handler, config.Logger)
}

// withRequestInfo parses the URL of a request and adds the result to the context.
func withRequestInfo(next http.Handler) http.Handler {
	return filters.WithRequestInfo(next, requestInfos())
}

func requestInfos() *request.RequestInfoFactory {
	return &request.RequestInfoFactory{
		APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api"),
	}
}

var (
	longRunningVerbs        = sets.New("watch", "proxy")
	longRunningSubresources = sets.New("attach", "exec", "proxy", "log", "portforward")
)

// isLongRunning reports whether a request can run as long as the client wants.
func isLongRunning(_ *http.Request, info *request.RequestInfo) bool {
	return longRunningVerbs.Has(info.Verb) || (info.IsResourceRequest && longRunningSubresources.Has(info.Subresource))
}

// finalWriteTimeout is the time that a long-running request gets to send the rest of its response
// when the server stops. Without it, a client that does not read could block the server.
const finalWriteTimeout = 20 * time.Millisecond

// withStopping ends long-running requests when stopping is done. Other requests continue.
func withStopping(next http.Handler, stopping context.Context) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		info, ok := request.RequestInfoFrom(req.Context())
		if !ok || !isLongRunning(req, info) {
			next.ServeHTTP(w, req)
			return
		}
		ctx, cancel := context.WithCancel(req.Context())
		defer cancel()
		long := &longResponse{writer: w}
		defer context.AfterFunc(stopping, func() {
			cancel()
			long.limitWrites()
		})()
		defer long.finish()
		next.ServeHTTP(w, req.WithContext(ctx))
	})
}

// longResponse is the response to a long-running request.
type longResponse struct {
	mu       sync.Mutex
	writer   http.ResponseWriter
	finished bool
}

// limitWrites sets a short deadline for writing the rest of the response.
func (a *longResponse) limitWrites() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.finished {
		// Ignore the error: a writer that does not support deadlines cannot block.
		_ = http.NewResponseController(a.writer).SetWriteDeadline(time.Now().Add(finalWriteTimeout))
	}
}

// finish prevents further use of the writer. The handler calls it before it returns.
func (a *longResponse) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.finished = true
}

// withPanicRecovery returns status 500 if a handler panics, and logs the stack trace. Upstream's
// filter is in a package that needs etcd.
func withPanicRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		defer func() {
			reason := recover()
			switch reason {
			case nil:
			case http.ErrAbortHandler:
				panic(reason) // the HTTP server closes the connection
			default:
				http.Error(w, "This request caused apiserver to panic. Look in the logs for details.",
					http.StatusInternalServerError)
				logPanic(req, reason)
			}
		}()
		next.ServeHTTP(w, req)
	})
}

// withLogger adds the logger to the context of requests. Upstream code gets its logger from there.
func withLogger(next http.Handler, logger logr.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		next.ServeHTTP(w, req.WithContext(klog.NewContext(req.Context(), logger)))
	})
}
