package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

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

// begin checks whether a case can run on this server, and returns its initial result. If canRun is
// false, the result is final: the case is skipped, or fails because the server lacks an admission
// mechanism.
func (s *Runner) begin(ctx context.Context, c *format.LoadedCase, denial string) (_ reports.Case, canRun bool) {
	result := Describe(c)
	result.Start, result.Outcome = time.Now(), reports.NotRun
	result.Cause, result.Reason = s.whyNotRun(ctx, c, denial)
	needsControllers := slices.Contains(c.NeedsIn(s.target.Info().Profile()), format.NeedControllers)
	if result.Cause == reports.CauseTarget && needsControllers && !s.can.Has(format.NeedControllers) {
		result.Fix = "Run kube-controller-manager with the server. For envtest, put it beside kube-apiserver. " +
			"If the server has no controllers on purpose, accept the gap in a baseline."
	}
	if result.Reason != "" {
		return result, false
	}
	failIfMechanismIsMissing(&result, c, s.target.Info().Probes)
	return result, len(result.Missing) == 0
}

// whyNotRun returns the reason why the case cannot run on this server, as a cause and as text. Both
// are empty if the case can run. denial is the result of Owner.SkipReason.
func (s *Runner) whyNotRun(ctx context.Context, c *format.LoadedCase, denial string) (reports.NotRunCause, string) {
	if versions, isExcluded := c.Excludes(s.release); isExcluded {
		return reports.CauseVersion, fmt.Sprintf("the case applies to %s, but the target is %s", versions,
			s.target.Info().VersionText())
	}
	if denial != "" {
		return reports.CauseClusterRule, denial
	}
	reason := s.missingNeeds(c.NeedsIn(s.target.Info().Profile()))
	if reason == "" {
		hasUser := func(step format.Step) bool { return step.User != nil }
		if denial := s.target.Info().Cluster.UserDenial; denial != "" && slices.ContainsFunc(c.KnownSteps(), hasUser) {
			return reports.CauseUsers, "the cluster rejects the suite's test users despite their RBAC role: " + denial
		}
		if err := s.checkDeletable(c.ClusterKinds...); err != nil {
			return reports.CauseClusterRule, err.Error()
		}
		if routes, _ := s.routesFor(ctx, c); routes.whyUnfit(c) != "" { // the case will report any error
			return reports.CauseRoute, routes.whyUnfit(c)
		}
		return s.missingResource(ctx, c.WorkloadResources)
	}
	// If a Kubernetes release does not serve a removed API version, no target of that release can
	// run the case. So the cause is the version, not the target.
	for _, need := range format.RemovedVersions() {
		if slices.Contains(c.Needs, need) && !s.can.Has(need) {
			return reports.CauseVersion, reason
		}
	}
	return reports.CauseTarget, reason
}

// missingResource returns a skip reason, as a cause and as text, if the server does not serve one
// of the resources. Otherwise, both are empty.
func (s *Runner) missingResource(ctx context.Context, resources []schema.GroupResource) (reports.NotRunCause, string) {
	for _, gr := range resources {
		// The case itself reports other errors, when it looks for the resource again.
		_, err := s.client.ResourceNamed(ctx, gr.Resource+".v1."+gr.Group, schema.GroupVersion{})
		if errors.As(err, new(*client.NotServedError)) {
			return reports.CauseKind, "the target does not serve " + gr.String() + " in v1"
		}
	}
	return "", ""
}

// abilities describes each thing that a case can need from a target, as the end of the sentence
// "the target cannot ...".
var abilities = map[format.Need]string{
	format.NeedHooks:                 "call the suite's webhook servers (see --webhook-address)",
	format.NeedAudit:                 "return audit events",
	format.NeedMetrics:               "return admission metrics",
	format.NeedRawStore:              "store objects without admission and validation",
	format.NeedControllers:           "run kube-controller-manager",
	format.NeedRestart:               "restart its API server",
	format.NeedInTreePlugins:         "run the default admission plugins, such as Priority",
	format.NeedStaticConfigurations:  "read webhook configurations and policies from files",
	format.NeedWebhookCredentials:    "send the suite's credentials to webhooks",
	format.NeedDisposable:            "run a case that may harm it",
	format.NeedLegacyWorkloads:       "serve workloads in apps/v1beta1, apps/v1beta2 and extensions/v1beta1",
	format.NeedV1beta1Configurations: "serve webhook configurations in admissionregistration.k8s.io/v1beta1",
}

// missingNeeds returns a skip reason that lists what the target lacks, such as "audit: the target
// cannot return audit events". It returns "" if the target meets all needs.
func (s *Runner) missingNeeds(needs []format.Need) string {
	var missing []string
	for _, need := range needs {
		if !s.can.Has(need) {
			missing = append(missing, fmt.Sprintf("%s: the target cannot %s", need, abilities[need]))
		}
	}
	return strings.Join(missing, "; ")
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
