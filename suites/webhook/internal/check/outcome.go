package check

import (
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Outcome is what a check concludes for one input: its rule passed, failed, does not apply, or
// could not be checked. It counts for every webhook that the check's requests reached, unless
// [Outcome.For] names one.
type Outcome struct{ parts []part }

// state is the result of one part of an Outcome. If the parts for a webhook differ, the highest
// value wins, so an input passes only if no part failed or was not checked.
type state int

const (
	notApplicable state = iota
	passed
	beyondLimit // see BeyondLimit
	notChecked
	failed
)

type part struct {
	state state
	// tested is the name of a webhook or a sample, or wholeRule. It is empty until For or conclude sets it.
	tested string
	why    reports.Gap
	// diagnostic and its position are set if the state is failed.
	diagnostic Diagnostic
	position   tree.Position
}

// wholeRule takes the place of a webhook's name in part.tested if the requests of a check reached
// no webhook.
const wholeRule = "(the whole rule)"

// Passed returns the outcome for results that satisfy the rule. If none of their requests reached a
// webhook, the outcome is NotApplicable instead. A check that has no results to show calls Passed
// without arguments.
func Passed(evidence ...*Result) Outcome {
	if len(evidence) > 0 && !slices.ContainsFunc(evidence, (*Result).HasReached) {
		return NotApplicable("no webhook gets the request")
	}
	return Outcome{[]part{{state: passed}}}
}

// Failed means that the rule is broken. The finding points at the webhook that is to blame.
func Failed(d Diagnostic) Outcome { return FailedAt(tree.Position{}, d) }

// FailedAt is like Failed for a finding that points at a field of a manifest, or at a sample.
func FailedAt(position tree.Position, d Diagnostic) Outcome {
	return Outcome{[]part{{state: failed, diagnostic: d, position: position}}}
}

// Failedf means that a request breaks the rule.
func Failedf(r *Result, format string, args ...any) Outcome {
	return Failed(Diagnostic{Result: r, Message: fmt.Sprintf(format, args...)})
}

// NotApplicable means that the rule says nothing about the input. If a request that the rule needs
// went wrong, use [WentWrong].
func NotApplicable(reason string) Outcome {
	return Outcome{[]part{{state: notApplicable, why: reports.Gap{Reason: reason}}}}
}

// NotChecked means that the rule applies, but that the check cannot evaluate it. Rules that give
// the same why.Key are reported as one gap. If the key is empty, each rule gets its own gap.
func NotChecked(why reports.Gap) Outcome {
	if why.IsNote {
		return Outcome{[]part{{state: beyondLimit, why: why}}}
	}
	return Outcome{[]part{{state: notChecked, why: why}}}
}

// NotCheckedf is like NotChecked, for a response of the webhook that no rule expects.
func NotCheckedf(format string, args ...any) Outcome {
	const fix = "Look for the reason in the webhook. If that is deliberate, accept the gap in a baseline."
	return NotChecked(reports.Gap{Reason: fmt.Sprintf(format, args...), Fix: fix})
}

// BeyondLimit means that the rule applies, but that Gatehouse's own probe does not fit the webhook, or
// that the machine is too slow. The user cannot act on that, so it is a note. Never use it after a
// wrong response.
func BeyondLimit(format string, args ...any) Outcome {
	return NotChecked(reports.Gap{Reason: fmt.Sprintf(format, args...), Fix: "Nothing.", IsNote: true})
}

// Join combines the outcomes of the parts of a check. Without any, the rule does not apply.
func Join(outcomes ...Outcome) (joined Outcome) {
	for _, o := range outcomes {
		joined.parts = append(joined.parts, o.parts...)
	}
	return joined
}

// Each calls evaluate for each value and joins the outcomes.
func Each[T any](values []T, evaluate func(T) Outcome) (joined Outcome) {
	for _, value := range values {
		joined.parts = append(joined.parts, evaluate(value).parts...)
	}
	return joined
}

// For returns a copy of the outcome that counts only for the named webhook or sample.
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

// HasMoreThanNotes reports whether the outcome has a finding whose own level is not that of a note.
func (o Outcome) HasMoreThanNotes() bool {
	return slices.ContainsFunc(o.parts, func(p part) bool {
		return p.state == failed && p.diagnostic.Level != reports.LevelNote
	})
}

// IsNotChecked reports whether a part of the outcome could not be checked.
func (o Outcome) IsNotChecked() bool {
	return slices.ContainsFunc(o.parts, func(p part) bool { return p.state == notChecked || p.state == beyondLimit })
}

// Unanswered returns a NotChecked outcome if the request could not be sent or got no valid
// response. Otherwise, it returns an empty outcome.
func Unanswered(r *Result) Outcome {
	switch {
	case r.HasCrashed():
		return NotChecked(noResponse()).For(r.Broken.Webhook.Title())
	case r.Gap.Reason != "":
		return NotChecked(r.Gap)
	}
	return Join()
}

// WentWrong returns the NotChecked outcome for a rule that cannot go on after r. The gap is why,
// unless the request is [Unanswered].
func WentWrong(r *Result, why reports.Gap) Outcome {
	if outcome := Unanswered(r); outcome.IsNotChecked() {
		return outcome
	}
	return NotChecked(why)
}

// CorrectFirst is the fix for a gap that is only the consequence of a finding, such as a crash.
const CorrectFirst = "Fix this problem first, then run the check again."

// The ids of the rules from whose findings gaps follow.
const (
	AnswersRule = "contract.answers"
	StartsRule  = "contract.process.starts"
	TracesRule  = "webhook.traces"
)

// AfterFinding returns a gap that has nothing to add to the findings of a rule, which cause it.
func AfterFinding(rule, key, reason string) reports.Gap {
	return reports.Gap{Key: key, Reason: reason, Fix: CorrectFirst, FromFinding: true, Follows: rule}
}

func noResponse() reports.Gap {
	return AfterFinding(AnswersRule, "answers", "a request for this rule got no valid response")
}
