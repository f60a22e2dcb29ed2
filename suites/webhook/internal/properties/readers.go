package properties

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file checks webhooks that build their patch from another object. That object is the input.

// createReaders creates the samples that need the input while it is stored.
func createReaders(p *check.Pass) check.Outcome {
	if base := p.Base(); !p.IsEdited() && !base.Allowed() {
		return check.Failed(check.Finding{
			Result: base, Level: reports.LevelNote, IsCertain: true,
			Message: fmt.Sprintf("the webhook reads %s, but users cannot create it: %s", p.Sample, base.Failure()),
			Effect:  "The rule tries only allowed variations, so it has tried few or none of this object.",
			Fix:     "Put an object into the setup that your validating webhooks allow.",
		})
	}
	plausible := p.Input
	plausible.Edits = slices.DeleteFunc(slices.Clone(p.Edits), isImplausible)
	return check.Each(p.Sample.Readers, func(reader check.Reader) check.Outcome {
		outcome := createReader(p, reader, p.Input)
		isMixedBatch := plausible.IsEdited() && len(plausible.Edits) < len(p.Edits)
		if isMixedBatch && outcome.IsNotChecked() { // a zero must not waive the bug of another field
			return check.Join(outcome, createReader(p, reader, plausible))
		}
		return outcome
	})
}

// createReader creates a sample while an input is stored. After a bug, it does so again after the
// full wait for caches, because the first response may be for the previous input.
func createReader(p *check.Pass, reader check.Reader, in check.Input) check.Outcome {
	created := p.Do(check.Creation(in.Object()))
	if !created.Allowed() {
		return check.NotApplicable("the variation is not allowed")
	}
	v := newVariation(in, created.Stored(), p.SchemaOf(p.Sample.Object))
	first := p.CreateReader(reader, v.stored)
	confirmation := first.Step
	confirmation.Timing = check.AfterCaches
	if first.MayBeWrong() && isFirstRemoval(in) && p.DoUnobserved(afterRemoval(confirmation, in.Edits)).MayBeWrong() {
		return check.NotApplicable("other rules evaluate this request, as they do for varySetup")
	}
	if first.Broken != nil || first.HasStackTraces() { // other checks observe that
		return readerOutcome(reader, v, p.Do(confirmation))
	}
	outcome := readerOutcome(reader, v, first)
	if !outcome.HasFailed() {
		return outcome
	}
	switch second := p.Try(confirmation); {
	case first.Denied(), !second.Allowed():
		return readerOutcome(reader, v, second)
	case reader.MayBeStale(first):
		return waived(v, first, "the webhook still used the variation before")
	}
	return outcome // it is a gap unless it occurs again
}

func isFirstRemoval(in check.Input) bool {
	isSame := func(edits edit.Edits) bool { return reflect.DeepEqual(edits, in.Edits) }
	return slices.ContainsFunc(generate.FirstRemovals(in.Sample.Object), isSame)
}

// readerOutcome fails for the first reason of an error that no generated value explains. A batch
// then runs again without its cause.
func readerOutcome(reader check.Reader, v variation, r *check.Result) check.Outcome {
	failed := func(webhook *manifests.Webhook, cause, reason string) check.Outcome {
		cause = fmt.Sprint(r.Body["kind"], " ", cause)
		return check.Failed(check.Finding{
			Result: r, Webhook: webhook, KeyPart: cause, CausePart: cause,
			Message: fmt.Sprintf("%s is allowed, but then the %s cannot be created: %s",
				v.Input, r.Body["kind"], reason),
		})
	}
	isDenied := r.Denied() && r.Denial.Webhook.Mutating
	switch {
	case reader.IsUnaffected(r):
		return check.NotApplicable("the variation does not affect the sample")
	case !isDenied && r.Assessment() != check.VariedReference:
		return check.Passed(r)
	case isDenied, r.Code == http.StatusForbidden: // such as for a PriorityClass that does not exist
		if !v.explainsDenial(r) {
			return failed(r.Deciding().Webhook, "denied", r.Reason())
		}
	case len(r.InvalidFields()) == 0:
		if !v.explainsDecodingError(r) {
			return failed(r.Deciding().Webhook, "patch", r.Reason())
		}
	default:
		if causes := v.unexplained(r.Causes, r.Mutated); len(causes) > 0 {
			first := causes[0]
			field := edit.ParseField(r.Mutated, first.Field)
			return failed(r.Changer(field), fmt.Sprint(field.Field(), " ", first.Type), first.Field+": "+first.Message)
		}
	}
	return waived(v, r, "the request fails for a made-up value in")
}

// waived counts a failed request in a note. The name of the variation completes the reason.
func waived(v variation, r *check.Result, reason string) check.Outcome {
	return check.NotChecked(reports.Gap{
		Reason: fmt.Sprintf("%s %s: %.300s", reason, v.Input, withoutName(r)),
		Fix:    "To test such a field, give it a valid value in a sample.",
	}).For(r.Deciding().Webhook.Title())
}
