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
	// Inputs is about the number of variations of a sample. If there are several generated
	// samples, each of them gets half as many.
	Inputs int
	// ExtraInputs are variations of the samples that run in addition, and first.
	ExtraInputs []Input
	// IsKnown, if not nil, reports whether nobody will read a finding, so that it need not be shrunk.
	IsKnown func(Finding) bool
	// OnConfirmed, if not nil, gets each finding as soon as it is confirmed. Run may still replace
	// it by another one with the same Mistake.
	OnConfirmed func(Finding)
	// OmitsStatistics saves the requests that only the statistics need.
	OmitsStatistics bool
	// Progress, if not nil, gets the status of the run.
	Progress func(string)
	// Redactor knows the values of Secrets.
	Redactor secrets.Redactor
}

// attempt holds what the checks find for one input.
type attempt struct {
	findings []Finding
	// causes are the edits of a batch to which findings were narrowed.
	causes edit.Edits
	states map[ruleFor]part
	// results are those of this attempt by their steps, and ofSample those of the unedited sample.
	results, ofSample map[string]*Result
	// latest has the last observed result for each id of a step.
	latest map[string]*Result
	// broken has the ids of the steps that crashed the webhook, and brokenForSample those that did
	// so for the unedited sample.
	broken, brokenForSample sets.Set[string]
	// hanging has the verbs of the steps that got no answer in time.
	hanging   sets.Set[Verb]
	observers []*Check
	// onlyStep, if not "", is the id of the only step to make besides creations.
	onlyStep        string
	awaitsInformers bool
}

// omits reports whether a step is of no use.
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
	seen      map[string][]Finding // the confirmed findings, by their ids and keys
	// ofSamples has what the unchanged samples have shown in repeated tries, by the id and the key without edits.
	ofSamples  map[string]tries
	callLog    callLog
	statistics []string
}

// Run runs checks. It returns their summaries in the same order, followed by one for CallsRule, and statistics on
// what was tried. If the environment fails or ctx is done, it also returns an error, and only the findings are valid.
func Run(ctx context.Context, tested UnderTest, o Options) ([]Summary, []string, error) {
	r := &run{Options: o, ctx: ctx, tested: tested, summaries: map[*Check]*Summary{}, seen: map[string][]Finding{}}
	r.ofSamples = map[string]tries{}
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
	for _, c := range o.Checks {
		summary := r.summaries[c]
		summary.Findings = withoutNested(summary.Findings)
		r.shrinkFirst(summary.Findings)
	}
	calls := r.reportUnexplained()
	var summaries []Summary
	for _, c := range o.Checks {
		summary := r.summaries[c]
		summary.Unconfirmed = slices.DeleteFunc(summary.Unconfirmed, func(f Finding) bool {
			return r.isSeen(f) || r.isKnownRace(f)
		})
		if skipReason := tested.SkipReason(c.Needs); skipReason.Reason != "" && (c.Scope != Once || !summary.IsChecked()) {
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

// runnable returns the checks with some scopes that have what they need.
func (r *run) runnable(scopes ...Scope) []*Check {
	return slices.DeleteFunc(slices.Clone(r.Checks), func(c *Check) bool {
		return !slices.Contains(scopes, c.Scope) || r.tested.SkipReason(c.Needs).Reason != ""
	})
}

// runInputs gives each sample to the checks, and then each of their variations.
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
	added := sets.New[string]()
	for _, s := range r.Samples {
		limit := r.Inputs
		if s.Source != Admitted && generated > 1 {
			limit = (limit + 1) / 2
		}
		inputs = append(inputs, r.newPass(nil, Input{Sample: s}, ofSample[s]).variations(limit, added)...)
		r.readRecord()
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

// maxFindingsInBatch is how often a batch runs again without the edits of its findings.
const maxFindingsInBatch = 5

// runVariation gives an edited input to the checks, and returns the last pass. A crash hides what the other fields of
// a batch would show, so these run again.
func (r *run) runVariation(checks []*Check, in Input, ofSample *attempt) *Pass {
	for bugs := 0; ; bugs++ {
		a, rest := r.newAttempt(), slices.Clone(in.Edits)
		a.ofSample, a.brokenForSample, a.hanging = ofSample.results, ofSample.broken, ofSample.hanging.Clone()
		for _, c := range checks {
			if c.Scope != Samples && len(a.broken) == 0 { // a crash is reported once
				r.evaluate(c, in, a)
			}
		}
		for _, cause := range a.causes {
			rest = slices.DeleteFunc(rest, func(e edit.Edit) bool { return e.Path.HasPrefix(cause.Path) })
		}
		if len(a.causes) == 0 || len(rest) == 0 || bugs == maxFindingsInBatch {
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
	r.newPass(c, in, a).run()
	for rule, part := range a.states {
		r.summaries[rule.check].add(part)
	}
	r.keepFindings(in, a)
	r.readRecord()
}

// keepFindings narrows the findings of an attempt to their edits, and confirms them.
func (r *run) keepFindings(in Input, a *attempt) {
	for i, f := range a.findings {
		if in.IsBatch && f.Check.IsKeyedByInput && !r.isSeen(f) {
			a.findings[i] = r.narrow(f)
			a.causes = append(a.causes, a.findings[i].Input.Edits...)
		}
		a.findings[i] = r.withoutNeedlessEdits(a.findings[i])
		if a.findings[i].KeyPart == raceKeyPart {
			r.newPass(nil, in, a).replaceCrash(f.Result)
		}
	}
	r.confirm(a.findings)
}

// isSeen reports whether a finding is confirmed. An edit is not the cause if the sample has the fault too.
func (r *run) isSeen(f Finding) bool {
	repeatsSample := f.Input.Sample == nil && f.KeyPart == creationID // in a check that runs once
	hasPlace := func(other Finding) bool { return other.hasPlaceOf(f) }
	if slices.ContainsFunc(r.seen[f.Check.ID+" "+f.Key], hasPlace) || (repeatsSample && r.isKnownRace(f)) {
		return true
	}
	unedited := f.Check.ID + " " + f.KeyFor(nil)
	t, isTried := r.ofSamples[unedited]
	return slices.ContainsFunc(r.seen[unedited], hasPlace) &&
		(!isTried || t.recurrence == Always || slices.ContainsFunc(t.found, f.isSameFailure))
}

// confirm runs the checks of new findings again.
func (r *run) confirm(findings []Finding) {
	var repeated []Finding // the findings of further runs of the check
	var last *attempt      // of these runs
	for _, f := range findings {
		if r.isSeen(f) {
			continue
		}
		isSame := func(other Finding) bool { return other.Check == f.Check && other.Key == f.Key }
		if f.IsCertain {
			repeated = append(repeated, f)
		}
		effort, seen := Effort{Never: maxConfirmations, Always: 1}, Repetitions{}
		if slices.ContainsFunc(repeated, isSame) { // the runs for an earlier finding count too
			seen = Repetitions{Runs: 1, Found: 1}
		}
		how := rerunOptions{awaitsInformers: true, isShort: true}
		recurrence := seen.Repeat(effort, func() bool {
			if r.err() != nil {
				return false
			}
			last, how.isShort = r.rerun(f, f.Input, how), false
			repeated = append(repeated, last.findings...)
			return slices.ContainsFunc(last.findings, isSame)
		})
		if r.err() != nil {
			return
		}
		switch {
		case recurrence != Never:
		case f.IsCrash() && r.tested.SkipReason(NeedWebhook).Reason != "": // it has not recovered
			repeated, recurrence = append(repeated, f), Always
		case f.Result != nil:
			seen = Repetitions{Runs: effort.Never, HasOtherCause: r.isChangedByController(f, last.latest[f.Result.ID])}
			recurrence = seen.Recurrence(effort)
		}
		switch summary := r.summaries[f.Check]; recurrence {
		case Always, Flaky:
			r.addConfirmed(slices.DeleteFunc(slices.Clone(repeated), func(other Finding) bool { return !isSame(other) }))
		case Unrelated:
			summary.Races = append(summary.Races, f)
		default:
			summary.Unconfirmed = append(summary.Unconfirmed, f)
		}
	}
}

// addConfirmed adds the first of some findings with one key, and those at other places.
func (r *run) addConfirmed(findings []Finding) {
	for _, f := range findings {
		key := f.Check.ID + " " + f.Key
		if slices.ContainsFunc(r.seen[key], func(other Finding) bool { return other.Covers(f) }) {
			continue
		}
		r.seen[key] = append(r.seen[key], f)
		r.summaries[f.Check].Findings = append(r.summaries[f.Check].Findings, f)
		if r.OnConfirmed != nil {
			f.Key = numberedKey(f.Key, len(r.seen[key]))
			r.OnConfirmed(f)
		}
	}
}

// maxConfirmations is how often a check runs again for a finding. Races do not show each time.
const maxConfirmations = 3

type rerunOptions struct {
	awaitsInformers bool
	// isShort omits the other steps if a finding is about one request, although that may depend on them.
	isShort bool
}

// rerun runs the check that has led to a finding again, with an input.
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
	// onlyCreated counts the valid ones for which Pass.RepeatsDenial is true.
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
		statistics = append(statistics, "no updates or deletions for "+reports.Count(c.onlyCreated, "variation")+
			" with the same denial as the generated object")
	}
	if c.crashed > 0 {
		statistics = append(statistics, reports.Count(c.crashed, "variation")+" without a valid answer")
	}
	return statistics
}
