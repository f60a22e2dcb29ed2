package contract

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func ownRequestsCheck(w *undertest.Webhook) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.own-requests", Level: reports.LevelFailure,
			Statement: "The webhook answers when a controller in its own process updates an allowed sample or " +
				"the object of a case. If it denies the update, the finding is a warning. The process does not " +
				"exit while the object exists.",
			Effect: "The controller cannot write the object, so it may never be reconciled.",
			Fix: "Allow what the controller writes, such as a finalizer, a default or the status. The old object " +
				"may lack these fields.",
			Source: properties.GoodPractices,
		},
		Expect: properties.Succeeds,
		Only:   check.Mutating | check.Validating, Needs: check.NeedProxy, Scope: check.Samples,
		Run: on(w, answersOwnRequests),
	}
}

func answersOwnRequests(p *pass) check.Outcome {
	mayUpdate := func(subresource string) bool {
		return p.Matches(p.ResourceOf(p.Sample.Object), subresource, "UPDATE") &&
			p.webhook.Program.MayChange(p.Context(), p.Sample.Object, subresource)
	}
	isWatched := p.webhook.Config.Run != nil && p.Sample.IsVaried() &&
		p.webhook.Program.Proxy().HasListed(p.ResourceOf(p.Sample.Object).GroupResource())
	switch {
	case !slices.Contains([]check.Source{check.Admitted, check.Unvaried, check.WorkloadPod}, p.Sample.Source):
		return check.NotApplicable("the object is not one that the user expects to be allowed")
	case !isWatched && !slices.ContainsFunc([]string{"", "status"}, mayUpdate):
		return check.NotApplicable("no update by the webhook's own service account reaches a webhook")
	case !p.Created().Allowed():
		return properties.NotAllowed(p.Pass)
	}
	step := p.Sample.Creation().Named("create-real", "CREATE that is not a dry run")
	step.Mode = check.Real
	output := p.webhook.Program.Follow()
	var created *check.Result
	failed := p.webhook.Reconcile(p.Context(), p.Sample, func() *check.Result {
		created = p.Repeat(step)
		return created
	})
	if ending, last := p.webhook.Registration.Recover(p.Context()); ending != "" && len(failed) == 0 {
		return check.FailedAt(p.Sample.Position, check.Diagnostic{
			Result:      &check.Result{Step: step, LastOutput: last, Defect: check.EndsProcess},
			StackTraces: stacktrace.Find(output()),
			KeyPart:     "stored " + check.KindItem(p.ResourceOf(p.Sample.Object)).Name,
			Message:     "the webhook allows the object, but when it is stored, " + ending,
			Effect:      "The process ends again after each restart, so the webhook answers no review.",
			Fix:         "Fix the controller in the webhook's process, or make the webhook deny the object.",
		})
	}
	if created.Object == nil {
		return properties.NotStored(created)
	}
	return check.Join(check.Passed(), check.Each(failed, func(r *check.Result) check.Outcome {
		if r.Denied() {
			return check.Failed(check.Diagnostic{
				Result: r, Level: reports.LevelWarning, KeyPart: r.ID + " denied", IsCertain: true,
				Message: "the webhook denies a write request that its own process sent", Reason: r.Reason(),
			})
		}
		return check.Failed(check.Diagnostic{
			Result: r, IsCertain: true,
			Message: "the webhook crashes for an API request that its own process sent", Reason: r.Problem,
		})
	}))
}
