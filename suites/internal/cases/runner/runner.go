package runner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Runner runs cases on an API server. It has the connections and the discovery cache that all cases
// share. It can run several cases at the same time.
type Runner struct {
	// OnLeftovers, if not nil, is called before a case creates an object that it must delete later.
	// It gets the case's id and the paths of all such objects, in order of deletion. Set OnLeftovers
	// before the first case runs.
	OnLeftovers func(id string, paths []string)
	// OnResponse, if not nil, is called after every request of a case, with the case's id and the
	// transcript entry for the request and its response. Set OnResponse before the first case runs.
	OnResponse func(id string, step reports.Step)
	// CheckAllowed, if not nil, runs additional checks after each step whose request was allowed as
	// expected. The failures that it returns fail the case.
	CheckAllowed func(context.Context, Allowed) ([]reports.Failure, error)
	// Strictness says whether a case fails if a message is worded differently than in
	// kube-apiserver. If not, the result only notes the difference.
	Strictness format.Strictness
	// KeepNamespaces leaves the namespace of each case on the server, with the objects in it. That
	// saves time: deleting a namespace is more work for a server than running most cases.
	KeepNamespaces bool
	// Mechanisms lists the admission mechanisms, such as validating webhooks, whose configurations
	// WaitForConfigurations waits for. The default is all of them.
	Mechanisms []model.Mechanism

	target   APIServer
	webhooks *webhookserver.Pool
	client   *client.Client
	monitor  *cluster.Monitor
	can      sets.Set[format.Need]
	release  model.Release

	// waitUntilEffective is the target's WaitUntilEffective or, if waitsLong is true, its
	// WaitOnAllServers; see WithLongWaits.
	waitUntilEffective func(context.Context, ...schema.GroupResource) error
	waitsLong          bool

	hasChangedOthers *atomic.Bool

	// defaultObjects returns the objects that the server's controllers create in every namespace.
	defaultObjects func(context.Context) ([]string, error)
	// username returns the name of the suite's own user.
	username func(context.Context) (string, error)
	// params returns the API version of the CRDs that cases share for policy params, which tables
	// write as ${paramVersion}. The first call creates the CRDs.
	params func(context.Context) (schema.GroupVersion, error)
	// routes returns how the API server can reach the webhook servers. The first call creates
	// Services for them.
	routes func(context.Context) (routes, error)
}

// Allowed describes a step whose request succeeded. It is the argument of Runner.CheckAllowed.
type Allowed struct {
	Case *format.LoadedCase
	// Index is the position of the step in Case.Steps.
	Index  int
	Expect format.Expect
	Got    *client.Response
}

// New returns a Runner for a target. The webhook servers of the cases run in the pool; it is nil if
// the target cannot call webhook servers.
func New(t APIServer, pool *webhookserver.Pool) (*Runner, error) {
	release, err := t.Info().Release()
	if err != nil {
		return nil, fmt.Errorf("the target's version %q: %w", t.Info().VersionText(), err)
	}
	monitor, err := monitorOf(t)
	if err != nil {
		return nil, err
	}
	c, err := monitor.NewClient(t.RESTConfig())
	if err != nil {
		return nil, err
	}
	s := &Runner{
		Mechanisms: model.Mechanisms(),
		target:     t, webhooks: pool, client: c, monitor: monitor, can: t.Abilities().Clone(), release: release,
		waitUntilEffective: t.WaitUntilEffective,
		hasChangedOthers:   &atomic.Bool{},
	}
	if pool == nil {
		s.can.Delete(format.NeedHooks)
	}
	s.defaultObjects = cached(s.findDefaultObjects)
	s.username = cached(s.findUsername)
	s.params = cached(s.defineParams)
	s.routes = cached(s.openRoutes)
	return s, nil
}

// Client returns the runner's client, which has an administrator's credentials.
func (s *Runner) Client() *client.Client { return s.client }

// HasChangedOthers reports whether a case has changed or deleted an object that it has not created.
func (s *Runner) HasChangedOthers() bool { return s.hasChangedOthers.Load() }

// CheckAlive returns an error if no more cases can run: a *cluster.DeadError if the server is gone,
// or cluster.ErrLoggedOut. It gives an existing cluster a minute to come back. It returns nil if
// ctx ends before it finds out.
func (s *Runner) CheckAlive(ctx context.Context) error {
	err := s.monitor.WaitUntilReady(ctx)
	if dead, isDead := errors.AsType[*cluster.DeadError](err); isDead {
		return &cluster.DeadError{Err: dead.Err, Log: strings.TrimSpace(s.target.Logs())}
	}
	return err
}

func (s *Runner) checkDeletable(kinds ...string) error {
	return cluster.CheckDeletable(s.target.Info().Cluster.Undeletable, kinds...)
}

// cached returns a function that calls f until it succeeds, and then returns that result.
func cached[T any](f func(context.Context) (T, error)) func(context.Context) (T, error) {
	calling := semaphore.NewWeighted(1)
	var kept *T
	return func(ctx context.Context) (zero T, _ error) {
		if err := calling.Acquire(ctx, 1); err != nil {
			return zero, err
		}
		defer calling.Release(1)
		if kept != nil {
			return *kept, nil
		}
		v, err := f(ctx)
		if err == nil {
			kept = &v
		}
		return v, err
	}
}
