package matchers

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/gomega/format"
	"github.com/onsi/gomega/types"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// HaveCalledWebhook succeeds if fakeapi called the admission webhook with this name for a request,
// whatever the response was. The actual value is a decision.Record, or a slice of them from
// fakeapi.Server.DecisionsOn or Decisions. An empty slice is an error, even with NotTo, because it
// shows nothing about the webhook. NotTo also succeeds for a misspelled name, so use the name with
// To as well.
func HaveCalledWebhook(name string) types.GomegaMatcher { return called(name) }

type called string

func (name called) Match(actual any) (bool, error) {
	records, err := recordsOf(actual)
	return slices.ContainsFunc(records, name.isCalledFor), err
}

func (name called) isCalledFor(r decision.Record) bool {
	return slices.ContainsFunc(r.Steps, func(s decision.Step) bool { return s.Name == string(name) && s.Call != nil })
}

func (name called) FailureMessage(actual any) string {
	records, _ := recordsOf(actual) // Match has accepted it
	return fmt.Sprintf("Expected a call of the webhook %q, but the server decided:\n%s", name, explain(records))
}

func (name called) NegatedFailureMessage(actual any) string {
	records, _ := recordsOf(actual)
	records = slices.DeleteFunc(slices.Clone(records), func(r decision.Record) bool { return !name.isCalledFor(r) })
	return fmt.Sprintf("Expected no call of the webhook %q, but the server decided:\n%s", name, explain(records))
}

func recordsOf(actual any) ([]decision.Record, error) {
	switch actual := actual.(type) {
	case decision.Record:
		return []decision.Record{actual}, nil
	case []decision.Record:
		if len(actual) == 0 {
			return nil, errors.New("got no decisions: check the kind, the namespace and the name of the object, " +
				"and that a request for it has reached admission")
		}
		return actual, nil
	}
	return nil, fmt.Errorf("want a decision.Record or a slice of them, got\n%s", format.Object(actual, 1))
}

// explain formats the last three admission decisions for a failure message.
func explain(records []decision.Record) string {
	const shown = 3
	var texts []string
	if len(records) > shown {
		texts = append(texts, fmt.Sprintf("(%d earlier requests are not shown)", len(records)-shown))
	}
	for _, r := range records[max(0, len(records)-shown):] {
		r.AuditID = "" // of no use in a test
		texts = append(texts, strings.TrimSpace(decision.Explain(r)))
	}
	return indent(strings.Join(texts, "\n"))
}
