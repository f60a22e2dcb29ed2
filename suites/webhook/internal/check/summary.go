package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// Summary has the outcomes of a check for all inputs.
type Summary struct {
	Check *Check
	// Findings are confirmed, and Unconfirmed did not occur again.
	Findings, Unconfirmed []Finding
	// Lack says why the check could not run to its end. It has no reason if it could.
	Lack reports.Gap

	tallies map[string]tally // by the names of the webhooks or samples
}

// tally counts inputs.
type tally struct {
	checked, notChecked int
	why                 reports.Gap // for the first one that was not checked
}

func (s *Summary) add(p part) {
	switch p.state {
	case passed, failed:
		s.addTally(p.tested, tally{checked: 1})
	case notChecked:
		s.addTally(p.tested, tally{notChecked: 1, why: p.why})
	}
}

func (s *Summary) addTally(tested string, added tally) {
	if s.tallies == nil {
		s.tallies = map[string]tally{}
	}
	sum := s.tallies[tested]
	if sum.notChecked == 0 {
		sum.why = added.why
	}
	sum.checked += added.checked
	sum.notChecked += added.notChecked
	s.tallies[tested] = sum
}

// IsChecked reports whether the rule has passed or failed for some input.
func (s Summary) IsChecked() bool {
	return len(s.testedWith(func(t tally) bool { return t.checked > 0 })) > 0
}

// testedWith returns the sorted names of some tallies.
func (s Summary) testedWith(matches func(tally) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.tallies)), func(name string) bool {
		return !matches(s.tallies[name])
	})
}

// Gap returns why the rule is not checked: it applies to a webhook, but no input could be
// checked. Otherwise, Gap returns the zero value.
func (s Summary) Gap() reports.Gap {
	const maxNames = 2
	if s.Lack.Reason != "" {
		return s.Lack
	}
	names := s.testedWith(func(t tally) bool { return t.checked == 0 })
	if len(names) > 1 || s.IsChecked() { // inputs without a name belong to the whole rule
		names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	}
	if len(names) > 0 {
		gap := s.tallies[names[0]].why
		gap.Key = strings.Join(append([]string{cmp.Or(gap.Key, RuleItem(s.Check.ID).String())}, names...), " ")
		if names[0] != "" {
			names = slices.DeleteFunc(names, func(name string) bool { return s.tallies[name].why.Reason != gap.Reason })
			gap.Reason = reports.Some(names, maxNames) + ": " + gap.Reason
		}
		return gap
	}
	isDoubtful := func(f Finding) bool { return !f.IsCrash() } // a crash is a warning even then
	if i := slices.IndexFunc(s.Unconfirmed, isDoubtful); i >= 0 && len(s.Findings) == 0 {
		return reports.Gap{
			Reason: "a finding did not occur again: " + s.Unconfirmed[i].Message,
			Remedy: "Run the check again. If the gap stays, find out why equal requests get different answers.",
		}
	}
	return reports.Gap{}
}

// List puts the rule on a checklist, unless it does not apply. If only some inputs could not be
// checked, it adds a note to the result.
func (s Summary) List(list *reports.Checklist, result *reports.Result) {
	item := RuleItem(s.Check.ID)
	if gap := s.Gap(); gap.Reason != "" {
		list.Add(item, gap)
		return
	}
	if s.IsChecked() {
		list.Check(item)
	}
	for _, name := range s.testedWith(func(t tally) bool { return t.notChecked > 0 }) {
		t := s.tallies[name]
		message := fmt.Sprintf("%d of %d inputs were not checked", t.notChecked, t.notChecked+t.checked)
		if name != "" {
			message += " for " + name
		}
		result.Add(InputsRule(), reports.Finding{
			Key: s.Check.ID + " " + name, Item: item, Message: message + ": " + t.why.Reason, Change: t.why.Remedy,
		})
	}
}

// Tests returns the tests of the rule. Only their states depend on answers.
func (s Summary) Tests(all []*manifests.Webhook) (tests []reports.Test) {
	if s.Check.Only == Process {
		return []reports.Test{{Rule: s.Check.ID, State: s.stateOfRule()}}
	}
	for _, h := range all {
		if s.Check.Only == 0 || s.Check.Only&kindOf(h) != 0 {
			item := WebhookItem(h)
			tests = append(tests, reports.Test{Rule: s.Check.ID, Item: item, State: s.stateFor(item.Name)})
		}
	}
	return tests
}

func kindOf(h *manifests.Webhook) Kinds {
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
	case s.Gap().Reason != "":
		return reports.TestNotChecked
	case !s.IsChecked():
		return reports.TestNotApplicable
	}
	return ""
}

func (s Summary) stateFor(tested string) reports.TestState {
	own, isCounted := s.tallies[tested]
	_, hasNoName := s.tallies[""]
	isDoubtful := len(s.Unconfirmed) > 0 && s.Gap().Reason != ""
	switch {
	case s.Lack.Reason != "", isDoubtful, isCounted && own.checked == 0:
		return reports.TestNotChecked
	case isCounted:
		return ""
	case hasNoName && len(s.tallies) == 1: // the check has one outcome for all
		return s.stateOfRule()
	}
	return reports.TestNotApplicable
}

// InputsRule returns the rule of the notes that List adds.
func InputsRule() reports.Rule {
	return reports.Rule{
		ID: "rule.inputs", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "A rule is checked for each sample and each generated request to which it applies.",
		Change:    "Remove the cause that the note names.",
	}
}

// RuleItem returns the item for a rule.
func RuleItem(id string) reports.Item { return reports.Item{Kind: reports.KindRule, Name: id} }

// WebhookItem returns the item for a webhook.
func WebhookItem(h *manifests.Webhook) reports.Item {
	name := h.Name + " (validating)"
	if h.IsConversion {
		name = h.Configuration + " (conversion)"
	} else if h.Mutating {
		name = h.Name + " (mutating)"
	}
	return reports.Item{Kind: reports.KindWebhook, Name: name, Position: h.Position}
}
