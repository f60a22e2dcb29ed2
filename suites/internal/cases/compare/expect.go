package compare

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// Variables returns the parts of a response that a table can refer to, in the conditions of
// expect.assert and as ${steps.ID}.
func Variables(a *client.Response) map[string]any {
	warnings := make([]any, len(a.Warnings))
	for i, w := range a.Warnings {
		warnings[i] = w
	}
	return map[string]any{"object": a.Object, "code": int64(a.Code), "headers": a.Headers, "warnings": warnings}
}

// Response compares a response with the expectations of a step, except for webhook calls, stored
// objects and audit events. An error means that the expectation itself is invalid: for example, a
// pattern or condition does not compile.
func Response(expect format.Expect, a *client.Response, s format.Strictness) ([]reports.Failure, error) {
	var found Results
	found.Add(checkOutcome(expect, a, s))
	if expect.Object != nil {
		expected, err := Normalize(expect.Object)
		found.Add(Subset("expect.object", expected, a.Object), err)
	}
	found.Add(checkAsserts("expect.assert", format.InStep, expect.Assert, Variables(a)))
	found.Add(Warnings(expect.Warnings, a.Warnings, s))
	isExpected := func(warning string) bool { return strings.Contains(warning, expect.Warned) }
	if expect.Warned != "" && !slices.ContainsFunc(a.Warnings, isExpected) {
		found.Add([]reports.Failure{Difference("expect.warned", "no warning contains this text", expect.Warned,
			a.Warnings)}, nil)
	}
	return found.Failures, found.Err
}

// Results collects the failures of several checks, and the first error.
type Results struct {
	Failures []reports.Failure
	Err      error
}

// Add adds the result of a check.
func (r *Results) Add(failures []reports.Failure, err error) {
	r.Failures = append(r.Failures, failures...)
	r.Err = cmp.Or(r.Err, err)
}

func checkOutcome(expect format.Expect, a *client.Response, s format.Strictness) ([]reports.Failure, error) {
	if expect.Denied != nil || expect.Invalid != nil {
		return checkRejection(expect, a), nil
	}
	if expect.Error != nil {
		if a.Succeeded() {
			return []reports.Failure{{
				Path: "expect.error", Message: fmt.Sprintf(
					"the request succeeded with code %d, but it should have failed", a.Code),
				Expected: YAML(expect.Error),
			}}, nil
		}
		if cluster.IsPanic(a) {
			return []reports.Failure{{
				Path: "expect.error", Message: "the API server panicked: " + a.Problem(), Expected: YAML(expect.Error),
			}}, nil
		}
		return Error(expect.Error, a, s)
	}
	if !a.Succeeded() {
		success := "2xx\n"
		if expect.Code != 0 {
			success = YAML(expect.Code)
		}
		return []reports.Failure{{
			Path: "expect", Message: fmt.Sprintf("the request failed with code %d: %s", a.Code, a.Problem()),
			Expected: success, Actual: YAML(a.Code),
		}}, nil
	}
	if expect.Code != 0 && expect.Code != a.Code {
		return []reports.Failure{Difference("expect.code", fmt.Sprintf("the code is %d", a.Code), expect.Code, a.Code)},
			nil
	}
	return nil, nil
}

// textOf returns the body of a response as YAML, or unchanged if it is not JSON.
func textOf(a *client.Response) string {
	if a.Object == nil {
		return string(a.Body)
	}
	return YAML(a.Object)
}

// Error compares the response to a failed request with expect.error.
func Error(want *format.ExpectError, a *client.Response, s format.Strictness) ([]reports.Failure, error) {
	var failures []reports.Failure
	if want.Code != 0 && want.Code != a.Code {
		failures = append(failures, reports.Failure{
			Path: "expect.error.code", Message: fmt.Sprintf("the code is %d: %s", a.Code, a.Problem()),
			Expected: YAML(want.Code), Actual: YAML(a.Code),
		})
	}
	status, err := decodeStatus(a)
	if err != nil {
		if want.Reason == "" && want.Message == "" && want.Details == nil && len(want.Causes) == 0 && !want.OnlyCauses {
			return failures, nil
		}
		return append(failures, reports.Failure{
			Path: "expect.error", Message: "the response is not a Status: " + err.Error(), Expected: YAML(want),
			Actual: textOf(a),
		}), nil
	}
	if want.Reason != "" && want.Reason != string(status.Reason) {
		failures = append(failures, Difference("expect.error.reason", "the reason is "+string(status.Reason),
			want.Reason,
			status.Reason))
	}
	if want.Message != "" {
		pattern, err := regexp.Compile(s.Pattern(want.Message))
		if err != nil {
			return nil, fmt.Errorf("expect.error.message: %w", err)
		}
		if !pattern.MatchString(status.Message) {
			failure := Difference("expect.error.message", "the message does not match the regular expression",
				want.Message, status.Message)
			if strings.Contains(status.Message, want.Message) {
				failure.Fix = "to match this text literally, write " + regexp.QuoteMeta(want.Message)
			}
			failures = append(failures, failure)
		}
	}
	details, err := checkDetails(want, status.Details, s)
	return append(failures, details...), err
}

func decodeStatus(a *client.Response) (*metav1.Status, error) {
	object, ok := a.Object.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("it is not a JSON object")
	}
	// The timeout filter of API servers sends a Status without a kind.
	if _, typed := object["kind"]; object["kind"] != "Status" && (typed || object["status"] != metav1.StatusFailure) {
		return nil, fmt.Errorf("its kind is %v", object["kind"])
	}
	status := &metav1.Status{}
	return status, runtime.DefaultUnstructuredConverter.FromUnstructured(object, status)
}

func checkDetails(
	want *format.ExpectError, details *metav1.StatusDetails, s format.Strictness,
) ([]reports.Failure, error) {
	if details == nil {
		details = &metav1.StatusDetails{}
	}
	var failures []reports.Failure
	if want.Details != nil {
		expected, err := Normalize(want.Details)
		if err != nil {
			return nil, fmt.Errorf("expect.error.details: %w", err)
		}
		actual, err := Normalize(details)
		if err != nil {
			return nil, fmt.Errorf("the response's details: %w", err)
		}
		failures = Subset("expect.error.details", expected, actual)
	}
	causes, err := checkCauses(want, append([]metav1.StatusCause{}, details.Causes...), s) // show [], not null
	return append(failures, causes...), err
}

// checkCauses looks for each expected cause. A cause of the response can match only one of them.
func checkCauses(
	want *format.ExpectError, causes []metav1.StatusCause, s format.Strictness,
) ([]reports.Failure, error) {
	fields, messages := make([]*regexp.Regexp, len(want.Causes)), make([]*regexp.Regexp, len(want.Causes))
	for i, cause := range want.Causes {
		var err error
		if fields[i], err = anchored(s.Pattern(regexp.QuoteMeta(cause.Field))); err != nil {
			return nil, fmt.Errorf("expect.error.causes[%d].field: %w", i, err)
		}
		if messages[i], err = regexp.Compile(s.Pattern(cause.Message)); err != nil {
			return nil, fmt.Errorf("expect.error.causes[%d].message: %w", i, err)
		}
	}
	assigned := assign(len(want.Causes), len(causes), func(i, j int) bool {
		cause, got := want.Causes[i], causes[j]
		return (cause.Field == "" || fields[i].MatchString(got.Field)) &&
			(cause.Reason == "" || cause.Reason == string(got.Type)) && messages[i].MatchString(got.Message)
	})
	var failures []reports.Failure
	for i, j := range assigned {
		if j < 0 {
			failures = append(failures, Difference(fmt.Sprintf("expect.error.causes[%d]", i),
				"no cause of the response matches", want.Causes[i], causes))
		}
	}
	count := len(causes)
	if s == format.Contract { // some versions validate twice, and then repeat a cause
		count = sets.New(causes...).Len()
	}
	if want.OnlyCauses && count > len(want.Causes) {
		failures = append(failures, Difference("expect.error.onlyCauses", "the response has unexpected causes",
			want.Causes, causes))
	}
	return failures, nil
}

// Warnings compares the warnings with the expected patterns, in order. If expected is nil, any
// warnings are allowed.
func Warnings(expected, actual []string, s format.Strictness) ([]reports.Failure, error) {
	if expected == nil {
		return nil, nil
	}
	patterns := make([]*regexp.Regexp, len(expected))
	for i, text := range expected {
		pattern, err := anchored(s.Pattern(text))
		if err != nil {
			return nil, fmt.Errorf("expect.warnings[%d]: %w", i, err)
		}
		patterns[i] = pattern
	}
	if len(patterns) != len(actual) {
		message := fmt.Sprintf("got %d warnings, want %d", len(actual), len(expected))
		failure := Difference("expect.warnings", message, expected, actual)
		if len(actual) == 0 {
			failure.Fix = "if all cases lack their warnings, check that the server and each proxy in front of it " +
				"forward Warning headers"
		}
		return []reports.Failure{failure}, nil
	}
	var failures []reports.Failure
	for i, pattern := range patterns {
		if !pattern.MatchString(actual[i]) {
			failures = append(failures, Difference(fmt.Sprintf("expect.warnings[%d]", i), "the warning is "+actual[i],
				expected[i], actual[i]))
		}
	}
	return failures, nil
}

// anchored compiles a pattern that must match the whole text.
func anchored(pattern string) (*regexp.Regexp, error) {
	return regexp.Compile(`\A(?s:` + pattern + `)\z`)
}

// YAML formats a value for failure messages.
func YAML(v any) string {
	data, err := tree.Marshal(secrets.Omit(v))
	if err != nil {
		return fmt.Sprintf("%v (%v)", v, err)
	}
	return strings.TrimSuffix(string(data), "\n")
}

// Stored compares the response to a request for the object at a path with expect.stored.
func Stored(path string, expected any, stored *client.Response) ([]reports.Failure, error) {
	const at = "expect.stored"
	switch {
	case stored.Code != http.StatusOK && stored.Code != http.StatusNotFound:
		return nil, fmt.Errorf("GET %s: %w", path, stored.CodeErr())
	case expected == false && stored.Code == http.StatusOK:
		return []reports.Failure{{Path: at, Message: "the object should not be stored", Actual: textOf(stored)}}, nil
	case expected == false:
		return nil, nil
	case stored.Code == http.StatusNotFound:
		return []reports.Failure{{Path: at, Message: "the object is not stored", Expected: YAML(expected)}}, nil
	case expected == true:
		return nil, nil
	}
	want, err := Normalize(expected)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at, err)
	}
	return Subset(at, want, stored.Object), nil
}
