package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// run is the state of a job that runs.
type run struct {
	*job
	groups  []*group
	schemas check.Schemas

	mu       sync.Mutex
	info     reports.TargetInfo
	results  map[string]reports.Result // of the cases that have run, by id
	coverage *rules.Coverage
	notes    []string
	shownAt  time.Time // of the last line of progress
	checked  int       // groups whose generated requests are done
}

// group is a list of tables with the same policies and definitions, which share an API server.
type group struct {
	tables []*tables.Table
	// passed are the tables with only the cases that have passed.
	passed   []*tables.Table
	warnings []reports.Result
	requests int // generated ones
}

// manifests returns the policies and the definitions.
func (g *group) manifests() []*format.Manifest { return sharedOf(g.tables[0]) }

func sharedOf(table *tables.Table) []*format.Manifest {
	return slices.DeleteFunc(slices.Clone(table.Manifests), func(m *format.Manifest) bool {
		return !server.IsShared(m)
	})
}

func newRun(j *job) *run {
	r := &run{job: j, info: reports.TargetInfo{Name: j.Target.Name}, results: map[string]reports.Result{},
		coverage: rules.NewCoverage(underTest(j.set.Manifests, j.Definitions)), notes: j.set.Notes, shownAt: time.Now()}
	isSame := func(a, b *format.Manifest) bool {
		return a == b || a.Position == b.Position && reflect.DeepEqual(a.Object, b.Object)
	}
	for _, table := range j.selected {
		i := slices.IndexFunc(r.groups, func(g *group) bool {
			return slices.EqualFunc(g.manifests(), sharedOf(table), isSame)
		})
		if i < 0 {
			i, r.groups = len(r.groups), append(r.groups, &group{})
		}
		r.groups[i].tables = append(r.groups[i].tables, table)
	}
	for _, m := range underTest(j.set.Manifests, true) {
		if j.Definitions && server.HasConversionWebhook(m) {
			r.notes = append(r.notes, "Not checked: the conversion of "+m.Name()+", which needs its webhook: see gatehouse webhook.")
		}
	}
	return r
}

// runAll runs the groups: on fakeapi at the same time, and on envtest one after the other on one server.
func (r *run) runAll(ctx context.Context) (err error) {
	first := server.Server{Options: r.Target}
	first.Options.Needs = target.Needs(casesOf(r.selected))
	if first.Options.Needs.Has(format.NeedHooks) {
		if first.Webhooks, err = webhookserver.NewPool("127.0.0.1"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, first.Webhooks.Close()) }()
	}
	workers, next := 1, make(chan *group, len(r.groups))
	if r.Target.Name == target.FakeAPI {
		workers = runtime.GOMAXPROCS(0)
	}
	for _, g := range r.groups {
		next <- g
	}
	close(next)
	all, ctx := errgroup.WithContext(ctx)
	for range workers {
		all.Go(func() (err error) {
			defer utilruntime.HandleCrash()
			s := first
			defer func() { err = errors.Join(err, s.Stop()) }()
			for g := range next {
				if err := r.runGroup(ctx, &s, g); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// runGroup runs the cases of a group, and then the checks.
func (r *run) runGroup(ctx context.Context, s *server.Server, g *group) error {
	if ctx.Err() != nil {
		return nil
	}
	rejected, err := s.Install(ctx, g.manifests())
	if err != nil {
		return err
	}
	r.locked(func() { r.info = s.Target.Info() })
	for _, table := range g.tables {
		passed := *table
		passed.Cases = nil
		for _, c := range table.Cases {
			if ctx.Err() != nil {
				return nil
			}
			result := runner.Describe(c)
			if result.Outcome, result.Failures = reports.Fail, rejected; len(rejected) == 0 {
				result, err = r.runCase(ctx, s, g, c)
			}
			r.locked(func() { r.results[c.ID] = result })
			if err == nil && s.Runner.HasChangedOthers() {
				_, err = s.Install(ctx, g.manifests())
			}
			if err != nil {
				return err
			}
			if r.progress(); result.Outcome == reports.Pass {
				passed.Cases = append(passed.Cases, c)
			}
		}
		g.passed = append(g.passed, &passed)
	}
	if _, records := s.Target.(runner.DecisionRecorder); records && len(rejected) == 0 {
		err = r.runChecks(ctx, s, g)
	}
	r.locked(func() { r.checked++ })
	return err
}

// runCase runs a case, and adds the decisions of policies to its result.
func (r *run) runCase(ctx context.Context, s *server.Server, g *group, c *format.LoadedCase) (reports.Result, error) {
	var answered []reports.Step
	s.Runner.OnAnswer = func(_ string, step reports.Step) { answered = append(answered, step) }
	result, err := s.Run(ctx, c)
	s.Runner.OnAnswer = nil
	result.Transcript = slices.DeleteFunc(result.Transcript, func(s reports.Step) bool {
		return isManifest(s.Step) && s.Code == http.StatusCreated // says nothing about the case
	})
	for i := range result.Failures {
		if f := &result.Failures[i]; f.Path == "expect" {
			f.Actual = "" // the message already says why the request failed
		}
	}
	for _, m := range c.Manifests {
		if s.Omits(m) {
			r.note("Not checked: the webhooks of " + m.Name() + ", which are not called: see gatehouse webhook.")
		}
	}
	recorder, records := s.Target.(runner.DecisionRecorder)
	if !records {
		return result, err
	}
	for _, step := range answered {
		isStep := strings.HasPrefix(step.Step, "steps[")
		if isStep && r.Explain && result.Outcome == reports.Pass {
			result.Transcript = append(result.Transcript, step)
		}
		for _, record := range recorder.Decisions(step.AuditID) {
			r.locked(func() { r.coverage.Add(c.Manifests, record.Steps) })
			g.addErrors(c, record.Steps)
			r.noteSkippedWebhooks(record.Steps)
			if isStep {
				result.Decided = append(result.Decided, decided(c, step.Step, record)...)
			}
		}
	}
	for i, step := range result.Transcript {
		result.Transcript[i].Decision = explain(recorder.Decisions(step.AuditID))
	}
	hideSecrets(&result, slices.Concat(c.Created, objectsOf(c.Manifests)))
	return result, err
}

// noteSkippedWebhooks adds a note for each webhook that matches, but was not called.
func (r *run) noteSkippedWebhooks(steps []decision.Step) {
	for _, step := range steps {
		if step.Unreachable {
			r.note("Not checked: the webhook " + step.Name + ", which matches but is not called: see gatehouse webhook.")
		}
	}
}

// note adds a note to the report, unless it has the same one.
func (r *run) note(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.notes, text) {
		r.notes = append(r.notes, text)
	}
}

// isManifest reports whether a part of a case is the position of a manifest.
func isManifest(part string) bool { return strings.Contains(part, ":") }

func (r *run) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// progress shows how far the run is, at most every two seconds.
func (r *run) progress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Progress == nil || time.Since(r.shownAt) < 2*time.Second {
		return
	}
	text := fmt.Sprintf("%d of %d cases", len(r.results), len(casesOf(r.selected)))
	if r.Inputs > 0 && r.Target.Name == target.FakeAPI {
		text += fmt.Sprintf(", generated requests for %d of %d sets of manifests", r.checked, len(r.groups))
	}
	r.Progress(text)
	r.shownAt = time.Now()
}

// report returns the report of the run so far. interrupted says why it is incomplete.
func (r *run) report(start time.Time, interrupted string, warnings []reports.Result) reports.Report {
	selection := reports.Selection{Focus: r.Focus}
	tests := &reports.PolicyTests{CoverageMin: r.CoverageMin, Strict: r.Strict, Policies: []reports.PolicyCoverage{},
		Unrecorded: r.Target.Name != target.FakeAPI, Notes: slices.Clone(r.notes)}
	requests := 0
	for _, g := range r.groups {
		requests += g.requests
	}
	switch {
	case tests.Unrecorded:
		tests.Notes = append(tests.Notes,
			"Not checked: types, errors and generated requests, which need --target fakeapi.")
	case requests == 0:
		tests.Policies = r.coverage.Policies()
		tests.Notes = append(tests.Notes, "Not checked: generated requests.")
	default:
		tests.Policies = r.coverage.Policies()
		tests.Notes = append(tests.Notes, fmt.Sprintf("Generated requests: %d.", requests))
	}
	results := runner.AllResults(r.set.Cases, casesOf(r.selected), r.results, selection, interrupted)
	reportManifestsOnce(results)
	return reports.New(reports.Run{
		Kind:  reports.KindPolicy,
		Suite: reports.SuiteVersion(), Ledger: &format.Ledger{}, Target: r.info, Selection: selection, Start: start,
		End: time.Now(), Interrupted: interrupted, Results: append(results, warnings...), PolicyTests: tests,
	})
}

// reportManifestsOnce replaces the results of cases that failed because of the same manifest as an
// earlier case.
func reportManifestsOnce(results []reports.Result) {
	reportedBy := map[string]string{}
	for i, result := range results {
		if result.Outcome != reports.Fail || !isManifest(result.Failures[0].Step) {
			continue
		}
		position := result.Failures[0].Step
		if reportedBy[position] == "" {
			reportedBy[position] = result.ID
			continue
		}
		results[i] = reports.Result{
			ID: result.ID, Title: result.Title, Area: result.Area, File: result.File, Line: result.Line,
			Outcome: reports.NotRun, Cause: reports.CauseManifest,
			Reason: fmt.Sprintf("the API server rejected the manifest at %s: see %s", position, reportedBy[position]),
		}
	}
}
