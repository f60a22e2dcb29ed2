package driver

import (
	"maps"
	"os"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// This file is the last step before a result is written. The suites redact a text where they read
// it, before they cut it. This step covers the texts that they do not read, and the credentials that
// they do not know. It changes no key, item or title, because baselines and dashboards have them.

// Redactor returns the redactor for the credentials of a run: those in its command line, in the
// environment of this process, and in o.Credentials.
func Redactor(o Options) secrets.Redactor {
	credentials := slices.Concat(o.Credentials, secrets.InArguments(o.Command), secrets.InVariables(os.Environ()...))
	return secrets.Redactor{}.WithCredentials(credentials...).OnlyWhole()
}

// RedactReport removes the credentials from a report that was read from a file.
func RedactReport(r *reports.Report) {
	redactor := Redactor(Options{Reporting: reports.Reporting{Command: r.Command}})
	r.Command = redactor.Arguments(r.Command)
	texts{redactor}.redact(&r.Subject, &r.Summary)
	redactResult(redactor, &r.Result)
}

// redactResult removes the credentials from the texts of a result.
func redactResult(redactor secrets.Redactor, r *reports.Result) {
	t := texts{redactor}
	t.redact(&r.Error, &r.Target.Cluster.PodDenial, &r.Target.Cluster.UserDenial, &r.Target.Cluster.UnservedVersion)
	r.Target.Flags, r.Target.Probes = redactor.Arguments(r.Target.Flags), maps.Clone(r.Target.Probes)
	for mechanism, probe := range r.Target.Probes {
		t.redact(&probe.Evidence)
		r.Target.Probes[mechanism] = probe
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		t.redact(&f.Message, &f.Effect, &f.Fix, &f.Cause)
		t.redactEvidence(f.Evidence)
		t.redactEvidence(f.Excerpt)
	}
	for i := range r.Gaps {
		t.redact(&r.Gaps[i].Reason, &r.Gaps[i].Detail, &r.Gaps[i].Fix)
	}
	for i := range r.Cases {
		RedactCase(redactor, &r.Cases[i])
	}
	for _, policy := range r.Coverage {
		for i := range policy.Expressions {
			t.redact(&policy.Expressions[i].Expression)
		}
	}
	if r.Conformance != nil {
		for i := range r.Conformance.Behaviors {
			t.redact(&r.Conformance.Behaviors[i].Reason)
		}
	}
	t.redactLines(r.Statistics)
	t.redact(&r.Waits)
	t.redactEvidence(r.Explanations)
	if r.Section != nil {
		t.redactSection(r.Section)
	}
}

// RedactCase removes the credentials from the texts of a case. [Run] does that for each case, so
// call it only to show a case earlier.
func RedactCase(redactor secrets.Redactor, c *reports.Case) {
	t := texts{redactor}
	t.redact(&c.Reason, &c.Fix)
	for _, failures := range [][]reports.Failure{c.Failures, c.Retries, c.Wording} {
		for i := range failures {
			f := &failures[i]
			t.redact(&f.Message, &f.Expected, &f.Actual, &f.Fix, &f.Cause)
		}
	}
	for i := range c.Fixture {
		t.redact(&c.Fixture[i].Text)
	}
	for i := range c.Decided {
		t.redact(&c.Decided[i].Reason)
	}
	t.redactLines(c.LeftOut)
	for i := range c.Transcript {
		t.redactStep(&c.Transcript[i])
	}
}

// texts redacts the parts of a result in place.
type texts struct{ redactor secrets.Redactor }

func (t texts) redact(all ...*string) {
	for _, text := range all {
		*text = t.redactor.OwnText(*text)
	}
}

func (t texts) redactLines(lines []string) {
	for i := range lines {
		t.redact(&lines[i])
	}
}

func (t texts) redactEvidence(all []reports.Evidence) {
	for i := range all {
		e := &all[i]
		t.redact(&e.Title, &e.Text)
		if e.Difference != nil {
			t.redactLines(e.Difference.Values[:])
		}
		if e.Step != nil {
			t.redactStep(e.Step)
		}
	}
}

func (t texts) redactStep(s *reports.Step) {
	t.redact(&s.Request, &s.Body, &s.Response, &s.Decision)
	t.redactLines(s.Warnings)
	for i := range s.Calls {
		t.redact(&s.Calls[i].Review, &s.Calls[i].Response)
	}
}

func (t texts) redactSection(s *reports.Section) {
	facts := slices.Clone(s.Facts)
	for _, table := range s.Tables {
		for _, row := range table.Rows {
			facts = append(append(facts, row.Summary), row.Details...)
			for _, cell := range row.Cells {
				t.redactLines(cell)
			}
		}
	}
	for _, fact := range facts {
		t.redactLines(fact.Lines)
	}
}
