// Package admission is the conformance suite. It checks whether an API server behaves as documented
// in admission. [Specs] creates a Ginkgo spec for each case of the fixtures, and [Run] runs these
// specs in several processes. Package runner runs a single case.
package admission

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
)

// Serial is the label of cases that must not run at the same time as other cases.
const Serial = "serial"

// Options select the cases to run and receive their results.
type Options struct {
	// Set contains the cases and the ledger of behaviors.
	Set *fixtures.Set
	// Server returns the API server for a case. It is called while specs run, after all BeforeSuite
	// nodes.
	Server func(*fixtures.LoadedCase) *runner.Server
	// Skip, if not nil, is called for each spec, in the order in which they run. It returns whether to skip the spec,
	// because another process runs it.
	Skip func() bool
	// Started, if not nil, is called before a case runs.
	Started func(id string)
	// Finished, if not nil, is called with the result of every case.
	Finished func(reports.Result)
	// Dead, if not nil, is called if the server no longer responds, before the suite is aborted.
	Dead func(error)
	// Context, if not nil, can stop the suite early: the running case is interrupted and cleans up,
	// and the remaining cases are skipped.
	Context context.Context
}

// Specs creates one spec for each case, in one container for each area. Call it once, before
// ginkgo.RunSpecs, because Ginkgo keeps specs in a global tree. The text of a spec is the case's id
// and title. Labels returns its labels.
func Specs(o Options) {
	cases := o.Set.Cases
	for len(cases) > 0 {
		area := cases[0].Area
		others := slices.IndexFunc(cases, func(c *fixtures.LoadedCase) bool { return c.Area != area })
		if others < 0 {
			others = len(cases)
		}
		ofArea := cases[:others]
		cases = cases[others:]
		ginkgo.Describe(area, func() {
			for _, c := range ofArea {
				o.spec(c)
			}
		})
	}
}

func (o Options) spec(c *fixtures.LoadedCase) {
	at := types.NewCustomCodeLocation(c.Position.String())
	args := []any{at, ginkgo.Label(Labels(o.Set.Ledger, c)...), func(ctx ginkgo.SpecContext) { o.run(ctx, c) }}
	if c.Serial {
		args = append(args, ginkgo.Serial)
	}
	ginkgo.It(c.ID+" "+c.Title, args...)
}

// Labels returns the labels of a case's spec: its area, its behaviors with their levels, its needs
// and, if the case is serial, Serial.
func Labels(ledger *fixtures.Ledger, c *fixtures.LoadedCase) []string {
	labels := []string{c.Area}
	for _, id := range c.Behaviors {
		labels = append(labels, id)
		if b, known := ledger.Behavior(id); known {
			labels = append(labels, string(b.Level))
		}
	}
	for _, need := range c.Needs {
		labels = append(labels, string(need))
	}
	if c.Serial {
		labels = append(labels, Serial)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// run runs the case and reports its result to Ginkgo.
func (o Options) run(ctx context.Context, c *fixtures.LoadedCase) {
	if o.Context != nil {
		if o.Context.Err() != nil {
			ginkgo.Skip("interrupted: " + context.Cause(o.Context).Error())
		}
		linked, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(o.Context, func() { cancel(context.Cause(o.Context)) })()
		ctx = linked
	}
	if o.Skip != nil && o.Skip() {
		return // ginkgo.Skip would take twice as long
	}
	if o.Started != nil {
		o.Started(c.ID)
	}
	server := o.Server(c)
	result := runner.RunWithRetry(ctx, server, c)
	if o.Finished != nil {
		o.Finished(result)
	}
	switch result.Outcome {
	case reports.Pass:
	case reports.NotRun:
		ginkgo.Skip(result.Reason)
	case reports.Error:
		if dead := server.CheckAlive(ctx); dead != nil {
			if o.Dead != nil {
				o.Dead(dead)
			}
			ginkgo.AbortSuite(dead.Error())
		}
		ginkgo.Fail("ERROR " + terminal.Describe(result))
	default:
		ginkgo.Fail(terminal.Describe(result))
	}
}
