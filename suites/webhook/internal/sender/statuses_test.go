package sender

import (
	"context"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// fakeProcess ends as its fields say.
type fakeProcess struct {
	withStatus, withoutStatus exit
	endsForReviews            bool
	// defaultStatus is the status that admission gives to a sample.
	defaultStatus any
}

func (f fakeProcess) exitFor(_ context.Context, stored check.Step) exit {
	if stored.Old["status"] != nil {
		return f.withStatus
	}
	return f.withoutStatus
}

func (f fakeProcess) endsFor(context.Context, *check.Call) bool { return f.endsForReviews }
func (f fakeProcess) isDown() bool                              { return false }

func (f fakeProcess) admitted(context.Context, *check.Sample) Object {
	return Object{"status": f.defaultStatus}
}

func TestExplainExits(t *testing.T) {
	const ending = "the process ends"
	ends, status := exit{ending: ending}, Object{"phase": "Odd"}
	inReview := exit{ending: ending, isInReview: true}
	elsewhere := exit{ending: ending, output: "panic: odd\n\nmain.reconcile()\n\t/src/main.go:7\n"}
	for name, test := range map[string]struct {
		process  fakeProcess
		want     exitCause
		isWaived bool
	}{
		"only with the status":     {fakeProcess{withStatus: ends}, causedByStatus, true},
		"at another line":          {fakeProcess{withStatus: elsewhere}, causedByStatus, false},
		"not again":                {fakeProcess{}, unknownCause, false},
		"also without the status":  {fakeProcess{withStatus: ends, withoutStatus: ends}, unknownCause, false},
		"for the review too":       {fakeProcess{withStatus: ends, endsForReviews: true}, causedByReview, false},
		"in a controller's review": {fakeProcess{withStatus: inReview}, unknownCause, false},
		"for a sample's status":    {fakeProcess{withStatus: ends, defaultStatus: status}, unknownCause, false},
	} {
		failed := &check.Result{Broken: &check.Call{}}
		stored := Object{"apiVersion": "example.com/v1", "kind": "Widget", "status": status}
		s := statuses{samples: []*check.Sample{{}}, interrupted: []*check.Result{failed}}
		s.remember(check.Step{Old: stored})
		got := s.explainExits(t.Context(), test.process)
		isSkipped := s.fatalFor(stored) != nil
		if got != test.want || failed.IsWaived() != test.isWaived || isSkipped != (got == causedByStatus) {
			t.Errorf("%s: got the cause %d (waived: %t, skipped: %t), want %d (waived: %t)",
				name, got, failed.IsWaived(), isSkipped, test.want, test.isWaived)
		}
	}
}
