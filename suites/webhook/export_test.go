package webhook

import (
	"context"
	"errors"
	"time"

	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// CheckWithClock is like Check, but it waits for the webhook on a clock of the test.
func CheckWithClock(ctx context.Context, o Options, c clock.WithDelayedExecution) (reports.Report, error) {
	j := newJob(o)
	j.webhook.Waits.Clock = c
	return j.report(ctx)
}

// StartPatiently is like Start, but the speed of the machine cannot end the delay of a write.
func StartPatiently(ctx context.Context, o Options) (*Instance, error) {
	j := newJob(o)
	j.webhook.Waits.HeldWrite = 10 * time.Minute
	if err := j.launch(ctx); err != nil {
		return nil, errors.Join(err, j.stop())
	}
	return &Instance{stop: j.stop}, nil
}
