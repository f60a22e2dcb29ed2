package junit

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// This file assigns each finding and each gap to the JUnit test cases that report it.

// test is a JUnit test case, with the findings and gaps that are assigned to it.
type test struct {
	reports.Test
	// result is nil unless the test is a case.
	result  *reports.Case
	entries []layout.Entry // the worst one first
	gaps    []reports.Gap
	notes   layout.Text
}

// durationOf returns the sum of the times of some tests, as the file shows them.
func durationOf(tests ...*test) (sum time.Duration) {
	for _, t := range tests {
		d := t.Duration
		if t.result != nil {
			d = t.result.Duration
		}
		sum += max(d, 0).Round(time.Millisecond)
	}
	return sum
}

// plan holds the tests of a report, with indexes to look up the tests of a finding or a gap.
type plan struct {
	all        []*test
	byCase     map[string]*test
	byRule     map[string][]*test
	byPosition map[model.Position][]*test // the samples and the objects
}

// testsOf returns all tests of a report with their findings and gaps: the selected cases, the tests
// in r.Tests, and the tests for rules that the commands share, such as "gap".
func testsOf(r reports.Report, entries []layout.Entry) []*test {
	p := &plan{byCase: map[string]*test{}, byRule: map[string][]*test{}, byPosition: map[model.Position][]*test{}}
	for _, c := range r.Cases {
		if c.Cause != reports.CauseDeselected {
			p.byCase[c.ID] = &test{result: &c}
			p.all = append(p.all, p.byCase[c.ID])
		}
	}
	for _, t := range slices.Concat(r.Tests, sharedTests(r)) {
		p.add(t)
	}
	for _, e := range entries {
		if e.Level == reports.LevelNote {
			p.addNote(e)
			continue
		}
		for _, t := range p.forFinding(e.Finding) {
			t.entries = append(t.entries, e)
		}
	}
	for _, gap := range r.Gaps {
		p.addGap(gap)
	}
	return p.all
}

func sharedTests(r reports.Report) (tests []reports.Test) {
	rules := []reports.Rule{reports.GapRule()}
	if r.Unit != reports.KindBehavior { // the conformance suite reads no manifests
		rules = append(rules, reports.ValidRule(), reports.UniqueKeysRule())
	}
	for _, rule := range rules {
		t := reports.Test{Rule: rule.ID}
		if r.Error != "" || len(r.Checked) == 0 {
			t.State = reports.TestNotChecked
		}
		tests = append(tests, t)
	}
	return tests
}

func (p *plan) add(named reports.Test) {
	t := &test{Test: named}
	p.all = append(p.all, t)
	if t.Rule != "" {
		p.byRule[t.Rule] = append(p.byRule[t.Rule], t)
	} else if at := t.Item.Position; at.File != "" {
		p.byPosition[at] = append(p.byPosition[at], t)
	}
}

// forFinding returns the tests that report a finding. If a case shows the finding, that case is the
// only test. Otherwise, they are the tests of the finding's sample or object, and the test of its
// rule for its item. If the rule has no test for that item, the rule's first test is used.
func (p *plan) forFinding(f reports.Finding) []*test {
	if t := p.byCase[f.Case]; t != nil {
		return []*test{t}
	}
	tests := p.forItem(f.Item)
	if len(tests) == 0 {
		tests = p.byPosition[f.Position]
	}
	if len(tests) == 0 && p.byRule[f.Rule] == nil {
		p.add(reports.Test{Rule: f.Rule}) // no finding may be lost
	}
	ofRule := p.byRule[f.Rule]
	if ofRule == nil {
		return tests
	}
	i := slices.IndexFunc(ofRule, func(t *test) bool { return t.Item == f.Item.WithoutCount() })
	return append(slices.Clone(tests), ofRule[max(i, 0)])
}

// addNote adds a note to the output of the tests that it belongs to. It does nothing if the note's
// rule has no test.
func (p *plan) addNote(e layout.Entry) {
	if p.byRule[e.Rule] == nil {
		return
	}
	for _, t := range p.forFinding(e.Finding) {
		t.notes.Add(layout.Plain, 0, "note: %s", e.OneLine())
	}
}

// forItem returns the tests of a case, of a sample, or of an object and its pods.
func (p *plan) forItem(item reports.Item) []*test {
	if t := p.byCase[item.Name]; t != nil && item.Kind == reports.KindCase {
		return []*test{t}
	}
	isOther := func(t *test) bool { return t.Item.Name != item.Name }
	return slices.DeleteFunc(slices.Clone(p.byPosition[item.Position]), isOther)
}

// addGap assigns a gap to the tests of its items, and to the test "gap", which collects all gaps.
// Each test gets a copy of the gap with only the items that concern it.
func (p *plan) addGap(gap reports.Gap) {
	items := map[*test][]reports.Item{}
	for _, item := range gap.Items {
		tests := p.forItem(item)
		if item.Kind == reports.KindRule {
			hasNoGap := func(t *test) bool { return t.State != reports.TestNotChecked }
			tests = slices.DeleteFunc(slices.Clone(p.byRule[item.Name]), hasNoGap)
		}
		for _, t := range slices.Concat(tests, p.byRule[reports.GapRule().ID]) {
			items[t] = append(items[t], item)
		}
	}
	for t, own := range items {
		gap.Items = own
		t.gaps = append(t.gaps, gap)
	}
}

// suite returns the name of the test's suite.
func (t *test) suite() string {
	switch {
	case t.result != nil && t.result.Area == ".": // the table is in the working directory
		return "cases"
	case t.result != nil:
		return cmp.Or(layout.Line(t.result.Area), "cases")
	case t.Rule != "":
		return "rules"
	}
	return layout.Line(string(t.Item.Kind) + "s")
}
