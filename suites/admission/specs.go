package admission

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/remote"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// serialLabel is the label of cases that must not run at the same time as other cases.
const serialLabel = "serial"

// Specs adds the conformance suite to a Ginkgo suite: a table for each fixture file, with an entry for
// each case. The text of an entry is the case's id and title; [Labels] lists the labels. Specs also adds
// the suite's SynchronizedBeforeSuite and SynchronizedAfterSuite nodes, which start and stop the API
// server. It returns an error if the fixtures are invalid, or if Confirm returns one.
func Specs(o Options) error {
	set, err := o.source().load(o.Files...)
	if err != nil {
		return &reports.InputError{Err: err}
	}
	if err := o.confirm(io.Discard, set.Cases); err != nil {
		return err
	}
	g := gomega.NewGomega(ginkgo.Fail)
	groups := groupByServer(o.Target.Name, set.Cases)
	var started []shared // only in the first process
	servers := map[*format.LoadedCase]*runner.Server{}
	ginkgo.SynchronizedBeforeSuite(func(ctx context.Context) []byte {
		var handovers []remote.Handover
		for _, cases := range groups {
			t, err := share(ctx, o.Target, cases)
			g.Expect(err).To(gomega.Succeed())
			started, handovers = append(started, t), append(handovers, t.owner.Handover())
		}
		data, err := json.Marshal(handovers)
		g.Expect(err).To(gomega.Succeed())
		return data
	}, func(data []byte) {
		var handovers []remote.Handover
		g.Expect(json.Unmarshal(data, &handovers)).To(gomega.Succeed())
		for i, handover := range handovers {
			server, disconnect, err := connect(handover, o.Exact)
			g.Expect(err).To(gomega.Succeed())
			ginkgo.DeferCleanup(disconnect)
			for _, c := range groups[i] {
				servers[c] = server
			}
		}
	})
	ginkgo.SynchronizedAfterSuite(func() {}, func() {
		var err error
		for _, t := range started {
			err = errors.Join(err, t.close())
		}
		g.Expect(err).To(gomega.Succeed())
	})
	describe(set, func(ctx context.Context, c *format.LoadedCase) {
		assert(runner.RunWithRetry(ctx, servers[c], c))
	})
	ginkgo.ReportAfterSuite("cases executed", func(report ginkgo.Report) {
		specs := report.SpecReports.WithLeafNodeType(types.NodeTypeIt)
		if !report.SuiteConfig.DryRun && specs.CountWithState(types.SpecStatePassed|types.SpecStateFailureStates) == 0 {
			ginkgo.Fail("no case was executed")
		}
	})
	return nil
}

// describe adds a table for each fixture file to Ginkgo's tree. Its entries call run.
func describe(set *format.Set, run func(context.Context, *format.LoadedCase)) {
	var files []string
	entries := map[string][]ginkgo.TableEntry{}
	for _, c := range set.Cases {
		args := []any{types.NewCustomCodeLocation(c.Position.String()),
			ginkgo.Label(labelsOf(set.BehaviorList, c)...), c}
		if c.Serial {
			args = append(args, ginkgo.Serial)
		}
		file := fileOf(c.ID)
		if entries[file] == nil {
			files = append(files, file)
		}
		entries[file] = append(entries[file], ginkgo.Entry(c.ID+" "+c.Title, args...))
	}
	for _, file := range files {
		ginkgo.DescribeTable(file, run, entries[file])
	}
}

// labelsOf returns the labels of a case's spec: its area, its behaviors with their levels, its needs
// and, if the case is serial, serialLabel.
func labelsOf(listed *format.BehaviorList, c *format.LoadedCase) []string {
	labels := []string{c.Area}
	for _, id := range c.Behaviors {
		labels = append(labels, id)
		if b, known := listed.Behavior(id); known {
			labels = append(labels, string(b.Level))
		}
	}
	for _, need := range c.Needs {
		labels = append(labels, string(need))
	}
	if c.Serial {
		labels = append(labels, serialLabel)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// assert ends the running spec according to the results of runner.RunWithRetry.
func assert(result reports.Case, dead error) {
	switch {
	case dead != nil:
		ginkgo.AbortSuite(dead.Error())
	case result.Outcome == reports.NotRun:
		ginkgo.Skip(result.Reason)
	case result.Outcome == reports.KnownFault, result.Outcome == reports.Optional:
		ginkgo.Skip(result.Reason)
	}
	gomega.NewGomega(ginkgo.Fail).Expect(result).To(matchers.HavePassed())
}
