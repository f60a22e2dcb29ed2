package admission

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/owner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// groupByServer divides cases into groups that can share one server of the named target. Only
// fakeapi can need two servers: one that serves the API versions that Kubernetes has removed, and
// one that does not. No group is empty, and the cases keep their order.
func groupByServer(name string, cases []*format.LoadedCase) [][]*format.LoadedCase {
	var current, old []*format.LoadedCase
	for _, c := range cases {
		if name == target.FakeAPI && needsRemovedVersion(c) {
			old = append(old, c)
		} else {
			current = append(current, c)
		}
	}
	var parts [][]*format.LoadedCase
	for _, part := range [][]*format.LoadedCase{current, old} {
		if len(part) > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// servers are the API servers on which one process runs cases.
type servers struct {
	// target is the server that was opened last. It stands for all of them, because they differ
	// only in the API versions that they serve.
	target  target.Target
	runners map[*format.LoadedCase]*runner.Runner
	// ownerOf returns the runner.Owner for a case, which recognizes the effects of the cluster's
	// own webhooks and policies.
	ownerOf func(*format.LoadedCase) runner.Owner
	stops   []func() error
	listen  func(network, address string) (net.Listener, error)
	// redactor is for what is shown before the report.
	redactor secrets.Redactor

	conditions conditions
	// confirmed counts the cases so far that failed although they were run again; see maxConfirmed.
	confirmed atomic.Int32

	mu sync.Mutex
	// incidents lists the outages, resent requests and server panics. Read it only after close,
	// because the cleanup can add more.
	incidents []reports.Incident
}

// openServers starts the servers for the selected cases, or connects to them. The caller must call
// close. announce is called with a message for the user whenever an outage of the cluster begins.
func (j *job) openServers(ctx context.Context, announce func(string)) (*servers, error) {
	s, o := &servers{runners: map[*format.LoadedCase]*runner.Runner{}, listen: j.listen}, j.Options
	s.redactor = j.redactor()
	o.Target.OnIncident = func(incident reports.Incident) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.incidents = append(s.incidents, incident)
		if incident.Kind == reports.Outage {
			announce(s.redactor.OwnText(describeIncident(incident)))
		}
	}
	for _, cases := range groupByServer(j.Target.Name, j.selected) {
		if err := s.open(ctx, o, cases); err != nil {
			return nil, errors.Join(err, s.close())
		}
	}
	return s, nil
}

func (s *servers) open(ctx context.Context, o Options, cases []*format.LoadedCase) (err error) {
	o.Target.Needs, o.Target.Mechanisms = target.Needs(cases), mechanismsOf(cases)
	o.Target.ClusterKinds = clusterKindsOf(cases)
	pool, err := s.openPool(o.Target)
	if err != nil {
		return err
	}
	if o.Target.Needs.Has(format.NeedWebhookCredentials) && o.Target.Name != target.Kubeconfig {
		if o.Target.CredentialsPort, err = pool.MutualPort(); err != nil {
			return err
		}
	}
	if s.target, err = target.Open(ctx, o.Target); err != nil {
		return err
	}
	s.stops = append(s.stops, s.target.Stop)
	s.conditions = conditions{
		target: s.target.Info(), isExact: o.Exact, isCluster: s.target.IsExistingCluster(), hasLongWaits: o.LongWaits,
	}
	if err := checkVersion(s.target.Info(), cases); err != nil {
		return err
	}
	r, err := runner.New(s.target, pool)
	if err != nil {
		return err
	}
	r.KeepNamespaces, r.Strictness = !s.target.IsExistingCluster(), format.Contract
	r.Mechanisms = o.Target.Mechanisms
	if o.Exact {
		r.Strictness = format.Exact
	}
	for _, c := range cases {
		s.runners[c] = r
	}
	if !s.target.IsExistingCluster() {
		s.ownerOf = func(*format.LoadedCase) runner.Owner { return runner.NoOwner{} }
		return nil
	}
	s.ownerOf = owner.New(r, s.target.Labels()[RunLabel], s.target.Info().Cluster).For
	if o.Target.Needs.Has(format.NeedHooks) {
		return r.FindRoutes(ctx)
	}
	return nil
}

// openPool returns the pool for the webhook servers, or nil if the target cannot call them. Open
// the pool before the target: an API server reads its webhook credentials at startup, and they name
// the webhook's port.
func (s *servers) openPool(o target.Options) (*webhookserver.Pool, error) {
	address := "127.0.0.1"
	if o.Name == target.Kubeconfig {
		address = o.WebhookAddress
	}
	if address == "" {
		return nil, nil
	}
	pool, err := webhookserver.NewPool(address)
	if err != nil {
		return nil, err
	}
	pool.Listen = s.listen
	s.stops = append(s.stops, pool.Close)
	return pool, nil
}

// mechanismsOf returns the admission mechanisms, such as validating webhooks, that the cases use.
func mechanismsOf(cases []*format.LoadedCase) []model.Mechanism {
	needed := sets.New[model.Mechanism]()
	for _, c := range cases {
		needed.Insert(c.Mechanisms...)
	}
	return sets.List(needed)
}

// checkVersion returns an error if the server is older than format.OldestVersion. An older server
// is accepted if all cases are about removed API versions, so that these cases can be verified
// against a release that still served them.
func checkVersion(server reports.TargetInfo, cases []*format.LoadedCase) error {
	release, err := server.Release()
	if err != nil {
		return fmt.Errorf("the target's version %q: %w", server.VersionText(), err)
	}
	isCurrent := func(c *format.LoadedCase) bool { return !needsRemovedVersion(c) }
	if release.Emulated.LessThan(version.MustParse(format.OldestVersion)) && slices.ContainsFunc(cases, isCurrent) {
		return fmt.Errorf("the API server has version %s, but the suite is written for Kubernetes %s and later",
			server.VersionText(), format.OldestVersion)
	}
	return nil
}

func needsRemovedVersion(c *format.LoadedCase) bool {
	return sets.New(format.RemovedVersions()...).HasAny(c.Needs...)
}

func (s *servers) close() (err error) {
	for _, stop := range slices.Backward(s.stops) {
		err = errors.Join(err, stop())
	}
	return err
}
