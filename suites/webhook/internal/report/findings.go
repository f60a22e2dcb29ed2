package report

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file turns the summaries of the checks into findings and items.

// addFindings adds the findings of a check to the result.
func (b *builder) addFindings(result *reports.Result, o check.Summary) {
	shown := sets.New[string]()
	for i, f := range check.Numbered(o.Findings) {
		// A batch (an input that sets many fields at once) can have thousands of findings. Its
		// object is large, so only the first finding of each cause gets evidence.
		finding := newFinding(b.Webhook, f)
		if !f.Input.IsBatch || !shown.Has(finding.Cause) {
			others := b.otherBugs(o.Findings, i)
			finding.Evidence = append(evidenceOf(b.Webhook, f), others...)
			finding.Excerpt = append(excerptOf(b.Webhook, f, true), others...)
		}
		shown.Insert(finding.Cause)
		finding.Focus = f.Check.ID
		if f.Origin != f.Check { // only the other check makes the request
			finding.Focus = "^(" + regexp.QuoteMeta(f.Check.ID) + "|" + regexp.QuoteMeta(f.Origin.ID) + ")$"
		}
		if f.NeedsWholeRun {
			finding.Focus = ""
		}
		b.addWithRequest(result, f.Check.Documented(), finding, f)
	}
	b.addUnconfirmed(result, o)
	result.Tests = append(result.Tests, b.testsOf(o)...)
}

// addWithRequest adds the finding that was made of f, and keeps its request for save.
func (b *builder) addWithRequest(result *reports.Result, rule reports.Rule, finding reports.Finding, f check.Finding) {
	if f.Check.Needs != check.NeedManifests { // otherwise, there is no request
		b.requests.byFinding[len(result.Findings)] = f
	}
	result.Add(rule, finding)
}

// otherBugs returns the stack traces or the messages of the other findings that have the same key as
// findings[index], if the run has a baseline. Keys contain neither, so the baseline may accept a new
// bug while the report shows the old one.
func (b *builder) otherBugs(findings []check.Finding, index int) (evidence []reports.Evidence) {
	for i, other := range findings {
		if b.HasBaseline && i != index && findings[index].Key == other.Key {
			text := stacktrace.WithOwnFrames(cmp.Or(other.StackTraces.String(), other.Message))
			evidence = append(evidence, reports.Evidence{
				Title: "another finding has the same baseline key, and may be the new one",
				Text:  shorten(strings.TrimSpace(text)),
			})
		}
	}
	return evidence
}

func newFinding(w Webhook, f check.Finding) reports.Finding {
	redact := w.Redactor.ServerText // for the paths in a patch
	finding := reports.Finding{
		Key: f.Key, Item: check.RuleItem(f.Check.ID), Position: f.Position(), Message: f.Message, Fix: f.Fix,
		Level: f.Level, Effect: f.Effect, Cause: redact(f.Cause()), Field: f.Field, Version: f.Version,
		Rank: f.Rank(), AboutRun: f.IsAboutRun, Input: inputOf(f), IsSporadic: f.IsSporadic(),
		Crash: f.StackTraces.OwnCode(),
	}
	if o := f.Operation; o != nil && f.Level != reports.LevelNote {
		finding.Fix = redact(cmp.Or(fixFor(*o, w.SchemaOf(f.Result.Sent)), f.Fix))
	}
	if f.Path != "" {
		finding.Message = f.Path + ": " + f.Message
	}
	finding.Message = headline(withException(finding.Message, f.StackTraces))
	isOfConfiguration := f.Path != "" || (f.Result != nil && f.Result.Defect == check.NotServed)
	if isOfConfiguration && f.Webhook != nil && len(f.Webhook.Rewritten) > 0 {
		finding.Message += " (" + writtenByProgram(f.Webhook) + ")"
	}
	if f.Webhook != nil {
		finding.Item = check.WebhookItem(f.Webhook)
	}
	if f.Check.ID == properties.SamplesRule && f.Level == reports.LevelNote { // one line can then name several samples
		finding.Item = cmp.Or(f.Input.Sample.Workload, f.Input.Sample).Item()
	}
	if finding.Position.IsGenerated() {
		finding.Source = w.ManifestsFrom
	}
	if f.Result.IsUntrusted() {
		finding.Fix = f.Result.FixForCertificate()
	}
	if isBypassed(f) {
		finding.Effect = strings.ReplaceAll(f.Check.Effect, "{fail}", "bypass the webhook")
	}
	if w.IsGo && finding.Fix == "" && f.Check.InGo != "" {
		finding.Fix = f.Check.Fix + " " + f.Check.InGo
	}
	return finding
}

// inputOf returns the sample or the case of the user that shows a finding, or the zero value.
func inputOf(f check.Finding) reports.Item {
	sample := f.Input.Sample
	if sample == nil && f.Result != nil {
		sample = f.Result.Input.Sample
	}
	if sample == nil {
		return reports.Item{}
	}
	return sample.Origin()
}

// writtenByProgram says in which fields a stored webhook differs from the manifests.
func writtenByProgram(h *installation.Webhook) string {
	if h.Origin == installation.AwaitsSetup {
		return "the program registers the webhook only while some objects of your cases or samples exist"
	}
	if slices.Contains(h.Rewritten, "admissionReviewVersions") && h.Origin == installation.FromProgram {
		return "the program registered this webhook at run time"
	}
	return "at run time, the program set the webhook's " + strings.Join(h.Rewritten, ", ")
}

// fixFor returns the fix for a JSON patch operation that does not apply, and "" for any other. schema
// is that of the patched object.
func fixFor(o check.Operation, schema *edit.Schema) string {
	switch escaped := withEscapedKey(o.Pointer, schema); {
	case o.Err != nil && escaped != o.Pointer:
		return fmt.Sprintf("In a JSON pointer, write the / of a key as ~1: %s.", escaped)
	case o.Err != nil:
		return fmt.Sprintf("Check whether the object has what the operation on %s needs. If a map or a list is "+
			"absent, add it first.", o.Pointer)
	}
	return ""
}

// withEscapedKey returns a JSON pointer in which all that follows a map of scalars, such as the
// labels, is one key. Such a value has no fields, so each further / must be a part of its key.
func withEscapedKey(pointer string, schema *edit.Schema) string {
	path := edit.Path(strings.Split(strings.TrimPrefix(pointer, "/"), "/"))
	for length := 1; length < len(path); length++ {
		parent := edit.SchemaAt(schema, path[:length-1])
		value := edit.Property(parent, path[length-1])
		isScalar := !edit.IsUntyped(value) && value.Type != "object" && value.Type != "array"
		if path[:length].IsLabelOrAnnotation() || (edit.IsMap(parent) && isScalar) {
			return "/" + strings.Join(path[:length], "/") + "~1" + strings.Join(path[length:], "~1")
		}
	}
	return pointer
}

// isBypassed reports whether a real cluster would admit the request of a finding, because the
// webhook has failurePolicy Ignore. Gatehouse itself always registers webhooks with Fail.
func isBypassed(f check.Finding) bool {
	if f.Webhook == nil || f.Webhook.FailsClosed() {
		return false
	}
	r := f.Result
	return r == nil || r.Code < http.StatusBadRequest || (r.Broken != nil && r.Broken.Response.Result == nil)
}

// testsOf returns the JUnit tests of a rule: one for each webhook. The rule that samples must be
// allowed also gets a test for each sample.
func (b *builder) testsOf(summary check.Summary) []reports.Test {
	tests := summary.Tests(b.Project.Manifests)
	if summary.Check.ID == properties.SamplesRule {
		return append(slices.Clone(b.SampleTests), tests...)
	}
	return tests
}

// cannotApply reports whether the manifests have webhooks, but none to which a rule can apply.
func (b *builder) cannotApply(summary check.Summary) bool {
	return len(b.Project.Manifests.AllWebhooks()) > 0 && len(b.testsOf(summary)) == 0
}
