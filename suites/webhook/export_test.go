package webhook

import (
	"context"

	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// CheckWithClock is like Check, but it waits for the webhook on a clock of the test.
func CheckWithClock(ctx context.Context, o Options, c clock.WithDelayedExecution) (reports.Report, error) {
	j := newJob(o)
	j.webhook.Waits.Clock = c
	return j.report(ctx)
}
