package runner

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"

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
	// uniqueID matches the numbers by which the errors of equal requests can differ, such as UIDs and ports.
	uniqueID = regexp.MustCompile(`\b[0-9a-f]*[0-9][0-9a-f]*(-[0-9a-f]+)*\b|\b[a-f]{8}(-[0-9a-f]+){4}\b`)
)

// causeOf returns Failure.Cause for the first failure of a conformance case: a text without
// case-specific names, which is equal for cases that probably fail because of the same bug.
// rejection is the error message of the failed request, or "".
func causeOf(r *run, err error, rejection string) string {
	if r.journal.secretParts.Has(r.journal.part) {
		return ""
	}
	for _, cause := range []error{cluster.ErrNoEffect, errOnlyWithCase} {
		if len(r.journal.failures) == 0 && errors.Is(err, cause) {
			return cause.Error()
		}
	}
	if r.last == nil || r.last.got == nil || len(r.journal.failures) == 0 {
		return WithoutNames(rejection, r.vars)
	}
	f := r.journal.failures[0]
	ending, _ := endingOfMismatch(r.last)
	got, field := r.last.got, inReview.FindStringSubmatch(f.Path)
	isDenial := compare.IsDenial(rejection) && !compare.IsPolicyFailure(rejection)
	switch absent := absentField(f, r.last.calls); {
	case absent != "":
		return "the review lacks request." + absent
	case field != nil && f.Actual == "" && (field[1] == "request."+field[2] || !isObjectField(field[2])):
		return "the review lacks " + field[1]
	case field != nil && !isObjectField(field[2]):
		return "the review has a wrong " + field[1]
	case isUnexpected(r.last.expect, got) && ofExpression.MatchString(rejection):
		return "an expression fails: " + generalize(ofExpression.FindStringSubmatch(rejection)[1], r.vars)
	case f.Path == "expect.warnings" && len(got.Warnings) == 0:
		return fmt.Sprint("the response lacks the warnings of ", r.c.Mechanisms)
	case f.Path == "expect.error.code" && ending == Mismatch, f.Path == "expect.error.reason":
		return fmt.Sprintf("%s is %s, not %s, for %s", f.Path, f.Actual, f.Expected, rejecterOf(r.last))
	case isUnexpected(r.last.expect, got) && !isDenial && got.Code == http.StatusUnprocessableEntity:
		return "the object is invalid: " + generalize(rejection, r.vars) // the message names the field
	case isUnexpected(r.last.expect, got) && !isDenial:
		// Include the message, because unrelated errors often have the same code and reason.
		return fmt.Sprintf("%s gets %d: %s", r.last.action.shape(), got.Code, generalize(rejection, r.vars))
	}
	// Many different bugs lead to a missing call or a wrong object, so group only the cases that
	// test the same behaviors.
	return fmt.Sprintf("%s with code %d in %s", WithoutNames(f.Path, r.vars), got.Code, strings.Join(r.c.Behaviors, ", "))
}

// generalize removes the details that differ between cases, such as names, UIDs and ports, from an
// error message.
func generalize(message string, vars format.Vars) string {
	return uniqueID.ReplaceAllString(goStruct.ReplaceAllString(WithoutNames(message, vars), "&{}"), "N")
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
