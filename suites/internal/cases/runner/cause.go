package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file finds out which cases fail because of the same bug in the server, so that reports can
// group them.

var (
	// inReview matches the path of an expectation about an AdmissionRequest. It captures the path in the
	// request, and its first field.
	inReview = regexp.MustCompile(`^expect\.calls[\[\]\d]+\.(request\.(\w+).*)`)
	// ofExpression matches the evaluation and compilation errors of CEL expressions. It captures
	// the first line of the first error.
	ofExpression = regexp.MustCompile(`(?:resulted in error|ERROR: <input>:\d+:\d+): (.*?)(?:, expression '|\]?(?:\n|$))`)
	// goStruct matches a pointer to a struct as fmt prints it, such as the user "&{alice ...}" in
	// an error message.
	goStruct = regexp.MustCompile(`&\{(\$\{case\}|[^{}])*\}`)
	// kindName matches a kind with its version, in the two forms that Kubernetes prints.
	kindName = regexp.MustCompile(`\S*, Kind=\w+|kind=\w+, apiVersion=[^\s)]+`)
	// generatedName matches a name that is made for one case or one run.
	generatedName = regexp.MustCompile(`[-\w.]*(\$\{\w+\}|` + regexp.QuoteMeta(format.ParamsDomain) + `)([-\w.]*\w)?`)
	// uniqueID matches the numbers by which the errors of equal requests can differ, such as UIDs and ports.
	uniqueID = regexp.MustCompile(`\b[0-9a-f]*[0-9][0-9a-f]*(-[0-9a-f]+)*\b|\b[a-f]{8}(-[0-9a-f]+){4}\b`)
)

// causeOf returns Failure.Cause for the first failure of a conformance case: a text without
// case-specific names, which is equal for cases that probably fail because of the same bug.
// rejection is the error message of the failed request, or "".
func causeOf(r *run, err error, rejection string) string {
	if len(r.journal.failures) == 0 {
		if reason := reasonOf(err); reason != "" {
			return reason
		}
	}
	hasResponse := r.last != nil && r.last.got != nil
	switch {
	case r.journal.secretParts.Has(r.journal.part):
		return ""
	case hasResponse && len(r.journal.failures) > 0:
		return causeOfMismatch(r, cmp.Or(rejection, "no message"))
	case hasResponse && cluster.CodeOf(err) == r.last.got.Code:
		return causeOfCode(r.last.got.Code, r.journal.redactor().Text(r.last.got.Problem()), r.vars)
	}
	return generalize(rejection, r.vars)
}

// reasonOf returns why a case ended in an error, without the resource that it requested or waited
// for. It returns "" if only the message has the reason.
func reasonOf(err error) string {
	for _, reason := range []error{
		errInterrupted, cluster.ErrOutage, cluster.ErrTooSlow, cluster.ErrNoEffect, ErrCannotWait, errOnlyWithCase,
		errAlsoWithout,
	} {
		if errors.Is(err, reason) {
			return reason.Error()
		}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "a request or a wait timed out"
	case cluster.IsAborted(err):
		return "the API server aborts a request"
	}
	return ""
}

// causeOfCode returns the cause for a response that does not depend on what was requested.
func causeOfCode(code int, message string, vars format.Vars) string {
	return fmt.Sprintf("a request gets %d: %s", code, generalize(message, vars))
}

// causeOfMismatch is the part of causeOf for a response that does not meet an expectation.
func causeOfMismatch(r *run, rejection string) string {
	f := r.journal.failures[0]
	ending, _ := endingOfMismatch(r.last)
	got, field := r.last.got, inReview.FindStringSubmatch(f.Path)
	isDenial := compare.IsDenial(rejection) && !compare.IsPolicyFailure(rejection)
	// If the step expects an error without a code, only its other fields show that this is another error.
	differsWithoutCode := strings.HasPrefix(f.Path, "expect.error.") && r.last.expect.Error.Code == 0
	isOtherError := isUnexpected(r.last.expect, got) || differsWithoutCode
	switch absent := absentField(f, r.last.calls); {
	case absent != "":
		return "the review lacks request." + absent
	case field != nil && f.Actual == "" && (field[1] == "request."+field[2] || !isObjectField(field[2])):
		return "the review lacks " + field[1]
	case field != nil && !isObjectField(field[2]):
		return "the review has a wrong " + field[1]
	case isOtherError && ofExpression.MatchString(rejection):
		return "an expression fails: " + generalize(ofExpression.FindStringSubmatch(rejection)[1], r.vars)
	case isOtherError && !isDenial && cluster.IsUnavailable(got.Code):
		return causeOfCode(got.Code, rejection, r.vars)
	case got.Status().Reason == metav1.StatusReasonAlreadyExists: // an earlier request was wrongly allowed
	case f.Path == "expect.error" && !got.Succeeded() && got.Field("kind") != "Status":
		return "an error is not a Status object"
	case f.Path == "expect.warnings" && len(got.Warnings) == 0 && len(r.c.Mechanisms) > 0:
		var names []string
		for _, m := range r.c.Mechanisms {
			names = append(names, string(m))
		}
		return "the response lacks the warnings of " + reports.JoinAnd(names)
	case f.Path == "expect.error.code" && ending == Mismatch, f.Path == "expect.error.reason":
		name := strings.TrimPrefix(f.Path, "expect.error.")
		rejecter := generalize(rejecterOf(r.last), r.vars)
		return fmt.Sprintf("%s: the error has the %s %s, not %s", rejecter, name, f.Actual, f.Expected)
	case isOtherError && !isDenial && got.Code == http.StatusUnprocessableEntity:
		return "the object is invalid: " + generalize(rejection, r.vars) // the message names the field
	case isOtherError && !isDenial:
		// Include the message, because unrelated errors often have the same code and reason.
		request := generalize(r.last.action.shape(), r.vars)
		return fmt.Sprintf("%s gets %d: %s", request, got.Code, generalize(rejection, r.vars))
	}
	return Describe(r.c).TableCause() // many different bugs lead to a missing call or a wrong object
}

// symptomOf returns Failure.Symptom for a redacted failure.
func symptomOf(r *run, f reports.Failure) string {
	switch last := r.last; {
	case last == nil || last.got == nil:
	case f.Path == "expect" && !last.got.Succeeded():
		return "denied, but must be allowed"
	case last.got.Succeeded() && slices.Contains([]string{"expect.error", "expect.denied", "expect.invalid"}, f.Path):
		return "allowed, but must be denied"
	case f.Path == "expect.calls" && len(last.calls) == 0:
		return "no webhook was called"
	case f.Path == "expect.calls" && len(last.expect.Calls) == 0:
		return "a webhook was called, but must not be"
	case strings.HasPrefix(f.Path, "expect.assert"):
		return "an assertion about the response is false"
	}
	message, _, _ := strings.Cut(f.Message, "\n")
	field := strings.TrimPrefix(strings.TrimPrefix(f.Path, "expect"), ".")
	text := WithoutNames(strings.TrimPrefix(field+": "+message, ": "), r.vars)
	return generatedName.ReplaceAllString(text, "*")
}

// generalize replaces the details that differ between cases, such as names, kinds, UIDs and ports, in
// an error message by "*".
func generalize(message string, vars format.Vars) string {
	message = WithoutNames(message, vars)
	for _, detail := range []*regexp.Regexp{goStruct, kindName, generatedName, uniqueID} {
		message = detail.ReplaceAllString(message, "*")
	}
	return message
}

// absentField returns the name of a standard AdmissionRequest field, such as uid, that the failure
// mentions and that is missing from one of the calls. It returns "" if there is no such field.
func absentField(f reports.Failure, calls []compare.Call) string {
	if !strings.HasPrefix(f.Path, "expect.calls") {
		return ""
	}
	named := strings.FieldsFunc(f.Path+" "+f.Message, func(r rune) bool { return !unicode.IsLetter(r) })
	for _, name := range []string{
		"uid", "kind", "resource", "requestKind", "requestResource", "operation", "userInfo", "dryRun", "options",
	} {
		isAbsent := func(c compare.Call) bool { return c.Request()[name] == nil && c.Request()["operation"] != "CONNECT" }
		if slices.Contains(named, name) && slices.ContainsFunc(calls, isAbsent) {
			return name
		}
	}
	return ""
}

// isObjectField reports whether a field of an AdmissionRequest holds an object, whose content depends on the case.
func isObjectField(name string) bool { return name == "object" || name == "oldObject" }

// rejecterOf returns "webhook" or "policy", depending on which rejected the request. If the error
// names neither, it returns a description of the request (see action.shape).
func rejecterOf(last *lastRequest) string {
	kind, _ := cluster.WebhookOrPolicyIn(last.got.Problem())
	return cmp.Or(kind, last.action.shape())
}

// shape describes a request without its names and its body, such as "PATCH deployments/scale dryRun".
func (a *action) shape() string {
	target, _, _ := strings.Cut(a.request.Path, "?")
	if a.resource.Resource != "" {
		subresource, isForObject := strings.CutPrefix(target, a.resource.Path(a.namespace, a.name, ""))
		target = a.resource.Resource
		if isForObject {
			target += subresource
		}
	}
	words := []string{a.request.Method, target}
	if a.request.Method == http.MethodPatch {
		words = append(words, a.request.ContentType)
	}
	if a.name == "" {
		words = append(words, "without a name")
	}
	if a.request.User != nil {
		words = append(words, "as another user")
	}
	return strings.Join(append(words, slices.Sorted(maps.Keys(a.request.Query))...), " ")
}

// objectInMessage matches the part of an error that names the object of the request.
var objectInMessage = regexp.MustCompile(`\S+ "[^"]*" is (forbidden|invalid): `)

// WithoutNames makes the messages of different cases comparable. It replaces the case's unique name
// and webhook URLs with placeholders, and removes prefixes such as `pods "a" is forbidden: `.
func WithoutNames(message string, vars format.Vars) string {
	for _, address := range vars.Webhooks {
		message = strings.ReplaceAll(message, cmp.Or(address.URL, address.Path), "${webhook}")
	}
	return strings.ReplaceAll(objectInMessage.ReplaceAllString(message, ""), vars.Case, "${case}")
}
