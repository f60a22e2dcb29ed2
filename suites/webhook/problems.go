package webhook

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file makes each cause fail only one of the tests of Run or Specs.

// problem is a finding, a gap or an error that keeps a test from passing.
type problem struct {
	text string
	// causes identify the problem. Problems that share one, other than "", are the same.
	causes []string
	// isConsequence means that the problem goes away with another one.
	isConsequence bool
}

func (p problem) isCause() bool { return !p.isConsequence }

// errorProblem returns the problem for an error of the start or of the whole check. All tests meet the
// same error, and so does the rule that the program starts.
func errorProblem(err error) problem {
	return problem{text: output.Escape(err.Error()), causes: []string{check.StartsRule}}
}

func findingProblem(r reports.Report, f reports.Finding) problem {
	r.Findings = []reports.Finding{f}
	p := problem{causes: []string{f.Key, f.Cause}}
	p.text = output.Findings(r, func(other reports.Finding) bool { return other.Key == f.Key })
	if f.Rule == check.StartsRule {
		p.causes = append(p.causes, check.StartsRule)
	}
	return p
}

func gapProblem(gap reports.Gap) problem {
	text := describeGap(gap)
	return problem{
		text: text, causes: []string{gap.Key, text}, // reports also show gaps with the same texts as one
		isConsequence: gap.FromFinding || gap.Follows != "" || gap.Fix == check.CorrectFirst,
	}
}

func describeGap(gap reports.Gap) string {
	lines := []string{"not checked: " + gap.Reason}
	if gap.Detail != "" {
		lines = append(lines, gap.Detail)
	}
	if gap.Fix != "" {
		lines = append(lines, "fix: "+gap.Fix)
	}
	return output.Escape(strings.Join(lines, "\n  "))
}

// problemsOf returns the findings and the gaps that fail a run.
func problemsOf(r reports.Report) (problems []problem) {
	for _, f := range r.Findings {
		if r.Fails(f) {
			problems = append(problems, findingProblem(r, f))
		}
	}
	for _, gap := range r.Gaps {
		if r.FailsFor(gap) {
			problems = append(problems, gapProblem(gap))
		}
	}
	return problems
}

// reported maps the causes of problems to the names of the tests that failed for them.
type reported map[string]string

// add records that a test has met some problems. It returns the texts of those that are new, and the
// name of a test that has reported one of the others, or "".
func (r reported) add(test string, problems []problem) (texts []string, earlier string) {
	before := maps.Clone(r)
	for _, p := range problems {
		reporter := before.reporterOf(p)
		if reporter == "" && !slices.Contains(texts, p.text) {
			texts = append(texts, p.text)
		}
		earlier = cmp.Or(earlier, reporter)
		for _, cause := range p.causes {
			if cause != "" {
				r[cause] = cmp.Or(reporter, test)
			}
		}
	}
	return texts, earlier
}

// reporterOf returns the name of the test that has failed for a problem, or "". A consequence does not
// name its cause, so any failure counts.
func (r reported) reporterOf(p problem) string {
	for _, cause := range p.causes {
		if test, ok := r[cause]; ok {
			return test
		}
	}
	if p.isConsequence && len(r) > 0 {
		return slices.Min(slices.Collect(maps.Values(r)))
	}
	return ""
}

// forget removes what a test has reported.
func (r reported) forget(test string) {
	maps.DeleteFunc(r, func(_, reporter string) bool { return reporter == test })
}

// without returns a report without the findings and the gaps for which tests have failed.
func (r reported) without(report reports.Report) reports.Report {
	report.Findings = slices.DeleteFunc(slices.Clone(report.Findings), func(f reports.Finding) bool {
		return report.Fails(f) && r.reporterOf(findingProblem(report, f)) != ""
	})
	report.Gaps = slices.DeleteFunc(slices.Clone(report.Gaps), func(gap reports.Gap) bool {
		return report.FailsFor(gap) && r.reporterOf(gapProblem(gap)) != ""
	})
	return report
}
