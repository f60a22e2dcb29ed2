package admission

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gcustom"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/launcher"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// serialLabel is the label of cases that must not run at the same time as other cases.
const serialLabel = "serial"

// Specs adds the conformance suite to a Ginkgo suite: a table for each fixture file, with an entry for
// each selected case. The text of an entry is the case's id and title, and [Labels] lists the labels.
// The suite fails exactly if gatehouse conformance would. If Ginkgo's filters select only other specs, there
// is no verdict. Invalid options or fixtures, and the error of Confirm, are a spec that fails.
//
// Specs also adds the SynchronizedBeforeSuite and SynchronizedAfterSuite nodes, which start and stop the
// API server. A suite can have only one of each, so call Specs at the top level of a package of its own.
// It returns true, as Describe does.
func Specs(o Options) bool {
	err := errors.New("the option Procs is only for Run: use ginkgo --procs")
	if o.Procs == 0 {
		err = specs(o, nil)
	}
	if err != nil {
		driver.Describe("conformance", o.Reports, func() {
			ginkgo.It("can start", func() { mustSucceed(err) })
		})
	}
	return true
}

// specs implements Specs. link is the connection to the launcher if "make conformance" started the
// suite, and otherwise nil.
func specs(o Options, link *launcher.Link) error {
	j, err := newJob(o)
	if err != nil {
		return err
	}
	if config, _ := ginkgo.GinkgoConfiguration(); !config.DryRun {
		if err := j.confirm(context.Background()); err != nil {
			return err
		}
	}
	s := &suite{job: j, link: link}
	ginkgo.ReportBeforeSuite(s.announce)
	ginkgo.SynchronizedBeforeSuite(s.start, s.join)
	s.addTables()
	ginkgo.SynchronizedAfterSuite(s.leave, s.stop)
	ginkgo.ReportAfterSuite("verdict", s.conclude)
	return nil
}

// suite is the state of one of Ginkgo's processes.
type suite struct {
	*job
	link    *launcher.Link
	servers *servers // nil until they have started
}

// addTables adds a table for each fixture file.
func (s *suite) addTables() {
	entries := map[string][]ginkgo.TableEntry{}
	for _, c := range s.selected {
		file := c.Position.File
		args := []any{
			c, types.CodeLocation{FileName: file, LineNumber: c.Position.Line},
			ginkgo.Label(labelsOf(s.set.BehaviorList, c)...),
		}
		if c.Serial && s.sharesServer() {
			args = append(args, ginkgo.Serial)
		}
		entries[file] = append(entries[file], ginkgo.Entry(c.ID+" "+c.Title, args...))
	}
	for _, file := range slices.Sorted(maps.Keys(entries)) {
		ginkgo.DescribeTable(file, types.CodeLocation{FileName: file, LineNumber: 1}, s.runCase, entries[file])
	}
}

// runCase is the body of each spec.
func (s *suite) runCase(ctx context.Context, c *format.LoadedCase) {
	ctx, release := s.link.Context(ctx)
	defer release()
	result, fatal := s.servers.runCase(ctx, c)
	s.addToReport(result)
	switch {
	case errors.Is(context.Cause(ctx), launcher.ErrInterrupted):
		ginkgo.AbortSuite(launcher.ErrInterrupted.Error())
	case fatal != nil:
		ginkgo.AbortSuite(output.Escape(fatal.Error()))
	case result.Outcome == reports.NotRun, result.Outcome == reports.KnownFault, result.Outcome == reports.Optional:
		ginkgo.Skip(output.Escape(result.Reason))
	case result.Outcome == reports.Fail && s.baseline.Accepts(result.Key()):
		ginkgo.Skip("the baseline accepts the failure")
	}
	havePassed := gcustom.MakeMatcher(matchers.HavePassed().Match).WithTemplate("{{call .Data .Actual}}", s.describe)
	line := output.Escape(result.Finding().Position.String())
	gomega.NewGomega(ginkgo.Fail).Expect(result).To(havePassed, "%s: the case did not pass", line)
}

// sharesServer reports whether all processes use one API server.
func (s *suite) sharesServer() bool { return s.Target.Name != target.FakeAPI }

// start runs in Ginkgo's first process. It opens the servers, and returns the connection details
// that Ginkgo passes to join in every process.
func (s *suite) start(ctx context.Context) []byte {
	s.open(ctx)
	mustSucceed(s.link.Send(launcher.Event{Target: new(s.servers.target.Info())}))
	shared, err := json.Marshal(s.servers.target.Share())
	mustSucceed(err)
	return shared
}

// join runs in every Ginkgo process, with the result of start. It opens the servers of this
// process, unless start already did.
func (s *suite) join(ctx context.Context, shared []byte) {
	if s.servers == nil {
		mustSucceed(json.Unmarshal(shared, &s.Target.Shared))
		s.open(ctx)
	}
}

// open opens the servers of this process, which has its own port for webhooks.
func (s *suite) open(ctx context.Context) {
	ctx, release := s.link.Context(ctx)
	defer release()
	var err error
	s.Target.WebhookAddress, err = webhookserver.WithPort(s.Target.WebhookAddress, ginkgo.GinkgoParallelProcess()-1)
	mustSucceed(err)
	s.servers, err = s.openServers(ctx, s.print)
	mustSucceed(cmp.Or(context.Cause(ctx), err))
}

// leave closes the servers of this process, except in Ginkgo's first process, which must wait until
// all others have finished.
func (s *suite) leave() {
	if ginkgo.GinkgoParallelProcess() > 1 {
		s.stop()
	}
}

// stop closes the servers of this process, and adds their incidents to Ginkgo's report. Ginkgo's
// first process stops last, because closing its servers also deletes the remaining objects of the
// run.
func (s *suite) stop() {
	if s.servers != nil {
		err := s.servers.close()
		for _, incident := range s.servers.incidents {
			addEntry(incidentEntry, incident)
		}
		mustSucceed(err)
	}
}

// print shows a line to the user immediately. It bypasses Ginkgo, which would buffer the line until
// the end of the spec.
func (s *suite) print(line string) {
	line = output.Escape(line)
	if s.link == nil || s.link.Send(launcher.Event{Line: line}) != nil {
		fmt.Fprintln(os.Stderr, line)
	}
}

// mustSucceed fails the current Ginkgo node if err is not nil. Unlike a Gomega assertion, it uses
// only the error's text as the message, because that message also appears in Gatehouse's reports.
func mustSucceed(err error) {
	if err != nil {
		ginkgo.Fail(output.Escape(err.Error()), 1)
	}
}

// labelsOf returns the labels of a case's spec: its area, its behaviors with their levels and kinds, its
// mechanisms, its needs and, if the case is serial, serialLabel.
func labelsOf(listed *model.BehaviorList, c *format.LoadedCase) []string {
	labels := []string{c.Area}
	for _, id := range c.Behaviors {
		labels = append(labels, id)
		if b, known := listed.Behavior(id); known {
			labels = append(labels, string(b.Level), string(b.Kind))
		}
	}
	for _, m := range c.Mechanisms {
		labels = append(labels, string(m))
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
