package contract

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file restarts the webhook's process in a cluster that is slow and has an API group that is down.
// Only a process that ends is a failure. All other findings depend on a wait, so they are warnings.

const (
	whileGroupIsDown = "while the server of another API group is down, such as metrics-server"
	askForOwnGroups  = "Ask only for the API groups that the webhook needs, or ignore those that do not answer."
)

func restarts(p *pass) check.Outcome {
	ctx, w, before := p.Context(), p.webhook, typicalCalls(p)
	w.Proxy.DelayLists(w.Waits.List)
	w.Proxy.ShowDownGroup(true)
	defer w.Proxy.ShowDownGroup(false)
	err := w.RestartAsInCluster(ctx)
	w.Waits.Sleep(ctx, w.Waits.Endpoints)
	w.Proxy.DelayLists(0)
	if err != nil {
		return explainStart(p, err)
	}
	if len(before) == 0 {
		return check.Join(check.Passed(), withoutTypicalCall(p))
	}
	for _, r := range before {
		old := reference{Result: r}
		early := firstResult(p, old)
		if old.Allowed() && early.Allowed() && differs(p, old, early) {
			old.varying = varyingIn(p, r)
		}
		if differs(p, old, early) {
			return explainDifference(p, old, early)
		}
	}
	return check.Passed()
}

// explainStart removes one obstacle after the other, until the process starts again.
func explainStart(p *pass, err error) check.Outcome {
	failed, hasRun := errors.AsType[*deploy.StartError](err)
	if !hasRun {
		return check.NotCheckedf("restart the process: %v", err)
	}
	ctx, w := p.Context(), p.webhook
	f := check.Finding{Result: &check.Result{Output: w.Hide(failed.Output)}}
	w.Proxy.ShowDownGroup(false)
	switch {
	case w.RestartAsInCluster(ctx) == nil:
		f.Cause, f.Change = "down-group", askForOwnGroups
		f.Message = "the webhook cannot start " + whileGroupIsDown
	case w.Restart(ctx) == nil:
		f.Cause = "own-requests"
		f.Message = "after a crash, the webhook cannot start again, because it matches its own requests"
		f.Change = "Serve the webhook before you send requests that it matches, or exclude these requests."
	default:
		f.Cause = "second-start"
		f.Message = "the webhook starts only once"
		f.Change = "Let the process start with what an earlier one left, such as objects on the API server."
	}
	f.Message += ": " + failed.Err.Error()
	if !failed.HasEnded {
		f.Level = reports.LevelWarning
	}
	return check.Failed(f)
}

// firstResult repeats a request as soon as a restarted pod could get it.
func firstResult(p *pass, old reference) *check.Result {
	waits, early := p.webhook.Waits, p.DoUnobserved(old.Step)
	untilFirstProbe := p.webhook.Server.FirstProbe.Sub(waits.Clock.Now())
	if untilFirstProbe <= 0 || !differs(p, old, early) {
		return early
	}
	waits.Sleep(p.Context(), untilFirstProbe)
	return p.DoUnobserved(old.Step)
}

// explainDifference finds out what brings back the old result of a request: time, or the other API group.
func explainDifference(p *pass, old reference, early *check.Result) check.Outcome {
	f := check.Finding{
		Result: early, Webhook: old.Calls[0].Webhook, Level: reports.LevelWarning, Cause: "first-requests",
		Message: "right after a restart, the result is not the same as before and later: " + early.Reason(),
	}
	if early.Broken != nil {
		f.Message = "after a restart, the webhook is ready, but gives no valid answer: " + early.Problem
	}
	if early.Defect == check.EndsProcess {
		f.Level = reports.LevelFailure
		return check.Failed(f)
	}
	if recovers(p, old) {
		if isReadinessKnown(p) {
			return check.Failed(f)
		}
		return check.NotChecked(reports.Gap{
			Reason: "the webhook needs some time after its port is open",
			Remedy: "Add its workload to the manifests, or set run.ready in gatehouse.yaml, so that Gatehouse " +
				"knows when its pods get requests.",
		})
	}
	p.webhook.Proxy.ShowDownGroup(false)
	switch {
	case recovers(p, old):
		f.Cause, f.Message, f.Change = "down-group", "requests fail "+whileGroupIsDown, askForOwnGroups
	case early.Broken != nil:
		f.IsCertain = true // a confirmation would need a valid answer
	default:
		return check.NotChecked(reports.Gap{
			Reason: "a request does not get its old result again after a restart",
			Remedy: "If the result depends on the time or on other objects, accept the gap in a baseline.",
		})
	}
	return check.Failed(f)
}

// recovers reports whether a request gets its old result again when the caches are filled.
func recovers(p *pass, old reference) bool {
	waits := p.webhook.Waits
	return waits.Until(p.Context(), waits.Caches, func() bool { return !differs(p, old, p.DoUnobserved(old.Step)) })
}

// reference is the result of a request before the restart, with the fields that vary by themselves.
type reference struct {
	*check.Result
	varying []edit.Change
}

func differs(p *pass, old reference, now *check.Result) bool {
	return now.Broken != nil || old.Allowed() != now.Allowed() ||
		old.Allowed() && len(properties.Lasting(p.Pass, old.Mutated, now.Mutated, old.varying)) > 0
}

// varyingIn repeats a request when the caches are filled, and returns the differences in its object.
func varyingIn(p *pass, earlier *check.Result) []edit.Change {
	p.webhook.Waits.Sleep(p.Context(), p.webhook.Waits.Caches)
	if later := p.DoUnobserved(earlier.Step); later.Allowed() {
		return p.Diff(earlier.Mutated, later.Mutated)
	}
	return nil
}

// isReadinessKnown reports whether the webhook gets requests in a cluster as soon as Gatehouse considers it ready.
func isReadinessKnown(p *pass) bool {
	w := p.webhook
	if ready := w.Config.Run.Ready; ready.Path != "" || ready.Port != 0 {
		return true
	}
	workload := w.Manifests.ServerWorkload()
	return workload != nil && !slices.ContainsFunc(workload.Template.Spec.Containers, func(c corev1.Container) bool {
		return c.ReadinessProbe != nil && c.ReadinessProbe.HTTPGet == nil && c.ReadinessProbe.TCPSocket == nil
	})
}
