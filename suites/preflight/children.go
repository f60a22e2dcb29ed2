package preflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// controllers sends what the controllers of a cluster would create for an admitted manifest. It has
// no state of its own.
type controllers struct {
	api         *api
	missing     *missingReferences
	interpreter *interpreter
	// keepsPods means that a submission keeps its admitted pod, for Options.WriteDir.
	keepsPods bool
	// baseUsage is the usage of the quotas for a child that does not run beside the other manifests.
	baseUsage usage
}

// admitHookPods sends the pods of a Job that is a Helm hook. They finish before Helm continues, so
// their quota usage is released afterwards. command is install or upgrade. A post- hook must fit
// beside the workloads. A pre- hook must fit only beside the usage that no known object explains,
// which excludes the old pods of an upgrade.
func (c controllers) admitHookPods(ctx context.Context, s *submission, command string) error {
	defer s.stored.releaseChildren()
	events := hookEvents(s.Object)
	if slices.Contains(events, "post-"+command) {
		return c.admitChildren(ctx, s, s.stored.typed, 1)
	}
	if slices.Contains(events, "pre-"+command) {
		c.baseUsage = unknownUsage
	}
	return c.admitChildren(ctx, s, s.stored.typed, 0)
}

// admitChildren sends one sample of each object that a controller would create for parent, and
// counts all replicas against the quotas. parents is the number of copies of parent. If it is 0, a
// child only has to fit beside baseUsage.
func (c controllers) admitChildren(ctx context.Context, s *submission, parent runtime.Object, parents int) error {
	budget := s.stored.budget
	for _, child := range workloads.Children(ctx, parent) {
		count, what := parents*child.Count, "its "+child.Noun
		used := currentUsage
		if count == 0 {
			used = c.baseUsage
		}
		if err := budget.store(ctx, c.api, used); err != nil {
			return err
		}
		var created workloads.Object
		send := func() (a response) {
			created, a = c.api.create(ctx, child)
			return a
		}
		pod, _ := child.Object.(*corev1.Pod)
		a := c.missing.sendPod(ctx, s, rulePods, what, cmp.Or(pod, &corev1.Pod{}), send)
		if err := a.environmentError(); err != nil {
			return err
		}
		if pod != nil {
			s.reach(podsAnswered)
		}
		if !c.interpreter.evaluate(s, rulePods, what, a) {
			continue
		}
		if pod != nil && c.keepsPods {
			s.keepPod(created.(*corev1.Pod))
		}
		all := newCharge(c.api.evaluators, child.Resource.GroupResource(), created, count)
		fitting, _ := budget.countFitting(all)
		s.stored.addCharge(all.times(fitting))
		if fitting < count { // send one more, to get the API server's quota error
			if err := budget.store(ctx, c.api, currentUsage); err != nil {
				return err
			}
			excess := fmt.Sprintf("%d of its %d %s", count-fitting, count, child.Noun)
			c.interpreter.evaluate(s, rulePods, excess, send())
		}
		if err := c.admitChildren(ctx, s, created, count); err != nil {
			return err
		}
	}
	return nil
}

// checkRollingUpdates warns about workloads whose additional pods during a rolling update
// (maxSurge) would exceed a quota.
func checkRollingUpdates(submissions []*submission, replaced map[manifest.ID]*storedObject, inventory *inventory) {
	for _, s := range submissions {
		b, old := inventory.budgetOf(s.GetNamespace()), replaced[s.ID()]
		if s.state != podsAnswered || s.isDenied() || len(b.quotas) == 0 {
			continue
		}
		stored := s.stored
		surge, hash := workloads.Surge(stored.typed)
		states := [][]charge{stored.charges} // the surge must fit beside both the new and the old pods
		if old != nil {
			if _, oldHash := workloads.Surge(old.typed); oldHash == hash {
				continue
			}
			states = [][]charge{old.charges, stored.charges}
		}
		var limiting string
		for _, charges := range states {
			if surge > 0 {
				b.setCharges(stored.chargeID, charges...)
				_, name := b.countFitting(stored.charges[slices.IndexFunc(stored.charges, charge.isForPods)].times(surge))
				limiting = cmp.Or(limiting, name)
			}
		}
		if limiting != "" {
			id := coreID("ResourceQuota", s.GetNamespace(), limiting)
			s.warn(ruleRollingUpdate, limiting, "a rolling update adds %s, which would exceed %s",
				reports.Count(surge, "pod"), inventory.describe(id))
		}
	}
}
