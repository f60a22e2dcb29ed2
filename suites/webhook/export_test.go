package webhook

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"time"

	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// CheckRules is like Check, but it waits on a clock of the test, and knows only the rules that match.
func CheckRules(
	ctx context.Context, o Options, c clock.WithDelayedExecution, rules *regexp.Regexp,
) (reports.Report, error) {
	j := newJob(o)
	j.webhook.Waits.Clock = c
	_ = j.load() // report returns the error
	j.run.Checks = slices.DeleteFunc(j.run.Checks, func(c *check.Check) bool { return !rules.MatchString(c.ID) })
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

// SelectionOf reads the files of a check, and returns what it leaves out and what its summary counts.
func SelectionOf(o Options) (reports.Selection, reports.ItemKind, error) {
	j := newJob(o)
	err := j.load()
	return j.selection(), j.unit(), err
}
