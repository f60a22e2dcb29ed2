package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

const (
	// maxOutage is how long a run waits until an existing cluster is ready again.
	maxOutage = time.Minute
	// readyInterval is the time between two readiness checks during an outage.
	readyInterval = 250 * time.Millisecond
	// pluginFailure is a substring of the error that client-go returns when a credential plugin
	// fails. That error has no type to check for.
	pluginFailure = "getting credentials: "
)

var (
	// ErrOutage means that the cluster was not ready for some time while a case ran.
	ErrOutage = errors.New("the API server was not ready for some time")
	// ErrRenewed means that a request got 401, and that the run has valid credentials again.
	ErrRenewed = errors.New("the credentials expired and were renewed")
	// errBriefRejection means that the cluster rejected the run's credentials only briefly: a
	// request got 401 or 403 and a first check confirmed the rejection, but a second check
	// succeeded.
	errBriefRejection = errors.New("the cluster rejected the credentials of the run for a moment")
	// ErrLoggedOut means that the cluster rejects the credentials of the run, or that their user
	// lost its permissions.
	ErrLoggedOut = errors.New("the cluster does not accept the credentials of the run: log in again, and " +
		"run gatehouse conformance cleanup")
)

// Monitor lets a run continue through temporary failures of its API server. It resends the suite's
// own requests, such as those for the cleanup (see [Monitor.Wrap]). For an existing cluster, it
// also waits out an outage, and notices expired credentials. It is safe for concurrent use.
type Monitor struct {
	client     *client.Client
	onIncident func(reports.Incident)
	isCluster  bool
	readyPath  string
	maxOutage  time.Duration

	// waiting is a lock that lets only one caller of WaitUntilReady poll the cluster at a time.
	waiting *semaphore.Weighted
	// deadline is when WaitUntilReady gives up. It is not extended during an outage, so all callers
	// together wait for at most maxOutage.
	deadline time.Time

	isDown  atomic.Bool
	outages atomic.Int32
	lost    atomic.Pointer[error]
}

// NewMonitor returns a Monitor for a server that the suite started. onIncident is called for each
// resent request and server panic. If it is nil, the Monitor resends nothing, because that would
// hide errors from the user.
func NewMonitor(config *rest.Config, onIncident func(reports.Incident)) (*Monitor, error) {
	m := &Monitor{onIncident: onIncident, readyPath: "/version"}
	var err error
	if m.client, err = client.New(m.countingPanics(config)); err != nil {
		return nil, err
	}
	return m, nil
}

// NewClusterMonitor is like NewMonitor, for an existing cluster. readyPath is from [FindReadyPath].
func NewClusterMonitor(config *rest.Config, readyPath string, onIncident func(reports.Incident)) (*Monitor, error) {
	m, err := NewMonitor(config, onIncident)
	if err != nil {
		return nil, err
	}
	m.isCluster, m.readyPath = true, readyPath
	m.maxOutage, m.waiting = maxOutage, semaphore.NewWeighted(1)
	return m, nil
}

// FindReadyPath returns the path of a cluster's readiness endpoint: /readyz if that works, or else /version.
// It returns an error at once if it cannot connect, because the address may be wrong.
func FindReadyPath(ctx context.Context, config *rest.Config) (string, error) {
	c, err := client.New(config)
	if err != nil {
		return "", err
	}
	request := &client.Request{Method: http.MethodGet, Path: "/readyz"}
	got := c.Send(ctx, request)
	if got.Code == http.StatusInternalServerError || IsUnavailable(got.Code) {
		Sleep(ctx, max(got.RetryAfter, 2*time.Second))
		got = c.Send(ctx, request)
	}
	switch got.Code {
	case 0:
		return "", fmt.Errorf("connect to %s: %w", reports.RedactURL(config.Host), got.Err())
	case http.StatusOK:
		return request.Path, nil
	}
	return "/version", nil
}

// NewClient returns a client that resends failed requests, as described at [Monitor.Wrap].
func (m *Monitor) NewClient(config *rest.Config) (*client.Client, error) {
	wrapped, err := m.Wrap(config)
	if err != nil {
		return nil, err
	}
	return client.New(wrapped)
}

func (m *Monitor) get(ctx context.Context, path string) *client.Response {
	return m.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path})
}

// Report passes an incident, such as a resent request, to the Monitor's onIncident function, if
// there is one.
func (m *Monitor) Report(kind reports.IncidentKind, detail string) {
	m.report(reports.Incident{Kind: kind, Detail: detail})
}

func (m *Monitor) report(incident reports.Incident) {
	if m.onIncident != nil {
		m.onIncident(incident)
	}
}

// IsExistingCluster reports whether the Monitor is from NewClusterMonitor.
func (m *Monitor) IsExistingCluster() bool { return m.isCluster }

// Err returns why the Monitor gave up on an existing cluster, a *DeadError or ErrLoggedOut. It
// returns nil as long as the run can continue.
func (m *Monitor) Err() error {
	if err := m.lost.Load(); err != nil {
		return *err
	}
	return nil
}

func (m *Monitor) giveUp(err error) { m.lost.CompareAndSwap(nil, &err) }

// WatchOutages first waits until the current outage of the cluster ends, if there is one. It
// returns a function that reports whether a new outage has begun since then.
func (m *Monitor) WatchOutages(ctx context.Context) (hasSeenOutage func() bool) {
	before := m.outages.Load()
	if m.isDown.Load() {
		_ = m.WaitUntilReady(ctx) // the next request gets the error too
	}
	return func() bool { return m.outages.Load() != before }
}

// WaitUntilReady checks that the API server is ready, and returns an error if the run cannot
// continue. It waits up to maxOutage for an existing cluster, but checks a server that the suite
// started only once. It returns nil if ctx ends before the result is known.
func (m *Monitor) WaitUntilReady(ctx context.Context) error {
	if !m.isCluster {
		if got := m.get(ctx, m.readyPath); !got.Succeeded() && ctx.Err() == nil {
			return &DeadError{Err: m.whyNotReady(got)}
		}
		return nil
	}
	if m.waiting.Acquire(ctx, 1) != nil {
		return m.Err()
	}
	defer m.waiting.Release(1)
	if !m.isDown.Load() {
		m.deadline = time.Now().Add(m.maxOutage)
	}
	for m.Err() == nil {
		got := m.get(ctx, m.readyPath)
		if ctx.Err() != nil || m.updateState(got) {
			break
		}
		Sleep(ctx, min(max(readyInterval, got.RetryAfter), time.Until(m.deadline)))
	}
	return m.Err()
}

// updateState records the response to a readiness check, and reports whether the cluster is ready.
func (m *Monitor) updateState(got *client.Response) (isReady bool) {
	isOverdue := !time.Now().Before(m.deadline)
	// During an outage, a 401 can mean that the server is starting and cannot verify tokens yet. At
	// other times, it shows that the server is up, and checkCredentials finds the reason.
	isStarting := m.isDown.Load() && !isOverdue
	switch {
	case got.Succeeded(), got.Code == http.StatusUnauthorized && !isStarting:
		m.isDown.Store(false)
		return true
	case got.Code == 0 && strings.Contains(got.Err().Error(), pluginFailure):
		m.giveUp(fmt.Errorf("%w (%v)", ErrLoggedOut, got.Err()))
	case isOverdue:
		m.giveUp(&DeadError{Err: fmt.Errorf("after %v, %w", m.maxOutage, m.whyNotReady(got))})
	case got.Code == http.StatusTooManyRequests: // it is only busy
	case !m.isDown.Load():
		m.isDown.Store(true)
		m.outages.Add(1)
		m.Report(reports.Outage, m.whyNotReady(got).Error())
	}
	return false
}

func (m *Monitor) whyNotReady(got *client.Response) error {
	if got.Code == 0 {
		return got.Err()
	}
	return fmt.Errorf("GET %s: code %d", m.readyPath, got.Code)
}

// checkCredentials finds out why a request with this Authorization header got 401, by sending GET
// /api with the same header. It returns nil if the cluster accepts the header, so that the 401 was
// about that one request. Otherwise, the error says whether the credentials work again.
func (m *Monitor) checkCredentials(ctx context.Context, authorization string) error {
	control := &client.Request{Method: http.MethodGet, Path: "/api"}
	if authorization != "" {
		control.Headers = map[string]string{"Authorization": authorization}
	}
	if m.client.Send(ctx, control).Code != http.StatusUnauthorized {
		return m.Err()
	}
	if err := m.WaitUntilReady(ctx); err != nil {
		return err
	}
	// By now, client-go has asked a credential plugin for a new token.
	if m.get(ctx, control.Path).Code == http.StatusUnauthorized {
		m.giveUp(ErrLoggedOut)
	} else if m.client.Send(ctx, control).Code == http.StatusUnauthorized { // only the new token works
		return ErrRenewed
	}
	return cmp.Or(m.Err(), errBriefRejection)
}

// checkPermissions finds out whether a request got 403 because the run's user is no longer an
// administrator. It returns nil if the user still is one, so that the 403 was about that one
// request.
func (m *Monitor) checkPermissions(ctx context.Context) error {
	if !m.lacksPermissions(ctx) {
		return m.Err()
	}
	if err := m.WaitUntilReady(ctx); err != nil {
		return err
	}
	if m.lacksPermissions(ctx) {
		m.giveUp(fmt.Errorf("the user does not have the role cluster-admin, so %w", ErrLoggedOut))
	}
	return cmp.Or(m.Err(), errBriefRejection)
}

// lacksPermissions reports whether the cluster says that the user of the run is not an administrator.
func (m *Monitor) lacksPermissions(ctx context.Context) bool {
	got := m.client.Send(ctx, &client.Request{
		Method: http.MethodPost, Path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		ContentType: runtime.ContentTypeJSON,
		Body:        []byte(`{"spec": {"resourceAttributes": {"verb": "*", "group": "*", "resource": "*"}}}`),
	})
	if got.Code == http.StatusNotFound { // the server does not serve SelfSubjectAccessReviews
		got = m.get(ctx, "/api/v1/namespaces?limit=1")
	}
	_, denier := WebhookOrPolicyIn(got.Problem())
	return edit.Path{"status", "allowed"}.Get(got.Object) == false || (got.Code == http.StatusForbidden && denier == "")
}

// Sleep waits for some time, or until ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
