// Package report puts the results of a webhook check into words: its findings with their evidence and
// their fixes, its notes, and its gaps. It sends no requests. Start with [Run] and [Build].
package report

import (
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// EndedEarly is the reason for what an error has kept a run from checking.
const EndedEarly = "the run ended early"

// builder is the state of Build.
type builder struct {
	Run
	requests *Requests
}

// Build adds a run to its result, and withdraws what early has announced in vain. It returns the requests
// of the findings.
func Build(result *reports.Result, run Run, early *Announcer) *Requests {
	run = redacted(run)
	b := &builder{Run: run, requests: newRequests(run)}
	var list reports.Checklist
	driver.AddInvalid(result, b.Project.Unreadable...) // first, because other findings may follow from them
	b.addCases(result, &list)
	list.Append(b.Reached.Checklist)
	if result.Selection.Focus == "" {
		b.listInput(result, &list)
	}
	for _, summary := range b.Summaries {
		b.addFindings(result, summary)
		if b.cannotApply(summary) {
			summary.SkipReason = reports.Gap{}
		}
		summary.List(&list, result)
	}
	if b.Calls != nil {
		b.addFindings(result, *b.Calls)
	}
	result.AddChecklist(&list)
	driver.AddInvalid(result, b.Rejected...)
	b.addSampleFindings(result)
	b.addProgramFindings(result)
	b.noteProcessDifferences(result)
	b.noteRequestDifferences(result)
	b.noteSideEffects(result)
	b.noteDebugging(result)
	b.describe(result)
	spent := b.Project.Waits.Spent.ByPurpose()
	result.Waited = map[string]time.Duration{}
	for purpose, d := range spent {
		result.Waited[purpose.ID()] = d
	}
	result.Waits = waitsLine(spent, time.Since(result.Start), b.Program.Slowness)
	markNotesAboutRun(result.Findings)
	early.withdraw(result.Findings)
	redactResult(result, b.Redactor)
	return b.requests
}

// markNotesAboutRun sets AboutRun in the notes that say nothing about the webhook or the baseline.
func markNotesAboutRun(findings []reports.Finding) {
	rules := sets.New(podRule().ID, raceRule().ID, check.InputsRule().ID, check.CallsRule().ID,
		reports.UnusedRule().ID)
	for i, f := range findings {
		if f.Level == reports.LevelNote && rules.Has(f.Rule) && f.Key != reports.UnusedRule().ID+" "+unusedKey {
			findings[i].AboutRun = true
		}
	}
}
