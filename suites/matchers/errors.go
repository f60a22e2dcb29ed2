package matchers

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/format"
	"github.com/onsi/gomega/types"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
)

// BeDeniedBy succeeds if the actual value is an error that says that an admission webhook or an
// admission policy denied a request. name is the name of the webhook (not of its configuration), of
// the policy, or of the policy's binding. A failed call of a webhook does not count as a denial,
// and neither does an error in the expression of a policy.
func BeDeniedBy(name string) ErrorMatcher {
	return ErrorMatcher{
		description: fmt.Sprintf("be denied by %q", name),
		find: func(status metav1.Status) []string {
			if parts := denial.FindStringSubmatch(status.Message); parts != nil && name != "" &&
				slices.Contains(parts[1:4], name) && !compare.IsPolicyFailure(status.Message) {
				return parts[4:]
			}
			return nil
		},
	}
}

// denial matches the message of a denial, which is the only place where an API server says who
// denied the request. The submatches are the names of the webhook, the policy and the binding, and
// the reason that they gave.
var denial = regexp.MustCompile(`(?s)(?:admission webhook "([^"]+)" denied the request|` +
	`(?:ValidatingAdmissionPolicy|policy) ['"]([^'"]+)['"](?: with binding '([^']+)')? denied request)(?:: (.*))?`)

// HaveInvalidField succeeds if the actual value is an error with the reason Invalid, and one of its causes
// is the field with this path, such as "spec.containers[0].image". Such errors come from the validation
// of built-in kinds and custom resources, and from webhooks that return apierrors.NewInvalid.
func HaveInvalidField(path string) ErrorMatcher {
	return ErrorMatcher{
		description: fmt.Sprintf("have the invalid field %q", path),
		find: func(status metav1.Status) (messages []string) {
			if status.Reason != metav1.StatusReasonInvalid || status.Details == nil {
				return nil
			}
			for _, cause := range status.Details.Causes {
				if cause.Field == path {
					messages = append(messages, cause.Message)
				}
			}
			return messages
		},
	}
}

// ErrorMatcher is a Gomega matcher for the error of a request to an API server. The error may be
// wrapped. A nil error does not match.
type ErrorMatcher struct {
	description string
	// find returns the messages of the parts of a status that match.
	find    func(metav1.Status) []string
	message types.GomegaMatcher // nil for any message
}

// WithMessage returns a matcher that also checks the message of the denial or of the field. expected is a
// string that the message must contain, or a matcher for the message. The message does not include what
// the API server adds to it, such as the name of the webhook.
func (m ErrorMatcher) WithMessage(expected any) ErrorMatcher {
	matcher, description := textMatcher(expected)
	m.message, m.description = matcher, m.description+" with a message "+description
	return m
}

// textMatcher returns a matcher for a substring, unless expected is a matcher itself. The
// description is a relative clause.
func textMatcher(expected any) (_ types.GomegaMatcher, description string) {
	if matcher, ok := expected.(types.GomegaMatcher); ok {
		return matcher, "that matches"
	}
	return gomega.ContainSubstring("%v", expected), fmt.Sprintf("that contains %q", fmt.Sprint(expected))
}

// matchAny reports whether one of the texts matches.
func matchAny(matcher types.GomegaMatcher, texts []string) (bool, error) {
	for _, text := range texts {
		if matches, err := matcher.Match(text); matches || err != nil {
			return matches, err
		}
	}
	return false, nil
}

// Match implements types.GomegaMatcher.
func (m ErrorMatcher) Match(actual any) (bool, error) {
	if _, isError := actual.(error); !isError && actual != nil {
		return false, fmt.Errorf("want the error of a request, got\n%s", format.Object(actual, 1))
	}
	messages := m.messages(actual)
	if m.message == nil {
		return len(messages) > 0, nil
	}
	return matchAny(m.message, messages)
}

func (m ErrorMatcher) messages(actual any) []string {
	var status apierrors.APIStatus
	if err, _ := actual.(error); !errors.As(err, &status) {
		return nil
	}
	return m.find(status.Status())
}

// FailureMessage implements types.GomegaMatcher.
func (m ErrorMatcher) FailureMessage(actual any) string {
	if actual == nil {
		return "Expected the request to " + m.description + ", but it succeeded"
	}
	text := fmt.Sprintf("Expected the request to %s, but its error is\n%s", m.description, indent(actual))
	if messages := m.messages(actual); len(messages) > 0 && m.message != nil {
		text += "\n" + m.message.FailureMessage(messages[0])
	}
	return text
}

// NegatedFailureMessage implements types.GomegaMatcher.
func (m ErrorMatcher) NegatedFailureMessage(actual any) string {
	return fmt.Sprintf("Expected the request not to %s, but its error is\n%s", m.description, indent(actual))
}

func indent(value any) string { return format.IndentString(fmt.Sprint(value), 1) }
