// Package sarif writes the problems in a report as SARIF (Static Analysis Results Interchange
// Format), so that GitHub code scanning and editors show them at the lines of the files.
package sarif

import (
	"cmp"
	"io"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Options are the options of Write.
type Options struct {
	// Directory is the working directory of the run, relative to the root of the repository. GitHub
	// finds files by their paths in the repository.
	Directory string
}

// The rules for cases that cover no behavior. The other rules are the behaviors.
const (
	failedCase          = "failed-case"
	uncoveredExpression = "uncovered-expression"
)

// Write writes the cases that failed or warned as a SARIF file. For policy tests, it adds the
// expressions that are not covered. It omits known failures, and problems in generated manifests,
// because GitHub rejects a file if a result has no position.
func Write(w io.Writer, r reports.Report, o Options) error {
	const home = "https://github.com/gatehouse-dev/gatehouse"
	s := writer{report: r, options: o, run: sarif.NewRunWithInformationURI("Gatehouse", home)}
	if r.Kind == reports.KindConformance {
		s.options.Directory = "" // the paths of conformance cases begin at the root of their repository
	}
	s.run.AddInvocation(sarif.NewInvocation().
		WithExecutionSuccessful(r.ExitStatus < 3 && r.Interrupted == "").
		AddToolExecutionNotification(sarif.NewNotification().WithLevel(sarif.LevelNote).
			WithMessage(sarif.NewTextMessage(layout.VerdictLine(r)))))
	if len(r.Command) > 1 { // GitHub replaces the results with the same id
		id := strings.Join(r.Command[:2], "/") + "/"
		s.run.WithAutomationDetails(sarif.NewRunAutomationDetails().WithID(id))
	}
	for _, result := range r.Results {
		s.addCase(result)
	}
	if r.Kind.HasPolicies() && !r.Selection.Partial() && r.Interrupted == "" {
		s.addExpressions(*r.PolicyTests)
	}
	file := sarif.NewReport()
	file.AddRun(s.run)
	return file.PrettyWrite(w)
}

// writer adds results to a run.
type writer struct {
	report  reports.Report
	options Options
	run     *sarif.Run
}

func (s *writer) addCase(r reports.Result) {
	level := map[reports.Outcome]string{reports.Fail: sarif.LevelError, reports.Warn: sarif.LevelWarning}[r.Outcome]
	if level == "" {
		return
	}
	lines := []string{"The case " + path.Base(r.ID) + " failed."}
	if s.report.Kind == reports.KindWebhook || r.IsFinding() {
		lines[0] = r.Title // the rule, or what users of the cluster notice
	}
	for _, f := range r.Failures {
		if f.Key != "" && f.Step != "" { // a finding of a webhook check
			f.Message = f.Step + ": " + f.Message
		}
		lines = append(lines, f.Message)
	}
	for _, f := range r.Failures {
		if f.Advice != "" {
			lines = append(lines, "Change: "+f.Advice)
		}
	}
	if decided := layout.Rulings(r.Decided); decided != "" {
		lines = append(lines, "Decided: "+decided)
	}
	rule := failedCase
	if len(r.Behaviors) > 0 {
		rule = r.Behaviors[0]
	} else if r.IsFinding() {
		rule, _, _ = strings.Cut(strings.Replace(r.Failures[0].Key, ":", "", 1), " ")
	}
	file, line := r.File, layout.FailureLine(r)
	if isGenerated(file) && s.report.Kind == reports.KindWebhook {
		file, line = s.report.Webhook.Config, 1
	} else if (isGenerated(file) || file == "-") && r.Source != "" {
		file, line = r.Source, 1
	}
	s.add(rule, level, r.ID, file, line, lines...)
}

func (s *writer) addExpressions(t reports.PolicyTests) {
	for _, p := range t.Policies {
		for _, e := range p.Expressions {
			if e.Missing() != "" {
				s.add(uncoveredExpression, sarif.LevelNote, p.Name+" "+e.Path, p.File, e.Line, layout.Uncovered(p, e))
			}
		}
	}
}

func isGenerated(file string) bool {
	return file == "stdin" || strings.HasSuffix(file, " (built)")
}

// add adds a result, unless the file is not in the repository. The id identifies the result in later
// runs, when its line may be different.
func (s *writer) add(rule, level, id, file string, line int, text ...string) {
	if file == "" || isGenerated(file) {
		return
	}
	var lines []string
	for _, line := range text {
		if line = layout.Line(line); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	s.describe(rule)
	position := sarif.NewPhysicalLocation().WithArtifactLocation(sarif.NewSimpleArtifactLocation(s.uri(file))).
		WithRegion(sarif.NewRegion().WithStartLine(max(line, 1)))
	s.run.CreateResultForRule(layout.Line(rule)).WithLevel(level).
		WithMessage(sarif.NewTextMessage(strings.Join(lines, "\n"))).
		AddLocation(sarif.NewLocationWithPhysicalLocation(position)).
		WithPartialFingerprints(map[string]string{"gatehouse/v1": layout.Line(id)})
}

// uri returns the URI of a file. It is relative to the root of the repository if the file is.
func (s *writer) uri(file string) string {
	if filepath.IsAbs(file) {
		return (&url.URL{Scheme: "file", Path: filepath.ToSlash(file)}).String()
	}
	return (&url.URL{Path: path.Join(s.options.Directory, filepath.ToSlash(layout.Line(file)))}).String()
}

// describe adds a rule to the file, or replaces it.
func (s *writer) describe(rule string) {
	description, help := "A case failed.",
		"To see what the API server decided, and why, run gatehouse policy test or gatehouse crd test with --explain."
	if rule == uncoveredExpression {
		description = "No case covers one of the results of an expression."
		help = "Add a case for which the expression is true, and one for which it is false."
	}
	if rule != failedCase && rule != uncoveredExpression {
		description, help = "A generated request or a check of the manifests shows a problem.",
			"report.html has the request."
	}
	i := slices.IndexFunc(s.report.Behaviors, func(b reports.Behavior) bool { return b.ID == rule })
	if i >= 0 {
		behavior := s.report.Behaviors[i]
		description, help = behavior.Statement, "Sources: "+strings.Join(behavior.Sources, ", ")
	}
	text := sarif.NewMultiformatMessageString().WithText(cmp.Or(layout.Line(description), rule))
	s.run.AddRule(layout.Line(rule)).WithShortDescription(text).WithFullDescription(text).
		WithHelp(sarif.NewMultiformatMessageString().WithText(layout.Line(help)))
}
