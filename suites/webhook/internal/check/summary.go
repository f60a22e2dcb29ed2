package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// Summary holds the outcomes of a check for all inputs.
type Summary struct {
	Check *Check
	// Findings holds the confirmed findings, and Unconfirmed those that were not reproducible.
	// Races holds the findings that were not reproducible because a controller in the webhook's
	// process changed the object.
	Findings, Unconfirmed, Races []Finding
	// UnconfirmedFix, if not "", says why the repetitions differed from the first request, and how
	// to prevent that.
	UnconfirmedFix string
	// SkipReason says why the check was skipped or could not finish. Its Reason is empty if the
	// check ran completely.
	SkipReason reports.Gap
	// Duration is the time for which the check ran.
	Duration time.Duration

	tallies map[string]tally // by the names of the webhooks or samples
	whole   tally            // for outcomes that name no webhook or sample
	skipped []skip
	// unusable has the same keys as tallies, and wholeRule. Its inputs are not in the tallies.
	unusable map[string][]*UnusableKind
}

// tally counts the inputs for which a rule was and was not checked.
type tally struct {
	checked, notChecked int
	// why is the reason for the first input that was not checked. A gap replaces a note.
	why reports.Gap
}

// isGap reports whether no input was checked, and the user must know that.
func (t tally) isGap() bool { return t.checked == 0 && t.notChecked > 0 && !t.why.IsNote }

func (t tally) with(p part) tally {
	if p.state != notChecked && p.state != beyondLimit {
		t.checked++
		return t
	}
	if t.notChecked == 0 || (t.why.IsNote && !p.why.IsNote) {
		t.why = p.why
	}
	t.notChecked++
	return t
}

// note returns a note that says how many inputs were not checked, and why. suffix, such as " for
// NAME", follows the count in the message.
func (t tally) note(item reports.Item, key, suffix string) reports.Finding {
	count := fmt.Sprintf("%d of %d objects were not checked", t.notChecked, t.notChecked+t.checked)
	if t.notChecked > 1 { // the others may have other reasons
		suffix += "; the first one"
	}
	return reports.Finding{Key: key, Item: item, Message: count + suffix + ": " + t.why.Reason, Fix: t.why.Fix}
}

func (s *Summary) add(p part) {
	switch {
	case p.state == notApplicable:
	case p.tested == wholeRule:
		s.whole = s.whole.with(p)
	case s.tallies == nil:
		s.tallies = map[string]tally{p.tested: tally{}.with(p)}
	default:
		s.tallies[p.tested] = s.tallies[p.tested].with(p)
	}
}

// IsChecked reports whether the rule has passed or failed for some input.
func (s Summary) IsChecked() bool {
	return s.whole.checked > 0 || len(s.testedWith(func(t tally) bool { return t.checked > 0 })) > 0
}

// IsComplete reports whether the rule has no gap, and has checked some input for each webhook to which
// it applies.
func (s Summary) IsComplete() bool {
	isLeftOut := func(t tally) bool { return t.checked == 0 && t.notChecked > 0 }
	return s.SkipReason.Reason == "" && len(s.gaps()) == 0 && len(s.testedWith(isLeftOut)) == 0 && !isLeftOut(s.whole)
}

// testedWith returns the sorted names of the webhooks and samples whose tallies match.
func (s Summary) testedWith(matches func(tally) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.tallies)), func(name string) bool {
		return !matches(s.tallies[name])
	})
}

const maxNamesInGap = 2

// Gap returns the first reason why the rule counts as not checked, or the zero value.
func (s Summary) Gap() reports.Gap {
	if gaps := s.gaps(); len(gaps) > 0 {
		return gaps[0]
	}
	return reports.Gap{}
}

func (s Summary) gaps() (gaps []reports.Gap) {
	if own := s.ownGap(); own.Reason != "" {
		gaps = append(gaps, own)
	}
	gaps = append(gaps, s.unconfirmedGaps()...)
	for _, kind := range s.blockingKinds() {
		if kind.Gap.Key != s.SkipReason.Key {
			gaps = append(gaps, kind.Gap)
		}
	}
	return gaps
}

// ownGap returns a gap if the check was skipped, no input could be checked for some webhook, or an
// object of the user was not checked. Otherwise, it returns the zero value.
func (s Summary) ownGap() reports.Gap {
	if s.SkipReason.Reason != "" && !s.SkipReason.IsNote {
		return s.SkipReason
	}
	names := s.testedWith(tally.isGap)
	if len(names) > 0 {
		gap := s.tallies[names[0]].why
		gap.Key = strings.Join(append([]string{cmp.Or(gap.Key, RuleItem(s.Check.ID).String())}, names...), " ")
		names = slices.DeleteFunc(names, func(name string) bool { return s.tallies[name].why.Reason != gap.Reason })
		gap.Reason = reports.Some(names, maxNamesInGap) + ": " + gap.Reason
		return gap
	}
	if s.whole.isGap() && !s.IsChecked() {
		gap := s.whole.why
		gap.Key = cmp.Or(gap.Key, RuleItem(s.Check.ID).String())
		return gap
	}
	if len(s.skipped) > 0 {
		return s.skippedGap()
	}
	return reports.Gap{}
}

// List puts the rule on a checklist, unless it does not apply. If only some inputs could not be
// checked, it adds a note to the result.
func (s Summary) List(list *reports.Checklist, result *reports.Result) {
	item := RuleItem(s.Check.ID)
	if gaps := s.gaps(); len(gaps) > 0 {
		list.Skip(item, gaps...)
		if count := len(s.unconfirmedGaps()); count > 0 { // the run has evaluated something
			list.Check(reports.Item{Kind: item.Kind, Name: item.Name, Requests: count})
		}
	} else if s.IsChecked() {
		list.Check(item)
	} else if s.SkipReason.IsNote {
		list.Add(item, s.SkipReason)
	}
	if s.ownGap().Reason != "" {
		return
	}
	for _, name := range s.testedWith(func(t tally) bool { return t.notChecked > 0 }) {
		result.Add(InputsRule(), s.tallies[name].note(item, s.Check.ID+" "+name, " for "+name))
	}
	if s.whole.notChecked > 0 {
		result.Add(InputsRule(), s.whole.note(item, s.Check.ID, ""))
	}
}

// Tests returns the JUnit tests for the rule: one for each webhook to which it applies, or a single
// one for the process. The responses affect only the states of the tests, so each run lists the
// same tests.
func (s Summary) Tests(manifests *installation.Installation) (tests []reports.Test) {
	webhooks := slices.DeleteFunc(slices.Clone(manifests.AllWebhooks()), func(h *installation.Webhook) bool {
		return s.Check.Applies != nil && !s.Check.Applies(manifests, h)
	})
	if s.Check.Only == Process && (s.Check.Applies == nil || len(webhooks) > 0) {
		return []reports.Test{{Rule: s.Check.ID, State: s.stateOfRule(), Duration: s.Duration}}
	}
	for _, h := range webhooks {
		if s.Check.Only == 0 || s.Check.Only&kindOf(h) != 0 {
			item := WebhookItem(h)
			tests = append(tests, reports.Test{Rule: s.Check.ID, Item: item, State: s.stateFor(item.Name)})
		}
	}
	for i := range tests {
		tests[i].Duration = s.Duration / time.Duration(len(tests))
	}
	return tests
}

func kindOf(h *installation.Webhook) Kinds {
	switch {
	case h.IsConversion:
		return Conversion
	case h.Mutating:
		return Mutating
	}
	return Validating
}

func (s Summary) stateOfRule() reports.TestState {
	switch {
	case s.Gap().Reason != "", !s.IsChecked() && (s.SkipReason.IsNote || s.whole.notChecked > 0):
		return reports.TestNotChecked
	case !s.IsChecked():
		return reports.TestNotApplicable
	}
	return ""
}

func (s Summary) stateFor(tested string) reports.TestState {
	own, isCounted := s.tallies[tested]
	isInconclusive := len(s.unconfirmedGaps()) > 0
	isSkipped := s.SkipReason.Reason != "" && !(s.SkipReason.IsNote && isCounted)
	hasSkipped := slices.ContainsFunc(s.skipped, func(s skip) bool { return s.tested == tested || s.tested == wholeRule })
	switch {
	case isSkipped, isInconclusive, hasSkipped, s.isBlocked(tested), isCounted && own.checked == 0:
		return reports.TestNotChecked
	case isCounted:
		return ""
	case len(s.tallies) == 0: // the check has one outcome for all webhooks
		return s.stateOfRule()
	}
	return reports.TestNotApplicable
}

// InputsRule returns the rule of the notes that List adds.
func InputsRule() reports.Rule {
	return reports.Rule{
		ID: "rule.inputs", Level: reports.LevelNote, Source: reports.Manual + "webhook.md",
		Statement: "A rule is checked for each sample and each generated request to which it applies.",
		Fix:       "Remove the cause that the note names.",
	}
}

// RuleItem returns the entry that represents a rule in a report.
func RuleItem(id string) reports.Item { return reports.Item{Kind: reports.KindRule, Name: id} }

// WebhookItem returns the entry that represents a webhook in a report.
func WebhookItem(h *installation.Webhook) reports.Item {
	return reports.Item{Kind: reports.KindWebhook, Name: h.Title(), Position: h.Position}
}
