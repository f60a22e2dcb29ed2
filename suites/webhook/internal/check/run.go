package check

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Options say what a run does.
type Options struct {
	Checks  []*Check
	Samples []*Sample
	// Unlisted are further samples. Only the check with TakesUnlisted gets them, and no observer.
	Unlisted []*Sample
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

// Run runs checks. It returns their summaries in the same order, followed by one for CallsRule, and statistics on
// what was tried. If the environment fails or ctx is done, it also returns an error, and only the findings are valid.
func Run(ctx context.Context, tested UnderTest, o Options) ([]Summary, []string, error) {
	o.Samples = BySetup(o.Samples, (*Sample).Creation)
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

// newVariation returns an attempt that builds on the one for the unedited sample.
func (r *run) newVariation(ofSample *attempt) *attempt {
	a := r.newAttempt()
	a.ofSample, a.brokenForSample, a.hanging = ofSample.results, ofSample.broken, ofSample.hanging.Clone()
	return a
}

func (r *run) newPass(c *Check, in Input, a *attempt) *Pass {
	return &Pass{UnderTest: r.tested, Samples: r.Samples, Input: in, ctx: r.ctx, check: c, origin: c, attempt: a}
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
		r.progress(fmt.Sprintf("%d of %d objects", i, len(r.Samples)))
		ofSample[s] = r.newAttempt()
		for _, c := range checks {
			if r.err() == nil {
				r.evaluate(c, Input{Sample: s}, ofSample[s])
			}
		}
	}
	r.runUnlisted(checks)
	takesVariations := slices.ContainsFunc(checks, func(c *Check) bool { return c.Scope == Inputs })
	if !takesVariations || r.Inputs+len(r.ExtraInputs) == 0 {
		return
	}
	generated := len(slices.DeleteFunc(slices.Clone(r.Samples), func(s *Sample) bool { return !s.IsGenerated() }))
	inputs := slices.Clone(r.ExtraInputs)
	for i, s := range r.Samples {
		r.progress(fmt.Sprintf("planning variations: %d of %d objects", i, len(r.Samples)))
		limit := r.Inputs
		if s.IsGenerated() && generated > 1 {
			limit = (limit + 1) / 2
		}
		inputs = append(inputs, r.newPass(nil, Input{Sample: s}, ofSample[s]).Variations(limit)...)
		r.readRecordedCalls()
	}
	tried, known := coverage{fields: map[*Resource]sets.Set[string]{}}, effects{}
	for i, in := range inputs {
		if r.err() != nil {
			return
		}
		r.progress(fmt.Sprintf("%d of %d variations", i, len(inputs)))
		last := r.newPass(checks[0], in, r.newVariation(ofSample[in.Sample]))
		if i >= len(r.ExtraInputs) && r.repeatsEffect(last, known) {
			tried.repeated++
		} else {
			last = r.runVariation(checks, in, ofSample[in.Sample])
			known.add(in, last)
		}
		if !r.OmitsStatistics {
			tried.add(last)
		}
	}
	r.statistics = tried.statistics(r.tested)
}

func (r *run) runUnlisted(checks []*Check) {
	i := slices.IndexFunc(checks, func(c *Check) bool { return c.TakesUnlisted })
	for _, s := range r.Unlisted {
		if i >= 0 && r.err() == nil {
			a := r.newAttempt()
			a.observers = nil
			r.evaluate(checks[i], Input{Sample: s}, a)
		}
	}
}

// maxFindingsInBatch limits how often a batch is run again after the edits that triggered findings
// were removed from it.
const maxFindingsInBatch = 5

// runVariation runs the checks on an edited input, and returns a Pass with the results of the last
// round. In a batch, a field that crashes the webhook hides the bugs that the other fields would
// show. So after a finding, the batch runs again without the edits that triggered it.
func (r *run) runVariation(checks []*Check, in Input, ofSample *attempt) *Pass {
	for bugs := 0; ; bugs++ {
		a, rest := r.newVariation(ofSample), slices.Clone(in.Edits)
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
	start := time.Now()
	defer func() { r.summaries[c].Duration += time.Since(start) }()
	p := r.runOnce(c, in, a)
	if r.needsCurrentCaches(a) && p.replaceStaleDenials() {
		p = r.runOnce(c, in, a)
	}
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

func (r *run) runOnce(c *Check, in Input, a *attempt) *Pass {
	a.findings = nil
	clear(a.states)
	p := r.newPass(c, in, a)
	p.run()
	return p
}

// needsCurrentCaches reports whether an attempt has led to a new finding, or has left a rule unchecked.
func (r *run) needsCurrentCaches(a *attempt) bool {
	isNew := func(f Finding) bool { return !r.isSeen(f) }
	isUnchecked := func(outcome part) bool { return outcome.state == notChecked }
	return slices.ContainsFunc(a.findings, isNew) ||
		slices.ContainsFunc(slices.Collect(maps.Values(a.states)), isUnchecked)
}
