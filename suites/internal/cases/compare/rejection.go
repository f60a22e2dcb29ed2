package compare

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

var (
	// denial matches the message of a policy or webhook that denied a request, and captures the
	// reason.
	denial = regexp.MustCompile(`(?s) denied (?:the )?request(?:: | without explanation)(.*)`)
	// policyFailure matches the messages of policies that failed. API servers report them as
	// denials too. A mutating policy cannot deny, so each of its rejections is such a failure.
	policyFailure = regexp.MustCompile(`(?s)^policy ['"][^'"]*['"] .*denied request: |denied request: ` +
		`(expression '.*' resulted in error: |compilation error: |failed messageExpression: |failed to configure |` +
		`validation failed due to running out of cost budget)`)
	// missingParam matches a denial because of parameterNotFoundAction: Deny.
	missingParam = regexp.MustCompile("failed to configure binding: no params found for policy binding with `Deny`")
)

// IsPolicyFailure reports whether the message of a denial says that a policy could not be evaluated.
func IsPolicyFailure(message string) bool {
	return policyFailure.MatchString(message) && !missingParam.MatchString(message)
}

// checkRejection checks expect.denied and expect.invalid: that the request was rejected for this
// reason, with a message that contains the expected text.
func checkRejection(expect format.Expect, a *client.Response) []reports.Failure {
	path, text, outcome := "expect.denied", expect.Denied, "denied"
	if expect.Invalid != nil {
		path, text, outcome = "expect.invalid", expect.Invalid, "invalid"
	}
	if a.Succeeded() {
		failure := reports.Failure{Path: path, Message: "the request was allowed, but it should have been " + outcome}
		if len(a.Warnings) > 0 {
			failure.Fix = "if a warning is enough, expect {warned: TEXT}: the warning was " + a.Warnings[0]
		}
		return []reports.Failure{failure}
	}
	message := a.Problem()
	isDenied, isInvalid := denial.MatchString(message), a.Field("reason") == string(metav1.StatusReasonInvalid)
	failure := reports.Failure{Path: path}
	switch {
	case expect.Invalid != nil && (isDenied || !isInvalid):
		failure.Message = fmt.Sprintf("the request failed with code %d, but not because the object is invalid: %s",
			a.Code, message)
		if strings.Contains(message, "unknown field") {
			failure.Fix = "correct the field, or expect {error: {code: 400, message: unknown field}}"
		}
	case expect.Denied != nil && !isDenied:
		failure.Message = fmt.Sprintf("no policy denied the request. It failed with code %d: %s", a.Code, message)
		if isInvalid {
			failure.Fix = "correct the object: the API server evaluates validating policies only for valid objects"
		}
	case expect.Denied != nil && IsPolicyFailure(message):
		failure.Message = "the policy failed instead of denying the request: " + message
		failure.Fix = "correct the expression, for example for objects without an optional field"
	case expect.Denied != nil && *text == "" && missingParam.MatchString(message):
		failure.Message = "no validation ran, because the binding finds no param: " + message
		failure.Fix = "add the param or correct its name; if it must be missing, expect {denied: no params found}"
	case strings.Contains(message, *text) && !strings.Contains(withoutFailedRules(a), *text):
		failure.Message = "the CRD validation rule with this message could not be evaluated: " + message
		failure.Fix = "correct the rule, for example with has() for optional fields"
	case expect.Denied != nil && !strings.Contains(denial.FindStringSubmatch(message)[1], *text):
		// Search only the reason of the denial. The rest of the error contains the name of the
		// policy and words that are in every denial, which could match by accident.
		failure = Difference(path, "the message does not contain this text", *text, denial.FindStringSubmatch(message)[1])
	case !strings.Contains(message, *text):
		failure = Difference(path, "the message does not contain this text", *text, message)
	default:
		return nil
	}
	return []reports.Failure{failure}
}

// withoutFailedRules returns the error message of a failed request without the messages of CRD
// validation rules that could not be evaluated. The API server appends such a rule's message to the
// evaluation error, so a broken rule would otherwise look as if it had rejected the object.
func withoutFailedRules(a *client.Response) string {
	message := a.Problem()
	var status metav1.Status
	if json.Unmarshal(a.Body, &status) != nil || status.Details == nil {
		return message
	}
	for _, cause := range status.Details.Causes {
		if i := strings.Index(cause.Message, " evaluating rule: "); i >= 0 {
			message = strings.Replace(message, cause.Message[i:], "", 1)
		}
	}
	return message
}

// IsPolicy reports whether a step in fakeapi's decision record is about an admission policy, rather
// than a webhook or a built-in plugin.
func IsPolicy(step decision.Step) bool {
	return step.Configuration != "" && strings.HasSuffix(step.Plugin, "AdmissionPolicy")
}

// Skipped checks expect.skipped: according to fakeapi's decision records, the named policy did not
// apply to the request. If name is empty, no policy may have applied.
func Skipped(name string, records []decision.Record) []reports.Failure {
	isKnown := name == ""
	for _, record := range records {
		for _, step := range record.Steps {
			if !IsPolicy(step) || (name != "" && step.Configuration != name) {
				continue
			}
			isKnown = true
			if step.Outcome != decision.Skipped {
				message := fmt.Sprintf("the policy %s applies to the request", step.Configuration)
				return []reports.Failure{{Path: "expect.skipped", Message: message}}
			}
		}
	}
	if !isKnown {
		message := fmt.Sprintf("the API server has no bound policy with the name %q", name)
		return []reports.Failure{{Path: "expect.skipped", Message: message}}
	}
	return nil
}

// IsDenial reports whether an error message says that a policy or a webhook denied the request.
func IsDenial(message string) bool { return denial.MatchString(message) }
