package properties

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file checks webhooks that build their patch from another object, such as an injector that
// reads a sidecar from a custom resource. Here the input is that custom resource, and the samples
// that depend on it, such as pods, are its readers.

// createReaders stores the input, an object that the webhook reads, and checks that the samples
// that depend on it can still be created.
func createReaders(p *check.Pass) check.Outcome {
	if base := p.Base(); !p.IsEdited() && !base.Allowed() {
		return check.Failed(check.Diagnostic{
			Result: base, Level: reports.LevelNote, IsCertain: true,
			Message: fmt.Sprintf("the webhook reads %s, but users cannot create it: %s", p.Sample, base.Failure()),
			Effect:  "Gatehouse tries only allowed variations, so it tried few or no variations of this object.",
			Fix:     "Put an object into the setup that your validating webhooks allow.",
		})
	}
	plausible := p.Input
	plausible.Edits = slices.DeleteFunc(slices.Clone(p.Edits), isImplausible)
	return check.Each(p.Sample.Readers, func(reader check.Reader) check.Outcome {
		outcome := createReader(p, reader, p.Input)
		isMixedBatch := plausible.IsEdited() && len(plausible.Edits) < len(p.Edits)
		// An implausible value, such as 0, waives the errors of the whole batch. Try again without
		// such values, so that they do not hide a bug in another field.
		if isMixedBatch && outcome.IsNotChecked() {
			return check.Join(outcome, createReader(p, reader, plausible))
		}
		return outcome
	})
}

// createReader stores the input, an object that the webhook reads, and then creates a sample that
// depends on it. If that shows a bug, it repeats the request after the full wait for caches,
// because the webhook may still have had the previous input in its cache.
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
	if first.Broken != nil || first.HasStackTraces() { // Do shows the crash to the checks that report it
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
		return waived(v, first, "the webhook still had the previous variation in its cache when Gatehouse tried")
	}
	return outcome // check.Run turns the finding into a gap if it is not reproducible
}

func isFirstRemoval(in check.Input) bool {
	isSame := func(edits edit.Edits) bool { return reflect.DeepEqual(edits, in.Edits) }
	return slices.ContainsFunc(generate.FirstRemovals(in.Sample.Object), isSame)
}

// readerOutcome evaluates r, the creation of a sample while the webhook reads the variation v. It
// returns a finding for the first error that a made-up value in v does not explain. One finding is
// enough, because check.Run repeats a batch without the edit that triggered it.
func readerOutcome(reader check.Reader, v variation, r *check.Result) check.Outcome {
	failed := func(webhook *installation.Webhook, problem, reason string) check.Outcome {
		id := fmt.Sprint(r.Body["kind"], " ", problem)
		return check.Failed(check.Diagnostic{
			Result: r, Webhook: webhook, KeyPart: id, CausePart: id, Reason: reason,
			Message: fmt.Sprintf("%s is allowed, but then the %s cannot be created", v.Input, r.Body["kind"]),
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
	return waived(v, r, "the request fails for a value that Gatehouse made up in")
}

// waived returns a NotChecked outcome for a failed request that the webhook is not to blame for, so
// that a note counts it. In the message, the description of v directly follows reason.
func waived(v variation, r *check.Result, reason string) check.Outcome {
	return check.NotChecked(reports.Gap{
		Reason: fmt.Sprintf("%s %s: %s", reason, v.Input, r.ReasonWithoutName()),
		Fix:    "To test such a field, give it a valid value in a sample.", IsNote: true,
	}).For(r.Deciding().Webhook.Title())
}
