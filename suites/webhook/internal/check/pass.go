package check

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Pass is one run of a check.
type Pass struct {
	UnderTest
	// Samples are all samples of the run.
	Samples []*Sample
	// Input has no sample if the scope of the check is Once.
	Input

	ctx           context.Context
	check, origin *Check
	used          []*Result // the results on which the outcome of the check depends
	*attempt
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
	// isUnobserved means that the attempt repeats a finding that no observer has made.
	isUnobserved bool
}

// IsObserved reports whether requests that only other checks judge are worth sending.
func (a *attempt) IsObserved() bool { return !a.isUnobserved }

// omits reports whether a step should be skipped: it already crashes the webhook for the unedited
// sample, it would probably time out, or onlyStep excludes it.
func (a *attempt) omits(step Step) bool {
	return a.brokenForSample.Has(step.ID) || a.hanging.HasAny(step.Verb, Create) ||
		(a.onlyStep != "" && step.ID != a.onlyStep && step.ID != creationID)
}

// run runs the check of the pass.
func (p *Pass) run() {
	if p.check.Observe != nil {
		p.check.Requests(p)
		return
	}
	outcome := p.check.Run(p)
	p.conclude(Join(Each(p.used, Unanswered), Each(p.used, p.unexpected), outcome))
}

// unexpected returns a NotChecked outcome if the API server itself has failed to update or delete a
// stored sample. No webhook gets such a request, but that does not show that the rule does not apply.
func (p *Pass) unexpected(r *Result) Outcome {
	hasFailed := r.Code >= http.StatusInternalServerError || r.Code == http.StatusTooManyRequests
	if !hasFailed || r.Old == nil || r.Verb == Post || r.HasReached() || p.IsEdited() {
		return Join()
	}
	return NotChecked(reports.Gap{
		Reason: "the API server fails before a webhook gets the request: " + r.ReasonWithoutName(),
		Fix:    "Correct what the message names, or use another sample.",
	})
}

// Context returns the context of the run.
func (p *Pass) Context() context.Context { return p.ctx }

// Diff returns the changes between two states of an object, compared according to its schema.
func (p *Pass) Diff(from, to Object) []edit.Change {
	if from == nil || to == nil {
		return edit.Diff(nil, from, to)
	}
	return edit.Diff(p.SchemaOf(from), from, to)
}

// report fills in the defaults of a diagnostic, and adds its finding to those for the current input.
func (p *Pass) report(at tree.Position, d Diagnostic) {
	d.NeedsWholeRun = d.NeedsWholeRun || p.origin.isReplay
	if d.Message != "" && d.Reason != "" {
		d.Message += ": "
	}
	d.Message = strings.TrimSuffix(d.Message+d.Reason, ": ") // the message of a webhook can be empty
	if r := d.Result; r != nil {
		d.KeyPart, d.CausePart = cmp.Or(d.KeyPart, r.ID), cmp.Or(d.CausePart, r.ID)
		if c := r.Deciding(); d.Webhook == nil && c != nil {
			d.Webhook = c.Webhook
		}
		if c := r.FailedCall(); c != nil && d.Operation == nil && (c.Webhook == d.Webhook || c.Webhook.IsConversion) {
			d.StackTraces = c.StackTraces
		}
	}
	f := newFinding(p.UnderTest, at, d)
	f.Check, f.Origin, f.Input = p.check, p.origin, p.Input
	f.KeyPart, f.symptom = cmp.Or(f.KeyPart, f.Path), symptomOf(f)
	if f.Check.IsKeyedByInput && f.Input.IsEdited() {
		f.Field = cmp.Or(f.Field, f.Input.Edits[0].Path.Field().String())
	}
	f.Key = f.KeyFor(f.Input.Edits)
	p.findings = append(p.findings, f)
}

// conclude records the outcome of a check for one input: it reports the findings, and counts the
// state for each webhook concerned.
func (p *Pass) conclude(o Outcome) {
	reached := sets.New[string]()
	for _, r := range p.used {
		reached.Insert(r.reached()...)
	}
	if len(reached) == 0 {
		reached.Insert(wholeRule)
	}
	for _, part := range o.parts {
		if part.state == failed {
			p.report(part.position, part.diagnostic)
		}
		if part.tested != "" {
			p.count(part)
			continue
		}
		for part.tested = range reached {
			p.count(part)
		}
	}
}

// count records the state of the rule for one webhook or sample, unless a state with higher
// precedence is already recorded for this input.
func (p *Pass) count(added part) {
	key := ruleFor{p.check, added.tested}
	if added.state >= p.states[key].state {
		p.states[key] = added
	}
}

// ruleFor is a map key that pairs a check with the name of a webhook or a sample.
type ruleFor struct {
	check  *Check
	tested string
}
