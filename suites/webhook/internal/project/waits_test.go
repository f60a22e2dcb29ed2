package project

import (
	"testing"
	"testing/synctest"
	"time"
)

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
		synctest.Test(t, func(t *testing.T) {
			start, waits := time.Now(), DefaultWaits()
			waits.Interval = time.Minute
			got := waits.Until(t.Context(), time.Hour, func() bool {
				defer time.Sleep(test.attemptTakes)
				return time.Since(start) >= test.trueAfter
			})
			if got != test.want {
				t.Errorf("%s: got %t, want %t", name, got, test.want)
			}
		})
	}
}
