package policy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// runAll runs the cases. On fakeapi, each case of a policy has its own server. Cases of custom
// resources share a server if they have the same definitions, because a server needs much longer to
// compile validation rules than to run a case. On envtest, all cases run on one server.
func (r *run) runAll(ctx context.Context, cases []*fixtures.LoadedCase) error {
	isFake := r.options.Target.Name == target.FakeAPI
	var groups [][]int // indices of cases that share a server
	for i, c := range cases {
		shares := i > 0 && (!isFake || r.options.Definitions && slices.Equal(definitionsOf(cases[i-1]), definitionsOf(c)))
		if !shares {
			groups = append(groups, nil)
		}
		last := len(groups) - 1
		groups[last] = append(groups[last], i)
	}
	if r.options.Target.Needs.Has(fixtures.NeedHooks) {
		var err error
		if r.webhooks, err = webhookserver.NewPool("127.0.0.1"); err != nil {
			return err
		}
	}
	group := errgroup.Group{}
	group.SetLimit(max(1, r.options.Procs))
	for _, indices := range groups {
		group.Go(func() error { return r.runGroup(ctx, cases, indices) })
	}
	return group.Wait()
}

// runGroup runs cases on one server, one after the other. All cases use the same objects. So the
// objects of a case must be deleted, and no longer in effect, before the next case starts.
// Definitions stay until a case needs others.
func (r *run) runGroup(ctx context.Context, cases []*fixtures.LoadedCase, indices []int) (err error) {
	if ctx.Err() != nil {
		return nil
	}
	t, err := target.Open(ctx, r.options.Target)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Stop()) }()
	r.mu.Lock()
	r.info = t.Info()
	_, r.recorded = t.(runner.DecisionRecorder)
	r.mu.Unlock()
	server, err := runner.New(t, r.webhooks)
	if err != nil {
		return err
	}
	server.Disposable = len(indices) == 1 && r.options.Target.Name == target.FakeAPI
	var installed installedDefinitions
	for _, i := range indices {
		if ctx.Err() != nil {
			return nil
		}
		c := cases[i]
		if err := installed.change(ctx, server, c); err != nil {
			return err
		}
		if len(installed.rejected) > 0 {
			result := runner.Describe(c)
			result.Outcome, result.Failures = reports.Fail, installed.rejected
			r.results[i] = &result
			continue
		}
		var left []string // the objects that the case deletes at its end, the last one is its own namespace
		server.OnLeftovers = func(_ string, all []string) { left = all }
		r.runCase(ctx, t, server, i, c)
		if server.Disposable {
			return nil
		}
		cleanupCtx := context.WithoutCancel(ctx)
		err := server.WaitUntilGone(cleanupCtx, left[:max(0, len(left)-1)])
		if slices.ContainsFunc(left, isConfiguration) {
			err = errors.Join(err, server.WaitForConfigurations(cleanupCtx))
		}
		if err != nil {
			return fmt.Errorf("delete the objects of %s: %w", c.ID, err)
		}
	}
	return nil
}

// installedDefinitions are the definitions of custom resources on a server.
type installedDefinitions struct {
	manifests []*fixtures.Manifest
	paths     []string
	rejected  []reports.Failure // why the server rejected one of the manifests
}

// change replaces the definitions if a case needs others.
func (d *installedDefinitions) change(ctx context.Context, server *runner.Server, c *fixtures.LoadedCase) error {
	wanted := definitionsOf(c)
	if slices.Equal(d.manifests, wanted) {
		return nil
	}
	if err := server.Remove(context.WithoutCancel(ctx), d.paths); err != nil {
		return err
	}
	if err := server.WaitUntilGone(context.WithoutCancel(ctx), d.paths); err != nil {
		return err
	}
	var err error
	d.manifests = wanted
	d.paths, d.rejected, err = runner.Install(ctx, server, c, wanted)
	return err
}

var definitions = schema.GroupKind{Group: apiextensionsv1.GroupName, Kind: reports.Definition}

// definitionsOf returns the definitions of custom resources among the manifests of a case.
func definitionsOf(c *fixtures.LoadedCase) []*fixtures.Manifest {
	return slices.DeleteFunc(slices.Clone(c.Manifests), func(m *fixtures.Manifest) bool { return m.Kind() != definitions })
}

// withoutDefinitions returns the case without these manifests.
func withoutDefinitions(c *fixtures.LoadedCase) *fixtures.LoadedCase {
	out := *c
	out.Manifests = slices.DeleteFunc(slices.Clone(c.Manifests), func(m *fixtures.Manifest) bool {
		return m.Kind() == definitions
	})
	return &out
}

// isConfiguration reports whether a path is that of a policy, a binding or a webhook configuration.
func isConfiguration(path string) bool {
	return strings.HasPrefix(path, "/apis/"+admissionregistrationv1.GroupName+"/")
}
