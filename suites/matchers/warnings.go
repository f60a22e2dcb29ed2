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
)

// HaveWarning succeeds if a client received a warning. expected is a string that the warning must
// contain, or a matcher for the warning. The actual value is the client's *[WarningRecorder].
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
	recorder, _ := actual.(*WarningRecorder)
	if recorder == nil {
		return false, fmt.Errorf("want a *WarningRecorder, got\n%s", format.Object(actual, 1))
	}
	return matchAny(m.text, recorder.All())
}

func (m warned) FailureMessage(actual any) string {
	return fmt.Sprintf("Expected a %s, but %s", m.description, describeWarnings(actual))
}

func (m warned) NegatedFailureMessage(actual any) string {
	return fmt.Sprintf("Expected no %s, but %s", m.description, describeWarnings(actual))
}

// describeWarnings returns the end of a failure message, for a value that Match has accepted.
func describeWarnings(actual any) string {
	if warnings := actual.(*WarningRecorder).All(); len(warnings) > 0 {
		return "the warnings are\n" + indent(strings.Join(warnings, "\n"))
	}
	return "the client received no warnings"
}
