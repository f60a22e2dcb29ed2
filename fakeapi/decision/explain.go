package decision

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Explain returns a text that explains a decision. The first line is about the request and its
// result. Below it, each step has a line with its result and the reason, followed by its webhook
// call, changes and warnings. The text does not end with a newline, and is safe to print: it has no
// other control characters than newline and tab.
func Explain(record Record) string {
	var text strings.Builder
	text.WriteString(headline(record))
	if len(record.Steps) == 0 {
		text.WriteString("\n  no webhook or policy was considered")
	}
	section := ""
	for _, step := range record.Steps {
		if s := sectionOf(step); s != section {
			section = s
			text.WriteString("\n  " + section)
		}
		text.WriteString("\n    " + step.stepName() + ": " + step.result())
		for _, line := range step.details() {
			text.WriteString("\n      " + line)
		}
	}
	return strings.Map(replaceControl, text.String())
}

// replaceControl replaces the characters with which a quoted message could control a terminal.
func replaceControl(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return unicode.ReplacementChar
	}
	return r
}

// headline returns the first line, for example:
//
//	CREATE configmaps default/probe (v1 ConfigMap) by alice: rejected: ... [Audit-ID 5f2...]
func headline(record Record) string {
	request := record.Request
	var text strings.Builder
	text.WriteString(request.Operation + " " + resourceName(request.Resource, request.Subresource))
	switch {
	case request.Namespace != "" && request.Namespace != request.Name:
		text.WriteString(" " + request.Namespace + "/" + request.Name)
	case request.Name != "":
		text.WriteString(" " + request.Name)
	}
	text.WriteString(" (" + kindName(request.Kind) + ")")
	if request.User != "" {
		text.WriteString(" by " + request.User)
	}
	if request.DryRun {
		text.WriteString(", dry run")
	}
	switch {
	case !record.Allowed:
		text.WriteString(strings.TrimSuffix(": rejected: "+record.Error, ": "))
	case slices.ContainsFunc(record.Steps, func(s Step) bool { return s.isValidation() && s.Outcome == Denied }):
		text.WriteString(": allowed by admission, but the object is invalid") // the step has the reason
	case record.Failure != "":
		text.WriteString(": allowed by admission, but it failed: " + record.Failure)
	default:
		text.WriteString(": allowed")
	}
	if record.AuditID != "" {
		text.WriteString(" [Audit-ID " + record.AuditID + "]")
	}
	return text.String()
}

func resourceName(resource schema.GroupVersionResource, subresource string) string {
	name := resource.Resource
	if resource.Group != "" {
		name += "." + resource.Group
	}
	if subresource != "" {
		name += "/" + subresource
	}
	return name
}

func kindName(kind schema.GroupVersionKind) string {
	return kind.GroupVersion().String() + " " + kind.Kind
}

// sectionOf returns the heading for a step.
func sectionOf(step Step) string {
	section := string(step.Phase)
	if step.Round > 0 {
		section += ", reinvocation"
	}
	if step.Attempt > 1 {
		section += fmt.Sprintf(", attempt %d", step.Attempt)
	}
	return section
}

// stepName returns the name of the webhook, policy or plugin.
func (s Step) stepName() string {
	switch {
	case s.Configuration == "":
		return s.Plugin
	case s.isValidation():
		return "CRD " + s.Configuration
	case s.isWebhook():
		return fmt.Sprintf("webhook %s (configuration %s)", s.Name, s.Configuration)
	case s.Name == "", s.Name == s.Configuration:
		return "policy " + s.Configuration
	default:
		return fmt.Sprintf("policy %s (binding %s)", s.Configuration, s.Name)
	}
}

func (s Step) isWebhook() bool { return strings.HasSuffix(s.Plugin, "Webhook") }

// isValidation reports whether the step is the validation of a custom resource.
func (s Step) isValidation() bool { return s.Plugin == "CustomResourceDefinition" }

// result returns the result of the step and the reason.
func (s Step) result() string {
	if s.isValidation() {
		if s.Outcome == Allowed {
			return "the object is valid"
		}
		return "the object is invalid: " + s.Reason
	}
	reason := ""
	if s.Reason != "" {
		reason = ": " + s.Reason
	}
	switch s.Outcome {
	case Skipped:
		if s.isWebhook() {
			return "not called" + reason
		}
		return "does not apply" + reason
	case Allowed:
		// Here the reason explains why the step ran, not why it allowed the request.
		because := ""
		if s.Reason != "" {
			because = " (" + s.Reason + ")"
		}
		if len(s.Changes) > 0 {
			return s.action() + because + ": changed the object"
		}
		return s.action() + because + ": allowed the request"
	case Denied:
		return s.action() + ": denied the request" + reason
	case FailedOpen:
		return s.action() + ": failed, and failurePolicy Ignore lets the request pass" + reason
	case Failed:
		return s.action() + ": failed, so the request was rejected" + reason
	default:
		return string(s.Outcome) + reason
	}
}

// action returns the words that say what happened to the webhook, policy or plugin of the step,
// such as "called" or "applied".
func (s Step) action() string {
	switch {
	case s.Reinvoked != "" && s.isWebhook():
		return "called again, because " + s.Reinvoked
	case s.Reinvoked != "":
		return "applied again, because " + s.Reinvoked
	case s.Call != nil:
		return "called"
	case s.isWebhook():
		return "not called"
	case s.Configuration == "":
		return "checked"
	default:
		return "applied"
	}
}

// details returns the lines below the line of a step.
func (s Step) details() []string {
	var lines []string
	if s.Call != nil {
		lines = append(lines, s.Call.line())
	}
	if s.Matched != "" && s.Call != nil && s.Outcome != Allowed {
		lines = append(lines, "called because "+s.Matched+" matches")
	}
	isFalse := sets.New[string]() // the validations that are false, as "param path"
	for _, evaluation := range s.Evaluations {
		if evaluation.Result == False {
			isFalse.Insert(evaluation.Param + " " + parentPath(evaluation.Expression))
		}
	}
	printed := sets.New[string]() // avoids duplicates: message expressions evaluate the variables again
	for _, evaluation := range s.Evaluations {
		isSent := isFalse.Has(evaluation.Param + " " + parentPath(evaluation.Expression))
		if strings.HasSuffix(evaluation.Expression, ".messageExpression") && (!isSent || evaluation.Result != Error) {
			continue // the line of the step has the message, if there is one
		}
		own := evaluation.lines()
		if text := strings.Join(own, "\n"); !printed.Has(text) {
			lines = append(lines, own...)
			printed.Insert(text)
		}
	}
	for _, change := range s.Changes {
		lines = append(lines, "change: "+change)
	}
	for _, warning := range s.Warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}

// parentPath removes the last field from the path of an expression. For example, it returns
// spec.validations[0] for spec.validations[0].messageExpression.
func parentPath(expression string) string {
	return strings.TrimSuffix(expression, path.Ext(expression))
}

// lines returns a heading that names the expression, and a line for each of its parts, for example:
//
//	validations[0].expression:
//	  object.spec.replicas <= params.max: 7 <= 5 is false
func (e Evaluation) lines() []string {
	heading := strings.TrimPrefix(e.Expression, "spec.")
	if strings.HasPrefix(e.Expression, "spec.versions[") {
		if e.Result == True { // a CRD may have hundreds of validation rules
			return nil
		}
		heading = cmp.Or(e.Field, "the object") // the path of a validation rule is long
	}
	if e.Param != "" {
		heading += ", with the param " + e.Param
	}
	lines := []string{heading + ":"}
	for _, part := range e.Parts {
		line := "  " + part.Expression
		if part.Filled != "" {
			line += ": " + part.Filled
		}
		if part.Failed {
			line += " failed: " + part.Value
		} else {
			line += " is " + part.Value
		}
		lines = append(lines, line)
	}
	if strings.HasPrefix(e.Expression, "spec.mutations[") && e.Result == Value && e.Changed == nil {
		lines = append(lines, "  changes nothing")
	}
	if len(lines) == 1 {
		return nil
	}
	return lines
}

// line returns the line for a webhook call, for example:
//
//	POST https://127.0.0.1:8443/?timeout=10s, a v1 review of apps/v1 Deployment: 200 after 3ms
func (c Call) line() string {
	line := fmt.Sprintf("POST %s, a %s review of %s: ", c.URL, c.ReviewVersion, kindName(c.Kind))
	if c.Status == 0 {
		line += "no response"
	} else {
		line += fmt.Sprint(c.Status)
	}
	return line + " after " + roundDuration(c.Duration).String()
}

// roundDuration rounds a duration to a precision that is easy to read.
func roundDuration(d time.Duration) time.Duration {
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond)
	case d >= time.Millisecond:
		return d.Round(100 * time.Microsecond)
	default:
		return d.Round(time.Microsecond)
	}
}
