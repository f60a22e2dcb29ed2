package matchers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/onsi/gomega/format"
	"github.com/onsi/gomega/types"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// HaveWarning succeeds if a request caused a warning. expected is a string that the warning must
// contain, or a matcher for the warning. The actual value is the *[WarningRecorder] of a client, with
// any API server. It can also be decisions of fakeapi, as for [HaveCalledWebhook], which contain the
// warnings of webhooks, policies and admission plugins.
func HaveWarning(expected any) types.GomegaMatcher {
	matcher, description := textMatcher(expected)
	return warned{matcher, "warning " + description}
}

// WarningRecorder collects the warnings that a client receives. The zero value is ready to use, and
// is safe for concurrent use. Set it in the configuration before you create the client:
//
//	warnings := &WarningRecorder{}
//	config.WarningHandlerWithContext = warnings
type WarningRecorder struct {
	mu    sync.Mutex
	texts []string
}

var _ rest.WarningHandlerWithContext = (*WarningRecorder)(nil)

// HandleWarningHeaderWithContext implements rest.WarningHandlerWithContext.
func (w *WarningRecorder) HandleWarningHeaderWithContext(_ context.Context, _ int, _, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.texts = append(w.texts, text)
}

// All returns the warnings so far, the oldest first.
func (w *WarningRecorder) All() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}

type warned struct {
	text        types.GomegaMatcher
	description string
}

func (m warned) Match(actual any) (bool, error) {
	warnings, err := warningsOf(actual)
	if err != nil {
		return false, err
	}
	return matchAny(m.text, warnings)
}

func (m warned) FailureMessage(actual any) string {
	return fmt.Sprintf("Expected a %s, but %s", m.description, describeWarnings(actual))
}

func (m warned) NegatedFailureMessage(actual any) string {
	return fmt.Sprintf("Expected no %s, but %s", m.description, describeWarnings(actual))
}

func warningsOf(actual any) (warnings []string, _ error) {
	switch actual := actual.(type) {
	case *WarningRecorder:
		return actual.All(), nil
	case decision.Record, []decision.Record:
		records, err := recordsOf(actual)
		for _, record := range records {
			for _, step := range record.Steps {
				warnings = append(warnings, step.Warnings...)
			}
		}
		return warnings, err
	}
	return nil, fmt.Errorf("want a *WarningRecorder, a decision.Record or a slice of them, got\n%s",
		format.Object(actual, 1))
}

// describeWarnings returns the end of a failure message. Without warnings, decisions show the reason.
func describeWarnings(actual any) string {
	if warnings, _ := warningsOf(actual); len(warnings) > 0 { // Match has accepted the value
		return "the warnings are\n" + indent(strings.Join(warnings, "\n"))
	}
	if records, err := recordsOf(actual); err == nil {
		return "the server decided:\n" + explain(records)
	}
	return "the client received no warnings"
}
