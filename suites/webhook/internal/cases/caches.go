package cases

import (
	"context"
	"maps"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
)

// This file decides how long a case waits for the program's caches. A step gets the full wait only if a
// slow cache could make it pass wrongly. A case that fails without it runs again with it.
//
// Unless cacheWait is set, a slow cache can still let two wrong cases pass: one whose update
// depends on the cached copy of the same object, and one that names a denial which only an object
// of the previous case causes.

// pace says how the steps of a run of a case wait.
type pace int

const (
	// quick uses the full wait only where a slow cache could cause a false pass.
	quick pace = iota
	// patient uses it after each write.
	patient
)

// objectID identifies an object in all versions of its resource. The name is "" for a generated one.
type objectID struct {
	resource        schema.GroupResource
	namespace, name string
}

func idOf(path string) objectID {
	r := apiproxy.Request{Path: path}
	return objectID{r.GroupResource(), r.Info().Namespace, r.Info().Name}
}

// ownWrites is what a run of a case knows about its writes.
type ownWrites struct {
	last map[objectID]lastWrite
	// history describes all of them.
	history history
	// namespaces is empty unless the case has created or labeled one; see namespaces.go.
	namespaces program.Writes
	// isEntangled means that a step has followed the write of another object, or that the case has
	// changed an object that outlives it. Later cases must not see these writes.
	isEntangled bool
}

// except returns the writes of all objects but one.
func (w *ownWrites) except(excluded objectID) program.Writes {
	writes := program.Writes{}
	for id, write := range w.last {
		if id != excluded && write.endedAt.After(writes[id.resource]) {
			writes[id.resource] = write.endedAt
		}
	}
	return writes
}

func (c *caseRun) noteWrite(path string, write lastWrite) {
	write.endedAt = c.runner.project.Waits.Clock.Now()
	c.own.last[idOf(path)], c.own.history = write, write.history
}

// WaitForCaches gives the program time to see the earlier writes. Then it reads the webhook
// configurations again, because the program may have changed them for the setup.
func (c *caseRun) WaitForCaches(ctx context.Context, changed string, expect format.Expect) {
	c.isAnswerEnough = expect.Answered
	// Any denial would meet such an expectation, also one for a duplicate of a deleted object.
	acceptsAnyDenial := (expect.Denied != nil && *expect.Denied == "") || expect.Error != nil || expect.Answered
	if acceptsAnyDenial {
		c.runner.program.WaitForCaches(ctx)
	}
	c.waitForOthers(ctx, idOf(changed), c.runner.undone)
	c.awaitControllers(ctx, idOf(changed))
	c.runner.api.Fail(c.runner.registration.Refresh(ctx))
}

// waitForOthers waits until the program has seen the objects that a request may depend on: all but
// the one that it changes. It also waits for the writes in undone.
func (c *caseRun) waitForOthers(ctx context.Context, changed objectID, undone program.Writes) {
	r, others := c.runner, c.own.except(changed)
	c.own.isEntangled = c.own.isEntangled || len(others) > 0
	if c.pace != quick {
		r.program.WaitForCaches(ctx)
		return
	}
	maps.Copy(others, c.own.namespaces)
	for resource, at := range undone {
		if at.After(others[resource]) {
			others[resource] = at
		}
	}
	r.program.WaitForCachesOf(ctx, others)
	c.result.isHurried = c.result.isHurried || r.program.MayLag()
}

// noteCleanup makes later cases wait for the cleanup of this one, if they could depend on it.
func (c *caseRun) noteCleanup() {
	for resource := range c.own.namespaces {
		c.runner.undone[resource] = c.runner.project.Waits.Clock.Now()
	}
	if !c.own.isEntangled && len(c.originals) == 0 {
		return
	}
	for id := range c.own.last {
		c.runner.undone[id.resource] = c.runner.project.Waits.Clock.Now()
	}
}

// runCase runs a case, and runs it again with the full wait if it has failed without. A pass then counts
// only if the failure was a denial that a stale cache explains.
func (r *Runner) runCase(ctx context.Context, c *format.LoadedCase) Result {
	first := r.runCaseOnce(ctx, c, quick)
	if first.Outcome != reports.Fail || !first.isHurried || first.Last().HasLastingFailure() {
		return first
	}
	later := r.runCaseOnce(ctx, c, patient)
	denial := liftedDenial(first, later)
	for passes := 1; denial != nil && later.Outcome == reports.Pass && passes < check.Proofs; passes++ {
		later = r.runCaseOnce(ctx, c, patient)
	}
	switch {
	case later.Outcome == reports.Fail:
		return later
	case later.Outcome != reports.Pass:
		return first
	case denial != nil:
		later.StaleDenial = denial.Reason()
	default:
		later.Gap = reports.Gap{
			Reason: "the case failed, and passed when it ran again after a wait: " + first.Finding().Message,
			Fix: "If the webhook reads a cache, set cacheWait: 1s in gatehouse.yaml, so that each request waits for " +
				"it. Otherwise, the first answer shows a bug.",
			IsSporadic: true,
		}
	}
	r.program.NoteSlowness("the case " + c.ID)
	return later
}

// liftedDenial returns the request at which a run has failed, if a webhook denied it on purpose, and
// allowed it in a later run. Otherwise, it returns nil.
func liftedDenial(failed, later Result) *check.Result {
	last := len(failed.sent) - 1
	if last < 0 || last >= len(later.sent) || !failed.sent[last].IsDeliberate() || !later.sent[last].Allowed() {
		return nil
	}
	return failed.sent[last]
}

// RerunHurried repeats the cases that passed without the full wait, if the program has turned out to be
// slow.
func (r *Runner) RerunHurried(ctx context.Context) {
	if r.program.Slowness() == "" || r.program.LacksServer().Reason != "" {
		return
	}
	for _, c := range r.log {
		if c.result.isHurried && c.result.Outcome == reports.Pass && ctx.Err() == nil {
			r.sender.Clear(ctx)
			c.generation = r.registration.AwaitLasting(ctx)
			c.result = r.runCaseOnce(ctx, c.loaded, patient)
			r.notify(c.loaded.ID)
		}
	}
}
