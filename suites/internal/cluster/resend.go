package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

type onceKey struct{}

// SendOnce returns a context whose requests the Monitor does not resend after an error. Use it
// where the error itself is the result of interest, as in the steps of a case.
func SendOnce(ctx context.Context) context.Context { return context.WithValue(ctx, onceKey{}, true) }

// Wrap returns a configuration whose clients resend a request after a lost connection, a 429 or an
// unexpected 5xx, unless its context is from [SendOnce]. On an existing cluster, they turn a 401 or
// 403 into an error if the run's credentials fail for other requests too. They report each panic of
// the server.
func (m *Monitor) Wrap(config *rest.Config) (*rest.Config, error) {
	if m.onIncident == nil {
		return config, nil
	}
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("the target's address: %w", err)
	}
	// Put the resender outside of authentication. With config.Wrap, it would be inside, and every
	// attempt would reuse the possibly expired token of the first one.
	authenticated, err := rest.TransportFor(m.countingPanics(config))
	if err != nil {
		return nil, fmt.Errorf("create an HTTP client: %w", err)
	}
	return &rest.Config{
		Host: server.String(), Transport: resender{monitor: m, next: authenticated},
		ContentConfig: config.ContentConfig, UserAgent: config.UserAgent, QPS: config.QPS,
		WarningHandler: config.WarningHandler,
	}, nil
}

// resender is the transport of Monitor.Wrap.
type resender struct {
	monitor *Monitor
	next    http.RoundTripper
}

// WrappedRoundTripper lets clients close their idle connections.
func (s resender) WrappedRoundTripper() http.RoundTripper { return s.next }

func (s resender) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	if ctx.Value(onceKey{}) != nil {
		return s.send(request)
	}
	last := s.try(request)
	if !s.mayResend(ctx, last) {
		return last.response, last.err
	}
	s.monitor.Report(reports.Resent, fmt.Sprintf("%s %s: %s", request.Method, request.URL.Path, last))
	// Together, the pauses take ten seconds, in which etcd can elect a new leader.
	pauses := wait.Backoff{Duration: 250 * time.Millisecond, Factor: 3, Steps: 4}
	for {
		Sleep(ctx, max(pauses.Step(), last.retryAfter))
		last = s.try(request)
		if pauses.Steps == 0 || !s.mayResend(ctx, last) {
			return s.conclude(request, last)
		}
	}
}

// send sends a request once, and lets the monitor find the cause of a lost connection, a proxy's error, a 401 or
// a 403.
func (s resender) send(request *http.Request) (*http.Response, error) {
	ctx, hasOwnCredentials := request.Context(), request.Header.Get("Authorization") != ""
	response, err := s.next.RoundTrip(request.Clone(ctx)) // a credential plugin changes its headers
	switch {
	case !s.monitor.isCluster:
	case err != nil, response.StatusCode >= http.StatusBadGateway:
		_ = s.monitor.WaitUntilReady(ctx) // Monitor.Err keeps the error
	case !hasOwnCredentials:
		if err := s.checkAccess(ctx, response); err != nil {
			return nil, errors.Join(err, response.Body.Close())
		}
	}
	return response, err
}

// checkAccess returns an error if a 401 or 403 means that the run's credentials have stopped
// working, and not just that this one request was rejected.
func (s resender) checkAccess(ctx context.Context, response *http.Response) error {
	switch response.StatusCode {
	case http.StatusUnauthorized:
		return s.monitor.checkCredentials(ctx, response.Request.Header.Get("Authorization"))
	case http.StatusForbidden:
		if _, denier := WebhookOrPolicyIn(messageOf(response)); denier == "" {
			return s.monitor.checkPermissions(ctx)
		}
	}
	return nil
}

// try is like send, for a request that may be resent: it sends a copy of the request body, and
// reads the whole response into memory.
func (s resender) try(request *http.Request) (a attempt) {
	request = request.Clone(request.Context())
	if request.GetBody != nil {
		request.Body, _ = request.GetBody() // all bodies are in memory
	}
	response, err := s.send(request)
	if err != nil {
		return attempt{err: err}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, client.MaxBody+1))
	if err != nil {
		return attempt{err: err}
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	a = attempt{response: response, retryAfter: client.RetryAfter(response.Header)}
	response.Header.Del("Retry-After") // or client-go would repeat all attempts
	if response.StatusCode >= http.StatusBadRequest {
		_ = json.Unmarshal(body, &a.status) // a proxy sends no Status
	}
	return a
}

// mayResend reports whether another attempt can have a better result. It waits for the end of an outage.
func (s resender) mayResend(ctx context.Context, last attempt) bool {
	return last.isTransient() && s.monitor.WaitUntilReady(ctx) == nil && ctx.Err() == nil
}

// conclude returns the final response to a request that was resent. An earlier attempt may have
// taken effect although it seemed to fail, so AlreadyExists for a POST and NotFound for a DELETE
// count as success.
func (s resender) conclude(request *http.Request, last attempt) (*http.Response, error) {
	exists := last.status.Reason == metav1.StatusReasonAlreadyExists && last.status.Details != nil
	switch {
	case request.Method == http.MethodPost && exists:
		object := request.URL.JoinPath(last.status.Details.Name)
		read, err := http.NewRequestWithContext(request.Context(), http.MethodGet, object.String(), nil)
		if err != nil {
			return nil, err
		}
		return s.RoundTrip(read)
	case request.Method == http.MethodDelete && last.status.Reason == metav1.StatusReasonNotFound:
		last.response.StatusCode, last.response.Body = http.StatusNoContent, http.NoBody
	}
	return last.response, last.err
}

// attempt is the result of sending a request once. Either response or err is nil.
type attempt struct {
	response   *http.Response
	err        error
	status     metav1.Status
	retryAfter time.Duration
}

func (a attempt) String() string {
	if a.err != nil {
		return a.err.Error()
	}
	return strings.TrimSpace(fmt.Sprint("code ", a.response.StatusCode, " ", a.status.Message))
}

// isTransient reports whether the request failed for a reason that may go away by itself, such as a
// lost connection. An error from a webhook or a policy is not transient, even if its code is 500.
func (a attempt) isTransient() bool {
	if a.err != nil {
		isOfCredentials := errors.Is(a.err, ErrRenewed) || errors.Is(a.err, errBriefRejection)
		return IsAborted(a.err) || errors.As(a.err, new(*net.OpError)) || isOfCredentials
	}
	_, denier := WebhookOrPolicyIn(a.status.Message)
	isOfAdmission := denier != "" || strings.Contains(a.status.Message, UnknownKind)
	code := a.response.StatusCode
	return !isOfAdmission && (code == http.StatusInternalServerError || IsUnavailable(code))
}
