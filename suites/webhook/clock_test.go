package webhook_test

import (
	"testing"
	"time"

	testingclock "k8s.io/utils/clock/testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// fakeClock advances only when the check waits, and ends each wait at once. The function of an
// AfterFunc runs during that wait, so the load of the machine cannot change the order of events.
type fakeClock struct {
	*testingclock.FakeClock
	// onWait, if not nil, is called at the start of each wait. A program can do there what its
	// controllers would do in that time.
	onWait func()
}

func newFakeClock() *fakeClock { return &fakeClock{FakeClock: testingclock.NewFakeClock(time.Now())} }

// After implements clock.Clock.
func (c *fakeClock) After(d time.Duration) <-chan time.Time {
	if c.onWait != nil {
		c.onWait()
	}
	c.Step(max(d, 0))
	return time.After(0)
}

// checkWithClock is like check, with a fake clock.
func checkWithClock(t *testing.T, o webhook.Options, clock *fakeClock) reports.Report {
	t.Helper()
	report, err := webhook.CheckWithClock(t.Context(), o, clock)
	if err != nil {
		t.Fatal(err)
	}
	wantFixes(t, report)
	return report
}
