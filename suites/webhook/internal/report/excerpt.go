package report

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file chooses the evidence that a terminal shows.

// excerptOf returns the essential evidence of a finding: where the webhook crashed, the faulty patch
// operation, the request, and for a failure its object. isRepeated means that the request has caused
// the finding more than once.
func excerptOf(w Webhook, f check.Finding, isRepeated bool) []reports.Evidence {
	r, level := f.Result, cmp.Or(f.Level, f.Check.Level)
	if r == nil || level == reports.LevelNote {
		return nil
	}
	excerpt := placeOf(f.StackTraces)
	add := func(title, text string) {
		excerpt = append(excerpt, reports.Evidence{Title: title, Text: shorten(strings.TrimRight(text, "\n"))})
	}
	if last := stacktrace.LastLines(r.LastOutput); last != "" && f.Place() == "" {
		add("its last output", last)
	}
	if f.Operation != nil {
		add("the faulty operation", operationText(*f.Operation))
	}
	if f.Input.Sample == nil {
		f.Input = r.Input
	}
	brief := func(object check.Object) string { return briefObject(f, object) }
	switch {
	case r.Title == "":
	case r.Defect == check.EndsProcess && (level != reports.LevelFailure || !isRepeated):
		add("the last request, which may not be the cause: "+titleOf(f), "")
	case r.Broken != nil && !r.Broken.HasConnected():
		add("the request did not reach the program", "")
	case level != reports.LevelFailure || r.Defect == check.NotServed:
		add(titleOf(f), "")
	case r.IsForReader() && f.Input.Sample != nil:
		add(titleOf(f), "")
		add(otherObject, yamlOf(w, check.Creation(f.Input.Object()), brief))
	default:
		add(titleOf(f), yamlOf(w, r.Step, brief))
	}
	if f.ShowsCase && w.CaseWriter.AcceptingCase(f) != "" {
		add("if that is deliberate, add the case that --all shows", "")
	}
	if f.ShowsRegression && f.Case != "" {
		add(regressionTitle, f.Case)
	}
	if f.IsCrash() && isBypassed(f) {
		add("with failurePolicy Ignore, a cluster admits the request without the webhook", "")
	}
	return excerpt
}

// placeOf returns a line with the place of some stack traces, or nothing if it is not known.
func placeOf(traces stacktrace.List) []reports.Evidence {
	if traces.Place() == "" {
		return nil
	}
	return []reports.Evidence{{Title: "at " + reach.Cut(traces.Place())}}
}

// withException appends the exception of some stack traces to a message that lacks it.
func withException(message string, traces stacktrace.List) string {
	if strings.Contains(message, strings.TrimPrefix(traces.Exception(), "panic: ")) {
		return message
	}
	return message + "; " + reach.Cut(traces.Exception())
}

// htmlPage matches an HTML page at the end of a message.
var htmlPage = regexp.MustCompile(`(?is)<(!doctype )?html\b.*`)

// headline returns a redacted message without an HTML page, and without JSON's escapes for HTML.
func headline(message string) string {
	return htmlPage.ReplaceAllString(edit.Unescape(message), "(an HTML page)")
}

// briefObject returns an object of a finding as YAML, without what the title says and what Gatehouse
// has added.
func briefObject(f check.Finding, object check.Object) string {
	if f.Operation == nil || !f.Operation.Replaces() { // such an operation may have removed the token
		object = workloads.WithoutToken(object)
	}
	if s := f.Input.Sample; s != nil && object["kind"] == s.Object["kind"] {
		object = edit.Without(edit.Without(object, "apiVersion"), "kind")
		if edit.NameOf(object) == edit.NameOf(s.Object) && !f.Input.Edits.Touch("metadata") {
			object = edit.Without(object, "metadata", "name")
		}
	}
	if strings.HasPrefix(edit.NamespaceOf(object), check.Namespace) {
		object = edit.Without(object, "metadata", "namespace")
	}
	if len(edit.Leaves(object["metadata"])) == 0 {
		object = edit.Without(object, "metadata")
	}
	if len(object) == 0 {
		return ""
	}
	if f.Input.IsEdited() && !f.Input.IsBatch {
		return cutAround(object, f.Input.Edits[0].Subject())
	}
	return cutAround(object, edit.ParseField(object, f.Field))
}

// cutAround returns an object as YAML. While that is long, it shortens what lies beside the path to
// one field: first it folds deep structs and lists, and then it leaves fields out.
func cutAround(object check.Object, field edit.Path) string {
	const maxLines, minDepth, maxDepth = 12, 2, 6
	isLong := func() bool { return strings.Count(whole(object), "\n") > maxLines }
	for depth := maxDepth; depth >= minDepth && isLong(); depth-- {
		var folds edit.Edits
		for _, leaf := range edit.Leaves(object) {
			isInField := len(field) > 0 && leaf.HasPrefix(field)
			if len(leaf) > depth && !isInField && !field.HasPrefix(leaf[:depth]) {
				folds = append(folds, edit.Edit{Op: edit.Set, Path: leaf[:depth], Value: "…"})
			}
		}
		object = folds.Apply(object)
	}
	remark := ""
	for depth := 0; depth < len(field) && isLong(); depth++ {
		parent, name := field[:depth], field[depth]
		siblings, _ := parent.Get(object).(check.Object)
		for sibling := range siblings {
			if sibling != name && siblings[name] != nil {
				object, remark = edit.Without(object, parent.Child(sibling)...), "# and other fields\n"
			}
		}
	}
	return whole(object) + remark
}
