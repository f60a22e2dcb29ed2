package undertest

import (
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
)

// skippingClock lets each wait end at once.
type skippingClock struct{ *clocktesting.FakeClock }

func (c skippingClock) After(d time.Duration) <-chan time.Time {
	defer c.Step(d)
	return c.FakeClock.After(d)
}

func TestUntil(t *testing.T) {
	for name, test := range map[string]struct {
		trueAfter, attemptTakes time.Duration
		want                    bool
	}{
		"at once":        {0, 0, true},
		"at the limit":   {time.Hour, 0, true},
		"too late":       {time.Hour + time.Minute, 0, false},
		"a slow attempt": {time.Minute, 2 * time.Hour, true},
	} {
		start := time.Now()
		clock := skippingClock{clocktesting.NewFakeClock(start)}
		got := Waits{Clock: clock, Interval: time.Minute}.Until(t.Context(), time.Hour, func() bool {
			defer clock.Step(test.attemptTakes)
			return clock.Since(start) >= test.trueAfter
		})
		if got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
