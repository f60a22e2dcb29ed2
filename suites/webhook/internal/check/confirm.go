package check

import (
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file collects the findings of the checks, and confirms each by running its check again.

// findingID identifies a finding during a run. Unlike the key, it tells unedited samples apart: what
// one of them shows says nothing about the variations of another.
type findingID struct {
	check       *Check
	key, sample string
}

// idFor returns the id that the finding would have if its input had the given edits.
func (f Finding) idFor(edits edit.Edits) findingID {
	id := findingID{check: f.Check, key: f.KeyFor(edits)}
	if s := f.Input.Sample; s != nil && f.Check.IsKeyedByInput && len(edits) == 0 {
		id.sample = fmt.Sprint(s.Object, s.User) // samples can share a name
	}
	return id
}

// keepFindings reduces each finding of an attempt to the edits that trigger it, and then tries to
// confirm it.
func (r *run) keepFindings(in Input, a *attempt) {
	for i, f := range a.findings {
		switch {
		case !f.Check.IsKeyedByInput || r.isSeen(f):
		case in.IsBatch:
			a.findings[i] = r.narrow(f)
			a.blamedEdits = append(a.blamedEdits, a.findings[i].Input.Edits...)
		case in.IsFromDenied: // a case also differs from the sample in unrelated fields
			a.findings[i] = r.narrow(f)
		}
		a.findings[i] = r.withoutNeedlessEdits(a.findings[i])
		if a.findings[i].KeyPart == raceKeyPart {
			r.newPass(nil, in, a).replaceCrash(f.Result)
		}
	}
	r.confirm(a.findings)
}

// isSeen reports whether f duplicates a finding that is already confirmed. That includes the same
// finding for the unedited sample, because then the edits of f are not what triggers the bug.
func (r *run) isSeen(f Finding) bool {
	repeatsSample := f.Input.Sample == nil && f.KeyPart == creationID // in a check that runs once
	return f.isShownBy(r.seen[f.idFor(f.Input.Edits)]) || (repeatsSample && r.isKnownRace(f)) || r.isSeenWithoutEdits(f)
}

// isSeenWithoutEdits reports whether f is already confirmed for its unedited sample.
func (r *run) isSeenWithoutEdits(f Finding) bool {
	unedited := f.idFor(nil)
	t, isTried := r.ofSamples[unedited]
	return f.isShownBy(r.seen[unedited]) &&
		(!isTried || t.recurrence == Always || slices.ContainsFunc(t.found, f.isSameFailure))
}

// confirm tries to reproduce each new finding by running its check again. Depending on the result,
// it adds the finding to the Findings, Races or Unconfirmed of the check's summary.
func (r *run) confirm(findings []Finding) {
	repeated := map[findingID][]Finding{} // the findings of further runs of the check
	var last *attempt                     // the last of those runs
	for _, f := range findings {
		if r.isSeen(f) {
			continue
		}
		isSame := func(other Finding) bool { return other.Check == f.Check && other.Key == f.Key && !f.outweighs(other) }
		id := f.idFor(f.Input.Edits)
		if f.IsCertain {
			repeated[id] = append(repeated[id], f)
		}
		effort, seen := Effort{Never: maxConfirmations, Always: 1}, Repetitions{}
		if slices.ContainsFunc(repeated[id], isSame) { // the runs for an earlier finding count too
			seen = Repetitions{Runs: 1, Found: 1}
		}
		how := rerunOptions{awaitsInformers: true, isShort: true}
		recurrence := seen.Repeat(effort, func() bool {
			if r.err() != nil {
				return false
			}
			last, how.isShort = r.rerun(f, f.Input, how), false
			for _, other := range last.findings {
				id := other.idFor(other.Input.Edits)
				repeated[id] = append(repeated[id], other)
			}
			return slices.ContainsFunc(last.findings, isSame)
		})
		if r.err() != nil {
			return
		}
		switch {
		case recurrence != Never:
		case f.IsCrash() && r.tested.SkipReason(NeedWebhook).Reason != "": // the webhook is still down
			repeated[id], recurrence = append(repeated[id], f), Always
		case f.Result != nil:
			seen = Repetitions{Runs: effort.Never, HasOtherCause: r.isChangedByController(f, last.latest[f.Result.ID])}
			recurrence = seen.Recurrence(effort)
		}
		switch summary := r.summaries[f.Check]; recurrence {
		case Always, Flaky:
			f.isFlaky = recurrence == Flaky
			r.addConfirmed(f, slices.DeleteFunc(slices.Clone(repeated[id]), f.outweighs))
		case Unrelated:
			summary.Races = append(summary.Races, f)
		default:
			summary.Unconfirmed = append(summary.Unconfirmed, f)
		}
	}
}

// addConfirmed adds the repetitions of the finding first to the summary of their check, except those
// whose bugs are known.
func (r *run) addConfirmed(first Finding, findings []Finding) {
	id, summary := first.idFor(first.Input.Edits), r.summaries[first.Check]
	isSteady := slices.ContainsFunc(findings, func(f Finding) bool { return f.symptom.matches(first.symptom) })
	for _, f := range findings {
		if !isSteady { // a message that varies by itself identifies no bug
			f.symptom = symptom{}
		}
		if f.isShownBy(r.seen[id]) {
			continue
		}
		f.isFlaky = first.isFlaky
		r.seen[id] = append(r.seen[id], f)
		summary.Findings = append(summary.Findings, f)
		if r.OnConfirmed != nil {
			f.Key = numberedKey(f.Key, len(r.seen[id]))
			r.OnConfirmed(f)
		}
	}
}

// maxConfirmations is the maximum number of times that a check runs again to reproduce a finding.
// Once is not enough, because a race does not show each time.
const maxConfirmations = 3

type rerunOptions struct {
	awaitsInformers bool
	// isShort speeds up the rerun for a finding of [Check.Observe]: only the creation and the step
	// that showed the finding are sent. This misses a bug that depends on the skipped steps.
	isShort bool
}

// rerun runs the check whose request led to f again, on the given input.
func (r *run) rerun(f Finding, in Input, o rerunOptions) *attempt {
	a := r.newAttempt()
	a.awaitsInformers, a.isUnobserved = o.awaitsInformers, f.Check.Observe == nil
	if o.isShort && f.Check.Observe != nil && f.Result != nil && in.Sample != nil {
		a.onlyStep = f.Result.ID
	}
	r.newPass(f.Origin, in, a).run()
	return a
}

// isChangedByController reports whether a controller explains why f was not reproducible: the
// original review and the repeated one differ in a field that the webhook's process wrote. second
// is the result of the repeated request, or nil.
func (r *run) isChangedByController(f Finding, second *Result) bool {
	if f.IsCrash() || second == nil {
		return false
	}
	a, b := f.Result.callOf(f.Webhook), second.callOf(f.Webhook)
	if a == nil || b == nil {
		return false
	}
	managers := r.tested.Environment().Managers()
	return differInFieldsOf(managers, a.Request.Object, b.Request.Object) ||
		differInFieldsOf(managers, a.Request.OldObject, b.Request.OldObject)
}

// differInFieldsOf reports whether two objects differ in a field that belongs to one of some field managers.
func differInFieldsOf(managers sets.Set[string], first, second runtime.RawExtension) bool {
	var a, b Object
	_ = utiljson.Unmarshal(first.Raw, &a)  // a review may lack the object
	_ = utiljson.Unmarshal(second.Raw, &b) // likewise
	differs := func(path edit.Path) bool { return !reflect.DeepEqual(path.Get(a), path.Get(b)) }
	return slices.ContainsFunc(slices.Concat(fieldsOf(managers, a), fieldsOf(managers, b)), differs)
}

// fieldsOf returns the fields of an object that the given field managers own. For a field inside a
// list, it returns the path of the whole list.
func fieldsOf(managers sets.Set[string], object Object) (paths []edit.Path) {
	for _, entry := range (&unstructured.Unstructured{Object: object}).GetManagedFields() {
		var fields fieldpath.Set
		if !managers.Has(entry.Manager) || entry.FieldsV1 == nil ||
			fields.FromJSON(entry.FieldsV1.GetRawReader()) != nil {
			continue
		}
		for field := range fields.Leaves().All() {
			var path edit.Path
			for _, step := range field {
				if step.FieldName == nil {
					break
				}
				path = append(path, *step.FieldName)
			}
			paths = append(paths, path)
		}
	}
	return paths
}
