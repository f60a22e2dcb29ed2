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

// This file finds out which cases show the same mistake of a server, so that reports can show them as one.

var (
	// inReview matches the path of an expectation about an AdmissionRequest. It captures the path in the
	// request, and its first field.
	inReview = regexp.MustCompile(`^expect\.calls[\[\]\d]+\.(request\.(\w+).*)`)
	// ofExpression matches the errors of expressions, and captures the first line of the first one.
	ofExpression = regexp.MustCompile(`(?:resulted in error|ERROR: <input>:\d+:\d+): (.*?)(?:, expression '|\]?(?:\n|$))`)
	// goStruct matches a value as Go prints it, such as the user of a request.
	goStruct = regexp.MustCompile(`&\{(\$\{case\}|[^{}])*\}`)
	// uniqueID matches the numbers by which the errors of equal requests can differ, such as UIDs and ports.
	uniqueID = regexp.MustCompile(`\b[0-9a-f]*[0-9][0-9a-f]*(-[0-9a-f]+)*\b|\b[a-f]{8}(-[0-9a-f]+){4}\b`)
)

// causeOf returns the value of Failure.Cause for the first failure of a fixture. rejection is the error of its
// request, or "".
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
		// Most errors have the same code and reason, so errors with different messages stay apart too.
		return fmt.Sprintf("%s gets %d: %s", r.last.action.shape(), got.Code, generalize(rejection, r.vars))
	}
	// Many different mistakes lead to a missing call or to a wrong object.
	return fmt.Sprintf("%s with code %d in %s", WithoutNames(f.Path, r.vars), got.Code, strings.Join(r.c.Behaviors, ", "))
}

// generalize returns an error without what differs between cases.
func generalize(message string, vars format.Vars) string {
	return uniqueID.ReplaceAllString(goStruct.ReplaceAllString(WithoutNames(message, vars), "&{}"), "N")
}

// absentField returns a field that each AdmissionRequest has, but that a call lacks, if the failed expectation
// or condition names it. Otherwise, it returns "".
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

// rejecterOf returns the kind of rule that has rejected a request. If the error names none, it describes the request.
func rejecterOf(last *lastRequest) string {
	kind, _ := cluster.RuleIn(last.got.Problem())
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

// WithoutNames returns a message in a form that is the same for all cases.
func WithoutNames(message string, vars format.Vars) string {
	for _, address := range vars.Webhooks {
		message = strings.ReplaceAll(message, cmp.Or(address.URL, address.Path), "${webhook}")
	}
	return strings.ReplaceAll(objectInMessage.ReplaceAllString(message, ""), vars.Case, "${case}")
}
