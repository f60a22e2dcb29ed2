// Package report puts the results of a webhook check into words: its findings with their evidence and
// their fixes, its notes, and its gaps. It sends no requests. Start with [Build].
package report

import (
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Run is what a webhook check has selected and seen.
type Run struct {
	Webhook *undertest.Webhook
	// Cases are the selected cases. LeftOut has the ids of the selected rules that debugging leaves out.
	Cases   []*format.LoadedCase
	LeftOut []string
	// Summaries has an entry for each selected check. Calls, if not nil, is about the failed calls that
	// no check has reported.
	Summaries []check.Summary
	Calls     *check.Summary
	// Reached says which kinds, webhooks and samples the requests have reached.
	Reached undertest.Listing

	// IsStarted means that the run needed the servers. IsInstalled means that no error has kept it from
	// installing the manifests.
	IsStarted, IsInstalled bool
	// Explain adds the responses in the cases that pass.
	Explain     bool
	HasBaseline bool
}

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
	b := &builder{Run: run, requests: newRequests(run.Webhook)}
	var list reports.Checklist
	driver.AddInvalid(result, b.Webhook.Unreadable...) // first, because other findings may follow from them
	b.addCases(result, &list)
	list.Append(b.Reached.Checklist)
	if result.Selection.Focus == "" {
		b.listInput(result, &list)
	}
	for _, summary := range b.Summaries {
		b.addFindings(result, summary)
		summary.List(&list, result)
	}
	if b.Calls != nil {
		b.addFindings(result, *b.Calls)
	}
	result.AddChecklist(&list)
	driver.AddInvalid(result, b.Webhook.Rejected...)
	b.addSampleFindings(result)
	b.addProgramFindings(result)
	b.noteProcessDifferences(result)
	b.noteRequestDifferences(result)
	b.noteSideEffects(result)
	b.noteDebugging(result)
	b.describe(result)
	result.Waits = waitsLine(b.Webhook.Waits.Spent.ByPurpose(), time.Since(result.Start), b.Webhook.Program.Slowness())
	if b.Webhook.Program.Endpoint() != nil { // otherwise, the notes can say why the program did not start
		markNotesAboutRun(result.Findings)
	}
	early.withdraw(result.Findings)
	redactResult(b.Webhook.Redactor(), result)
	return b.requests
}

// markNotesAboutRun sets AboutRun in the notes that say nothing about the webhook or the baseline.
func markNotesAboutRun(findings []reports.Finding) {
	rules := sets.New(podRule().ID, raceRule().ID, storedRule().ID, check.InputsRule().ID, check.CallsRule().ID,
		reports.UnusedRule().ID)
	for i, f := range findings {
		if f.Level == reports.LevelNote && rules.Has(f.Rule) {
			findings[i].AboutRun = true
		}
	}
}

// redactResult removes the values of Secrets from the sentences of a result, so that the code that
// writes a sentence need not know whether it quotes one. Objects, responses and the program's output
// are redacted where they are read. Keys stay as they are, because baselines have them.
func redactResult(redactor secrets.Redactor, result *reports.Result) {
	redact := func(texts ...*string) {
		for _, text := range texts {
			*text = redactor.OwnText(*text)
		}
	}
	for i := range result.Findings {
		f := &result.Findings[i]
		redact(&f.Message, &f.Fix, &f.Cause, &f.Crash.File)
		for _, evidence := range [][]reports.Evidence{f.Evidence, f.Excerpt} {
			for k := range evidence {
				redact(&evidence[k].Title)
			}
		}
	}
	for i := range result.Gaps {
		gap := &result.Gaps[i]
		redact(&gap.Reason, &gap.Detail, &gap.Fix)
	}
	for i := range result.Cases {
		redact(&result.Cases[i].Reason)
	}
}
