package report

import (
	"cmp"
	"encoding/json"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file shows the requests and the responses of a finding.

// evidenceOf returns the objects of a finding's request, the webhook's response and its output.
func evidenceOf(w Webhook, f check.Finding) (evidence []reports.Evidence) {
	r := f.Result
	if r == nil {
		return nil
	}
	add := func(title, text string) {
		text = strings.TrimRight(text, "\n")
		if text != "" {
			evidence = append(evidence, reports.Evidence{Title: title, Text: shorten(text)})
		}
	}
	if o := f.Operation; o != nil {
		var changes []string
		for _, change := range o.Changes {
			changes = append(changes, change.String())
		}
		add("the faulty operation", operationText(*o))
		add("it changes", strings.Join(changes, "\n"))
	}
	if r.Title != "" {
		add(titleOf(f), cmp.Or(yamlOf(w, r.Step, whole), "no object"))
	}
	if r.IsForReader() && f.Input.Sample != nil {
		add(otherObject, yamlOf(w, check.Creation(f.Input.Object()), whole))
	}
	step := reports.Step{Request: r.Request, Code: r.Code, Response: r.Message}
	if c := decidingCall(f); c != nil {
		response, operations := readable(string(c.Body))
		add("response", cmp.Or(response, c.Problem()))
		add("patch", strings.Join(operations, "\n"))
		step.Calls = []reports.Call{{
			Hook: c.Webhook.String(), Review: shorten(string(c.Review)), Response: shorten(string(c.Body)),
		}}
	}
	if f.ShowsCase {
		add("if that is deliberate, add this case", w.CaseWriter.AcceptingCase(f))
	}
	if f.ShowsRegression {
		add(regressionTitle, f.Case)
	}
	output := cmp.Or(f.StackTraces.String(), stacktrace.Excerpt(cmp.Or(r.LastOutput, r.Output)))
	add("output of the webhook", stacktrace.WithOwnFrames(output))
	if step.Request != "" {
		evidence = append(evidence, reports.Evidence{Step: &step})
	}
	return evidence
}

const (
	otherObject     = "the other object, which the webhook reads"
	regressionTitle = "this case fails until the bug is fixed"
)

// titleOf describes the request of a finding, and its input.
func titleOf(f check.Finding) string {
	if f.Input.Sample == nil {
		return f.Result.Title
	}
	return f.Result.Title + " (" + f.Input.String() + ")"
}

// operationText returns a patch operation as JSON.
func operationText(o check.Operation) string {
	if _, operations := readable(string(o.Call.Body)); o.Index < len(operations) {
		return operations[o.Index]
	}
	return ""
}

// readable splits the body of a webhook's response for display: it returns the response field of
// the AdmissionReview without the patch, and the decoded patch operations. A body that is not an
// AdmissionReview is returned unchanged.
func readable(body string) (response string, operations []string) {
	var review struct{ Response map[string]any }
	var patched struct{ Response struct{ Patch []byte } } // decodes base64
	var patch []any
	if json.Unmarshal([]byte(body), &review) != nil || review.Response == nil {
		return body, nil
	}
	if json.Unmarshal([]byte(body), &patched) == nil && utiljson.Unmarshal(patched.Response.Patch, &patch) == nil {
		delete(review.Response, "patch")
	}
	for _, operation := range patch {
		data, _ := json.Marshal(operation) // with sorted keys, so op and path come before a long value
		operations = append(operations, edit.Unescape(string(data)))
	}
	data, _ := json.Marshal(review.Response) // no error for decoded JSON
	return edit.Unescape(string(data)), operations
}

// decidingCall returns the webhook call that is the evidence for a finding, such as the call that
// crashed or returned the faulty patch. It returns nil if there is none.
func decidingCall(f check.Finding) *check.Call {
	if f.Result == nil {
		return nil
	}
	if f.Operation != nil {
		return f.Operation.Call
	}
	for _, c := range append([]*check.Call{f.Result.Deciding()}, f.Result.Calls...) {
		if c != nil && c.Webhook == f.Webhook {
			return c
		}
	}
	return nil
}

// yamlOf returns the objects of a request as YAML. format gets each of them after its redaction.
func yamlOf(w Webhook, step check.Step, format func(check.Object) string) string {
	step.Body, step.Old = w.Redactor.Object(step.Body, step.Old), w.Redactor.Object(step.Old, nil)
	var parts []string
	add := func(comment string, object check.Object) {
		if edit.IsZero(object) && object["metadata"] == nil {
			return
		}
		if text := format(object); text != "" {
			parts = append(parts, comment+text)
		}
	}
	switch {
	case step.Verb == check.Patch:
		if changes := changesOf(step); changes != "" {
			parts = append(parts, changes)
		} else {
			add("# patch:\n", step.Body)
		}
		add("# stored:\n", step.Old)
	case step.Body != nil:
		add("", step.Body)
	default:
		add("", step.Old)
	}
	return strings.Join(parts, "")
}

// whole returns an object as YAML.
func whole(object check.Object) string {
	text, _ := tree.Marshal(object) // no error for decoded JSON
	return string(text)
}

// changesOf returns a line for each change that a patch makes to the stored object.
func changesOf(step check.Step) (lines string) {
	if step.Subresource == "scale" { // the patch applies to a Scale, not to step.Old
		return ""
	}
	for _, change := range edit.Diff(nil, step.Old, edit.Merged(step.Old, step.Body)) {
		lines += "# " + change.String() + "\n"
	}
	return lines
}

// shorten limits the length of a piece of evidence.
func shorten(text string) string { return reports.ShortenWithCount(text, 32<<10) }
