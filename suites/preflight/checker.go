package preflight

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// checker checks the manifests for one API server. It runs the steps, and keeps their results.
//
// The steps are:
//   - installer stores what the cluster already has, and returns the initialState.
//   - applier sends the manifests, and lets controllers send the children of workloads.
//   - pruner deletes the objects that only the old manifests have.
//   - interpreter turns each response to a manifest, a child or a deletion into findings.
//
// They read the plan, which says what to apply and how. They share this state, and change it only
// through its methods:
//   - api is the API server.
//   - inventory records what the server has stored, with a budget for the quotas of each namespace.
//   - missingReferences records what pods need but the server lacks.
//   - submission has the results for one object.
type checker struct {
	plan      *plan
	shown     *progress.Display
	inventory *inventory

	// version is the Kubernetes version of the API server, or "" if the server has not started.
	version string
	initial initialState
	// submissions holds the results for each manifest, and deletions the results for each object
	// that the upgrade deletes.
	submissions, deletions []*submission
}

func newChecker(p *plan, shown *progress.Display) *checker {
	c := &checker{plan: p, shown: shown, inventory: newInventory()}
	for _, o := range p.manifests {
		c.submissions = append(c.submissions, newSubmission(o))
	}
	return c
}

// check applies the manifests to a new API server. After an error, the checker has the results so
// far. It does not keep the server, so that its memory is freed.
func (c *checker) check(ctx context.Context) error {
	redactor := c.plan.newRedactor()
	existing, err := selectExisting(c.plan)
	if err != nil {
		return &reports.InputError{Err: err}
	}
	api, err := startAPI(ctx, c.plan.serverOptions())
	if err != nil {
		return err
	}
	defer api.stop()
	c.version = api.server.Version()
	c.initial, err = newInstaller(c.plan, api, c.inventory, redactor).run(ctx, existing, c.showProgress)
	if err != nil {
		return err
	}
	if err := c.admitManifests(ctx, api, redactor); err != nil {
		return err
	}
	checkRollingUpdates(c.submissions, c.initial.replaced, c.inventory)
	return lintWebhooks(c.submissions, redactor)
}

// admitManifests applies the manifests. It prunes old objects after Helm's pre- hooks and before
// the ordinary objects. It returns an error only if the check cannot continue.
func (c *checker) admitManifests(ctx context.Context, api *api, redactor secrets.Redactor) error {
	ordered, late := c.plan.inOrder(c.initial.existing)
	missing := newMissingReferences(api, c.plan.describesCluster())
	for _, o := range late {
		missing.setAbsent(sharedID(o), "Helm creates it later: make it a hook with a lower weight")
	}
	interpreter := &interpreter{plan: c.plan, inventory: c.inventory, replaced: c.initial.replaced, redactor: redactor}
	applier := newApplier(c.plan, c.initial, api, c.inventory, missing, interpreter)
	pruner := &pruner{plan: c.plan, api: api, inventory: c.inventory, missing: missing, interpreter: interpreter}
	prune := sync.OnceValue(func() (err error) {
		c.deletions, err = pruner.run(ctx)
		return err
	})
	submissions := map[manifest.Object]*submission{}
	for _, s := range c.submissions {
		submissions[s.Object] = s
	}
	for i, o := range ordered {
		c.showProgress("objects", i, len(ordered))
		if c.plan.release.phaseOf(o) >= phaseMain {
			if err := prune(); err != nil {
				return err
			}
		}
		if err := cmp.Or(applier.admit(ctx, submissions[o]), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %s: %w", place(o), o.ID(), err)
		}
	}
	return prune()
}

func (c *checker) showProgress(what string, done, total int) {
	c.shown.Show(strings.TrimPrefix(fmt.Sprintf("%s: %d of %d %s", c.plan.name, done, total, what), ": "))
}
