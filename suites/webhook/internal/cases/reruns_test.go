package cases

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestFlakyCaseDoesNotPassInLaterRuns(t *testing.T) {
	failed := Result{Case: reports.Case{Outcome: reports.Fail, Failures: []reports.Failure{{}}}}
	passed := Result{Case: reports.Case{Outcome: reports.Pass}}
	if got := afterRerun(afterRerun(failed, passed), passed); got.Gap.Reason == "" {
		t.Errorf("got the outcome %s without a gap", got.Outcome)
	}
}
