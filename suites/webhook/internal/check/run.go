package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// Options say what a run does.
type Options struct {
	Checks  []*Check
	Samples []*Sample
	// Inputs is the approximate number of variations per sample. If there are several generated
	// samples, they get half as many.
	Inputs int
	// ExtraInputs are additional variations of the samples. They run before the generated
	// variations.
	ExtraInputs []Input
	// IsKnown, if not nil, reports whether a finding is in the baseline, or this run will write it
	// there. To be faster, Run does not shrink the input of such a finding.
	IsKnown func(Finding) bool
	// OnConfirmed, if not nil, is called with each finding as soon as it is confirmed. Run may
	// later replace the finding with another that has the same Cause.
	OnConfirmed func(Finding)
	// OmitsStatistics skips the requests that only the statistics need.
	OmitsStatistics bool
	// Progress, if not nil, gets the status of the run.
	Progress func(string)
	// Redactor removes the values of Secrets from findings.
	Redactor secrets.Redactor
}

// attempt is the state that the checks share while they run on one input: their findings and the
// cached results of their requests.
type attempt struct {
	findings []Finding
	// blamedEdits are the edits of a batch that turned out to trigger findings; see run.narrow.
	blamedEdits edit.Edits
	states      map[ruleFor]part
	// results caches the results of this attempt by their JSON-encoded steps. ofSample is the same
	// cache for the unedited sample.
	results, ofSample map[string]*Result
	// latest maps a step id to the last result that sendObserved got for it.
	latest map[string]*Result
	// broken holds the ids of the steps that crashed the webhook. brokenForSample holds the ids of
	// the steps that already crashed it for the unedited sample.
	broken, brokenForSample sets.Set[string]
	// hanging holds the verbs of the steps for which the webhook timed out.
	hanging   sets.Set[Verb]
	observers []*Check
	// onlyStep, if not "", is the id of the only step to send besides the plain creation. Other
	// steps are skipped.
	onlyStep        string
	awaitsInformers bool
}

// omits reports whether a step should be skipped: it already crashes the webhook for the unedited
// sample, it would probably time out, or onlyStep excludes it.
func (a *attempt) omits(step Step) bool {
	return a.brokenForSample.Has(step.ID) || a.hanging.HasAny(step.Verb, Create) ||
		(a.onlyStep != "" && step.ID != a.onlyStep && step.ID != creationID)
}

// run is the state of a call of Run.
type run struct {
	Options
	ctx       context.Context
	tested    UnderTest
	summaries map[*Check]*Summary
	seen      map[findingID][]Finding // the confirmed findings
	// ofSamples caches the results of repeating a check on an unedited sample; see
	// withoutNeedlessEdits.
	ofSamples map[findingID]tries
	// kinds caches the results of unusableKind.
	kinds      map[*Resource]*UnusableKind
	callLog    callLog
	statistics []string
}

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

// Run runs checks. It returns their summaries in the same order, followed by one for CallsRule, and statistics on
// what was tried. If the environment fails or ctx is done, it also returns an error, and only the findings are valid.
func Run(ctx context.Context, tested UnderTest, o Options) ([]Summary, []string, error) {
	r := &run{Options: o, ctx: ctx, tested: tested, summaries: map[*Check]*Summary{}, seen: map[findingID][]Finding{}}
	r.ofSamples, r.kinds = map[findingID]tries{}, map[*Resource]*UnusableKind{}
	for _, c := range o.Checks {
		r.summaries[c] = &Summary{Check: c}
	}
	runOnce := func(areForManifests bool) {
		for _, c := range o.Checks {
			if c.Scope == Once && (c.Needs == NeedManifests) == areForManifests && r.err() == nil {
				r.progress("checking " + c.ID)
				r.evaluate(c, Input{}, r.newAttempt())
			}
		}
	}
	runOnce(true)
	r.runInputs()
	r.runReferences()
	r.readLateStackTraces() // before a check restarts the process
	runOnce(false)
	r.readLateStackTraces()
	r.dropReportedSkips()
	for _, c := range o.Checks {
		summary := r.summaries[c]
		summary.Findings = withoutNested(withoutDuplicates(summary.Findings))
		r.shrinkFirst(summary.Findings)
	}
	calls := r.reportUnexplained()
	var summaries []Summary
	for _, c := range o.Checks {
		summary := r.summaries[c]
		summary.Findings = withoutDuplicates(summary.Findings) // reportUnexplained may have added some
		summary.Unconfirmed = slices.DeleteFunc(summary.Unconfirmed, func(f Finding) bool {
			return r.isSeen(f) || r.isKnownRace(f)
		})
		if implying := r.summaries[c.ImpliedBy]; implying != nil {
			summary.Findings = withCausesOf(implying.Findings, summary.Findings)
		}
		skipReason := tested.SkipReason(c.Needs)
		if skipReason.Reason != "" && (c.Scope != Once || !summary.IsChecked()) {
			summary.SkipReason = skipReason
		}
		summaries = append(summaries, *summary)
	}
	return append(summaries, calls), r.statistics, r.err()
}

func (r *run) err() error { return cmp.Or(context.Cause(r.ctx), r.tested.Err()) }

// NeedsInputs reports whether some check runs for samples.
func (o Options) NeedsInputs() bool {
	return slices.ContainsFunc(o.Checks, func(c *Check) bool { return c.Scope != Once })
}

func (r *run) progress(text string) {
	if r.Progress != nil {
		r.Progress(text)
	}
}

func (r *run) newAttempt() *attempt {
	return &attempt{
		states: map[ruleFor]part{}, results: map[string]*Result{}, latest: map[string]*Result{},
		broken: sets.New[string](), hanging: sets.New[Verb](),
		observers: slices.DeleteFunc(slices.Clone(r.Checks), func(c *Check) bool { return c.Observe == nil }),
	}
}

func (r *run) newPass(c *Check, in Input, a *attempt) *Pass {
	return &Pass{
		UnderTest: r.tested, Samples: r.Samples, Input: in, ctx: r.ctx, redactor: r.Redactor, check: c, origin: c,
		attempt: a,
	}
}

// runnable returns the checks that have one of the scopes and whose prerequisites are met.
func (r *run) runnable(scopes ...Scope) []*Check {
	return slices.DeleteFunc(slices.Clone(r.Checks), func(c *Check) bool {
		return !slices.Contains(scopes, c.Scope) || r.tested.SkipReason(c.Needs).Reason != ""
	})
}

// runInputs runs the checks on each sample, and then on the variations of each sample.
func (r *run) runInputs() {
	checks := r.runnable(Samples, Inputs)
	ofSample := map[*Sample]*attempt{}
	for i, s := range r.Samples {
		r.progress(fmt.Sprintf("%d of %d samples", i, len(r.Samples)))
		ofSample[s] = r.newAttempt()
		for _, c := range checks {
			if r.err() == nil {
				r.evaluate(c, Input{Sample: s}, ofSample[s])
			}
		}
	}
	if !slices.ContainsFunc(checks, func(c *Check) bool { return c.Scope == Inputs }) {
		return
	}
	generated := len(slices.DeleteFunc(slices.Clone(r.Samples), func(s *Sample) bool { return !s.IsGenerated() }))
	inputs := slices.Clone(r.ExtraInputs)
	for i, s := range r.Samples {
		r.progress(fmt.Sprintf("planning variations: %d of %d samples", i, len(r.Samples)))
		limit := r.Inputs
		if s.IsGenerated() && generated > 1 {
			limit = (limit + 1) / 2
		}
		inputs = append(inputs, r.newPass(nil, Input{Sample: s}, ofSample[s]).Variations(limit)...)
		r.readRecordedCalls()
	}
	tried := coverage{fields: map[*Resource]sets.Set[string]{}}
	for i, in := range inputs {
		if r.err() != nil {
			return
		}
		r.progress(fmt.Sprintf("%d of %d inputs", i, len(inputs)))
		if last := r.runVariation(checks, in, ofSample[in.Sample]); !r.OmitsStatistics {
			tried.add(last)
		}
	}
	r.statistics = tried.statistics(r.tested)
}

// maxFindingsInBatch limits how often a batch is run again after the edits that triggered findings
// were removed from it.
const maxFindingsInBatch = 5

// runVariation runs the checks on an edited input, and returns a Pass with the results of the last
// round. In a batch, a field that crashes the webhook hides the bugs that the other fields would
// show. So after a finding, the batch runs again without the edits that triggered it.
func (r *run) runVariation(checks []*Check, in Input, ofSample *attempt) *Pass {
	for bugs := 0; ; bugs++ {
		a, rest := r.newAttempt(), slices.Clone(in.Edits)
		a.ofSample, a.brokenForSample, a.hanging = ofSample.results, ofSample.broken, ofSample.hanging.Clone()
		for _, c := range checks {
			if c.Scope != Samples && len(a.broken) == 0 { // a crash is reported once
				r.evaluate(c, in, a)
			}
		}
		for _, blamed := range a.blamedEdits {
			rest = slices.DeleteFunc(rest, func(e edit.Edit) bool { return e.Path.HasPrefix(blamed.Path) })
		}
		if len(a.blamedEdits) == 0 || len(rest) == 0 || bugs == maxFindingsInBatch {
			return r.newPass(nil, in, a)
		}
		in.Edits = rest
	}
}

// evaluate runs a check, counts its outcome, and keeps the new findings that it can confirm.
func (r *run) evaluate(c *Check, in Input, a *attempt) {
	if gap := r.tested.SkipReason(c.Needs); gap.Reason != "" && c.Scope == Once {
		r.summaries[c].SkipReason = gap
		return
	}
	a.findings = nil
	clear(a.states)
	p := r.newPass(c, in, a)
	p.run()
	for rule, part := range a.states {
		if kind := r.unusableKind(p, part); kind != nil {
			r.summaries[rule.check].addUnusable(part.tested, kind)
			continue
		}
		r.summaries[rule.check].add(part)
		r.summaries[rule.check].addSkipped(p, part)
	}
	r.keepFindings(in, a)
	r.readRecordedCalls()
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

// isShownBy reports whether one of the others shows the bug of f, at its level or a worse one.
func (f Finding) isShownBy(others []Finding) bool {
	return slices.ContainsFunc(others, func(other Finding) bool { return other.showsBugOf(f) && !f.outweighs(other) })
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
	a.awaitsInformers = o.awaitsInformers
	if o.isShort && f.Check.Observe != nil && f.Result != nil && in.Sample != nil {
		a.onlyStep = f.Result.ID
	}
	r.newPass(f.Origin, in, a).run()
	return a
}

// coverage counts what the variations have tried.
type coverage struct {
	valid, crashed int
	// onlyCreated counts the valid variations that were not updated or deleted; see
	// [Pass.RepeatsDenial].
	onlyCreated int
	fields      map[*Resource]sets.Set[string]
}

func (c *coverage) add(p *Pass) {
	switch created := p.Created(); {
	case created.Code == 0 || len(p.broken) > 0:
		c.crashed++
	case !created.Rejected() && !created.IsWaived():
		c.valid++
		if p.RepeatsDenial() {
			c.onlyCreated++
		}
		r := p.ResourceOf(created.Body)
		c.fields[r] = c.fields[r].Union(sets.New(generate.Fields(p.SchemaOf(created.Body), created.Body)...))
	}
}

func (c *coverage) statistics(tested UnderTest) []string {
	tried, all := 0, 0
	for r, fields := range c.fields {
		tried += len(fields)
		all += len(generate.Fields(tested.SchemaOf(r.Empty()), nil))
	}
	statistics := []string{
		fmt.Sprintf("%s, with %d of the %d fields in the schemas", reports.Count(c.valid, "valid variation"), tried, all),
	}
	if c.onlyCreated > 0 {
		statistics = append(statistics, "Gatehouse sent no updates or deletions for "+
			reports.Count(c.onlyCreated, "variation")+
			" with the same denial as the generated object")
	}
	if c.crashed > 0 {
		statistics = append(statistics, reports.Count(c.crashed, "variation")+" without a valid response")
	}
	return statistics
}
