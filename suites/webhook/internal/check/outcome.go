package check

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Outcome is what a check says about an input: its rule has passed, has failed, does not apply, or
// could not be checked. It is about the webhooks that the requests of the check
// have reached, unless [Outcome.For] names one.
type Outcome struct{ parts []part }

// state is in the order of precedence: an input has passed only if no part of its check says more.
type state int

const (
	notApplicable state = iota
	passed
	notChecked
	failed
)

type part struct {
	state state
	// tested is the name of a webhook or a sample, or wholeRule. It is empty until For or conclude sets it.
	tested  string
	why     reports.Gap
	finding Finding
}

// wholeRule stands for what is tested if the requests of a check have reached no webhook.
const wholeRule = "(the whole rule)"

// Passed means that the results of some requests follow the rule. If none of them has reached a
// webhook, the rule does not apply. A check that needs no request gives no results.
func Passed(evidence ...*Result) Outcome {
	if len(evidence) > 0 && !slices.ContainsFunc(evidence, (*Result).HasReached) {
		return NotApplicable("no webhook gets the request")
	}
	return Outcome{[]part{{state: passed}}}
}

// Failed means that the rule is broken.
func Failed(f Finding) Outcome { return Outcome{[]part{{state: failed, finding: f}}} }

// Failedf means that a request breaks the rule.
func Failedf(r *Result, format string, args ...any) Outcome {
	return Failed(Finding{Result: r, Message: fmt.Sprintf(format, args...)})
}

// NotApplicable means that the rule says nothing about the input.
func NotApplicable(reason string) Outcome {
	return Outcome{[]part{{state: notApplicable, why: reports.Gap{Reason: reason}}}}
}

// NotChecked means that the rule applies, but that the check cannot evaluate it. Rules
// with the same key share a gap. The default is a gap for each rule.
func NotChecked(why reports.Gap) Outcome { return Outcome{[]part{{state: notChecked, why: why}}} }

// NotCheckedf is like NotChecked for a reason that has no other remedy than a baseline.
func NotCheckedf(format string, args ...any) Outcome {
	const fix = "If that is intended, accept the gap in a baseline."
	return NotChecked(reports.Gap{Reason: fmt.Sprintf(format, args...), Fix: fix})
}

// Join combines the outcomes of the parts of a check. Without any, the rule does not apply.
func Join(outcomes ...Outcome) (joined Outcome) {
	for _, o := range outcomes {
		joined.parts = append(joined.parts, o.parts...)
	}
	return joined
}

// Each joins the outcomes for some values.
func Each[T any](values []T, evaluate func(T) Outcome) (joined Outcome) {
	for _, value := range values {
		joined.parts = append(joined.parts, evaluate(value).parts...)
	}
	return joined
}

// For returns the same outcome for only one webhook or sample.
func (o Outcome) For(name string) Outcome {
	o.parts = slices.Clone(o.parts)
	for i := range o.parts {
		o.parts[i].tested = name
	}
	return o
}

// HasFailed reports whether the outcome has a finding.
func (o Outcome) HasFailed() bool {
	return slices.ContainsFunc(o.parts, func(p part) bool { return p.state == failed })
}

// IsNotChecked reports whether a part of the outcome could not be checked.
func (o Outcome) IsNotChecked() bool {
	return slices.ContainsFunc(o.parts, func(p part) bool { return p.state == notChecked })
}

// conclude records the outcome of a pass.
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
			p.report(part.finding)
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

// count adds a part of an outcome to the attempt.
func (p *Pass) count(added part) {
	key := ruleFor{p.check, added.tested}
	if added.state >= p.states[key].state {
		p.states[key] = added
	}
}

// ruleFor is a rule for one webhook or sample.
type ruleFor struct {
	check  *Check
	tested string
}

// Unanswered means that a rule is not checked, if a request was not made or has no valid answer.
func Unanswered(r *Result) Outcome {
	switch {
	case r.HasCrashed():
		return NotChecked(noResponse()).For(r.Broken.Webhook.Title())
	case r.Gap.Reason != "":
		return NotChecked(r.Gap)
	}
	return Join()
}

// CorrectFirst is the remedy of a gap that follows from a finding.
const CorrectFirst = "Correct that first."

func noResponse() reports.Gap {
	return reports.Gap{Key: "answers", Reason: "a request gets no valid answer", Fix: CorrectFirst}
}
