package matchers

import (
	"fmt"

	"github.com/onsi/gomega/types"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// HavePassed succeeds if the actual value is a reports.Case that passed. Its failure message
// describes the case in the same way as Gatehouse's reports.
func HavePassed() types.GomegaMatcher { return passed{} }

type passed struct{}

func (passed) Match(actual any) (bool, error) {
	result, ok := actual.(reports.Case)
	if !ok {
		return false, fmt.Errorf("HavePassed got a %T, want a reports.Case", actual)
	}
	return result.Outcome == reports.Pass, nil
}

func (passed) FailureMessage(actual any) string {
	result := actual.(reports.Case)
	if result.Outcome == reports.Error {
		return "ERROR " + output.Describe(result)
	}
	return output.Describe(result)
}

func (passed) NegatedFailureMessage(actual any) string {
	return "Expected the case " + actual.(reports.Case).ID + " not to pass"
}
