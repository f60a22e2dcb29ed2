package report

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file is where the text of a run stops being raw. Build redacts what the webhook has said before
// it puts that into words, which cuts it, and then redacts the whole result. Objects are redacted where
// they become YAML.

// redacted returns a run with redacted copies of its findings, its requests and the program's output.
func redacted(run Run) Run {
	redaction := check.NewRedaction(run.Redactor)
	run.Summaries = slices.Clone(run.Summaries)
	for i, summary := range run.Summaries {
		run.Summaries[i] = redaction.Summary(summary)
	}
	if run.Calls != nil {
		run.Calls = new(redaction.Summary(*run.Calls))
	}
	program := &run.Program
	program.CommandLine = run.Redactor.Texts(program.CommandLine)
	program.StackTraces = program.StackTraces.Redacted(run.Redactor.Text)
	program.FatalStatuses = slices.Clone(program.FatalStatuses)
	for i, fatal := range program.FatalStatuses {
		program.FatalStatuses[i].Output = run.Redactor.Text(fatal.Output)
	}
	run.ContainersWithoutToken = run.Redactor.Texts(run.ContainersWithoutToken)
	return run
}

// redactResult redacts all texts of a result, so that the code that writes a sentence need not know
// whether it quotes a value.
func redactResult(result *reports.Result, redactor secrets.Redactor) {
	for i := range result.Findings {
		f := &result.Findings[i]
		f.Message = redactor.Sentence(f.Message)
	}
	for i := range result.Gaps {
		gap := &result.Gaps[i]
		gap.Reason, gap.Detail = redactor.Sentence(gap.Reason), redactor.Sentence(gap.Detail)
	}
	// A chart must not hide our words with a Secret that has them. The subject and the commands name files
	// and webhooks, and package footprint has redacted what the section quotes.
	kept := *result
	redactor.All(result)
	result.Subject, result.Command, result.TerminalCommand = kept.Subject, kept.Command, kept.TerminalCommand
	result.Section = kept.Section
}
