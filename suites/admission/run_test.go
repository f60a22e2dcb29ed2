package admission

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cases []*format.LoadedCase
		for i := range 10 {
			cases = append(cases, &format.LoadedCase{Serial: i < 2})
		}
		start := time.Now()
		err := schedule(t.Context(), cases, 4, func(context.Context, *format.LoadedCase) error {
			time.Sleep(time.Second)
			return nil
		})
		if took := time.Since(start); err != nil || took != 4*time.Second {
			t.Errorf("got %v after %s, want two rounds of four cases, and one for each serial case", err, took)
		}

		calls := 0
		err = schedule(t.Context(), cases, 1, func(context.Context, *format.LoadedCase) error {
			calls++
			return io.EOF
		})
		if err != io.EOF || calls != 1 {
			t.Errorf("got %v after %d cases, want the error of the first", err, calls)
		}
	})
}
