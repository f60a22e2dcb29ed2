package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/installer"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// run holds the state and the results of a job while its cases run.
type run struct {
	*job
	groups    []*group
	schemas   client.Schemas
	shown     *progress.Display
	caseCount int

	mu       sync.Mutex
	info     reports.TargetInfo
	results  map[string]reports.Case // of the cases that have run, by id
	coverage *rules.Coverage
	// applied counts the requests of cases to which a policy or a CRD has applied.
	applied map[*manifest.Object]int
	// invalid are the manifests that the API server rejects.
	invalid []*manifest.InvalidError
	// uncalled holds the names of the webhooks in the manifests that were skipped instead of
	// called. Each is reported as a gap.
	uncalled     sets.Set[string]
	explanations map[string][]reports.Evidence // by the id of the case
}

// group is a list of tables with the same policies and CRDs, which share an API server.
type group struct {
	tables   []*tables.Table
	warnings []warning
	// rejected has the errors of the manifests that the API server rejects.
	rejected []*manifest.InvalidError
	// linted has an entry for each manifest that rules.Linter checked. The value is the error from
	// Lint, or nil.
	linted map[*manifest.Object]error
	// unordered lists the passed cases whose result may depend on the order of mutating policies.
	// runInReverse runs them again.
	unordered []*format.LoadedCase
}

// manifests returns the policies and the CRDs.
func (g *group) manifests() []*manifest.Object { return sharedOf(g.tables[0]) }

func sharedOf(table *tables.Table) []*manifest.Object {
	return slices.DeleteFunc(slices.Clone(table.Manifests), func(m *manifest.Object) bool {
		return !installer.IsShared(m)
	})
}

func newRun(j *job) *run {
	r := &run{
		job: j, caseCount: len(casesOf(j.selected)), shown: progress.New(j.Progress),
		info:    reports.TargetInfo{Name: j.Target.Name},
		results: map[string]reports.Case{}, coverage: rules.NewCoverage(j.tested()),
		applied: map[*manifest.Object]int{}, uncalled: sets.New[string](), explanations: map[string][]reports.Evidence{},
	}
	isSame := func(a, b *manifest.Object) bool {
		return a == b || (a.Position == b.Position && reflect.DeepEqual(a.Object, b.Object))
	}
	for _, table := range j.selected {
		i := slices.IndexFunc(r.groups, func(g *group) bool {
			return slices.EqualFunc(g.manifests(), sharedOf(table), isSame)
		})
		if i < 0 {
			i, r.groups = len(r.groups), append(r.groups, &group{linted: map[*manifest.Object]error{}})
		}
		r.groups[i].tables = append(r.groups[i].tables, table)
	}
	return r
}

// finish runs the cases that have not run, checks the manifests, and adds all that was found to a result.
func (r *run) finish(ctx context.Context, result *reports.Result) error {
	defer r.shown.End()
	err := cmp.Or(r.runAll(ctx), ctx.Err())
	if err == nil && r.Focus == "" {
		err = r.validateUntested(ctx)
	}
	r.report(result, err == nil)
	return err
}

// newInstaller returns an Installer for the selected cases. The caller must call Stop.
func (r *run) newInstaller() *installer.Installer {
	options := r.Target
	options.Needs = target.Needs(casesOf(r.selected))
	return &installer.Installer{Options: options}
}

// runAll runs the groups: on fakeapi at the same time, and on envtest one after the other on one server.
func (r *run) runAll(ctx context.Context) error {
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
			s := r.newInstaller()
			defer func() { err = errors.Join(err, s.Stop()) }()
			for g := range next {
				if err := r.runGroup(ctx, s, g); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// runGroup runs the cases of a group, and then checks its manifests.
func (r *run) runGroup(ctx context.Context, s *installer.Installer, g *group) error {
	defer r.Sandbox.Begin("the manifests of " + g.tables[0].Path)()
	for _, c := range casesOf(g.tables) {
		if ctx.Err() != nil {
			return nil
		}
		if r.resultOf(c).ID != "" { // the case already ran as a Ginkgo spec
			continue
		}
		if err := r.installAndRun(ctx, s, g, c); err != nil {
			return err
		}
		r.progress()
	}
	if r.Target.Name != target.FakeAPI {
		for _, table := range g.tables {
			g.noteDroppedWarnings(table)
		}
		return nil
	}
	if len(g.rejected) > 0 {
		return nil
	}
	if err := r.install(ctx, s, g); err != nil {
		return err
	}
	return errors.Join(r.lint(ctx, s, g), r.runInReverse(ctx, g))
}

// install installs the manifests of a group, unless the server has them.
func (r *run) install(ctx context.Context, s *installer.Installer, g *group) (err error) {
	if s.Has(g.manifests()) {
		return nil
	}
	if g.rejected, err = manifest.Extract[*manifest.InvalidError](s.Install(ctx, g.manifests())); err != nil {
		return err
	}
	if !r.CRDs {
		s.Runner.CheckAllowed = func(ctx context.Context, step runner.Allowed) ([]reports.Failure, error) {
			return g.checkAllowed(ctx, s.Target, step)
		}
	}
	r.locked(func() { r.info, r.invalid = s.Target.Info(), append(r.invalid, g.rejected...) })
	return nil
}

// installAndRun runs a case with the manifests of its group, and keeps its result.
func (r *run) installAndRun(ctx context.Context, s *installer.Installer, g *group, c *format.LoadedCase) error {
	err := r.install(ctx, s, g)
	if err != nil {
		return err
	}
	var result reports.Case
	if len(g.rejected) > 0 {
		result = withoutManifest(c, g.rejected[0])
	} else {
		result, err = r.runCase(ctx, s, g, c)
	}
	r.locked(func() { r.results[c.ID] = result })
	return err
}

// resultOf returns the result of a case, or the zero value if it has not run.
func (r *run) resultOf(c *format.LoadedCase) reports.Case {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.results[c.ID]
}

// runCase runs a case, and adds the decisions of policies to its result.
func (r *run) runCase(
	ctx context.Context, s *installer.Installer, g *group, c *format.LoadedCase,
) (reports.Case, error) {
	defer r.Sandbox.Begin("the case " + c.ID)()
	var answered []reports.Step
	s.Runner.OnResponse = func(_ string, step reports.Step) { answered = append(answered, step) }
	result, err := s.Run(ctx, c)
	s.Runner.OnResponse = nil
	if rejected := rejectedManifest(c, result); rejected != nil {
		r.locked(func() { r.invalid = append(r.invalid, rejected) })
		return withoutManifest(c, rejected), err
	}
	result.Transcript = slices.DeleteFunc(result.Transcript, func(s reports.Step) bool {
		return manifestOf(c, s.Step) != nil && s.Code == http.StatusCreated // says nothing about the case
	})
	for i := range result.Failures {
		if f := &result.Failures[i]; f.Path == "expect" {
			f.Expected, f.Actual = "", "" // the message already says why the request failed
		}
	}
	for _, m := range c.Manifests {
		if s.Omits(m) {
			r.locked(func() { r.uncalled.Insert(m.GetName()) })
		}
	}
	recorder, records := s.Target.(runner.DecisionRecorder)
	if !records {
		return result, err
	}
	redactor := runner.Redactor(c)
	decisions := func(step reports.Step) (all []decision.Record) {
		for _, record := range recorder.Decisions(step.AuditID) {
			all = append(all, redactor.Record(record))
		}
		return all
	}
	isUnordered := false
	for _, step := range answered {
		isStep := strings.HasPrefix(step.Step, "steps[")
		if isStep && r.Explain && result.Outcome == reports.Pass {
			explanation := reports.Evidence{Title: c.ID + " " + step.Step, Text: explain(decisions(step))}
			r.locked(func() { r.explanations[c.ID] = append(r.explanations[c.ID], explanation) })
		}
		for _, record := range decisions(step) {
			r.count(c, record, isStep)
			g.addErrors(c, record.Steps)
			if isStep {
				result.Decided = append(result.Decided, decided(c, step.Step, record)...)
				isUnordered = isUnordered || hasSeveralMutations(record)
			}
		}
	}
	if result.Outcome == reports.Pass && isUnordered {
		g.unordered = append(g.unordered, c)
	}
	if result.Outcome == reports.Pass && !r.CRDs {
		g.noteUnapplied(c, result)
	}
	for i, step := range result.Transcript {
		result.Transcript[i].Decision = explain(decisions(step))
	}
	return result, err
}

// count adds the evaluations for one request to the coverage. isStep is false for the requests that
// set up a case, which do not count in r.applied.
func (r *run) count(c *format.LoadedCase, record decision.Record, isStep bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.coverage.Add(c.Manifests, record.Steps)
	for _, step := range record.Steps {
		if step.Unreachable {
			r.uncalled.Insert(step.Name)
		}
	}
	for _, m := range underTest(c.Manifests, r.CRDs) {
		hasApplied := func(step decision.Step) bool {
			return step.Plugin == m.GetKind() && step.Configuration == m.GetName() && step.Outcome != decision.Skipped
		}
		isDefined := m.IsCRD() && m.GetName() == record.Request.Resource.GroupResource().String()
		if isStep && (isDefined || slices.ContainsFunc(record.Steps, hasApplied)) {
			r.applied[m]++
		}
	}
}

// manifestOf returns the manifest that was created in the named part of a case, or nil. The runner
// names such a part after the manifest's position.
func manifestOf(c *format.LoadedCase, part string) *manifest.Object {
	for _, m := range c.Manifests {
		if m.Position.String() == part {
			return m
		}
	}
	return nil
}

// rejectedManifest returns the API server's error if a case failed because one of its manifests was
// rejected, and otherwise nil.
func rejectedManifest(c *format.LoadedCase, result reports.Case) *manifest.InvalidError {
	if result.Outcome != reports.Fail {
		return nil
	}
	if m := manifestOf(c, result.Failures[0].Step); m != nil {
		return runner.Rejection(m, result.Failures[0])
	}
	return nil
}

// withoutManifest returns the result of a case that needs a manifest that the API server rejects.
func withoutManifest(c *format.LoadedCase, rejected *manifest.InvalidError) reports.Case {
	result := runner.Describe(c)
	result.Outcome, result.Cause = reports.NotRun, reports.CauseManifest
	result.Reason = fmt.Sprintf("the API server rejects the manifest at %s", rejected.Position)
	return result
}

// validateUntested sends the policies and CRDs that no case installed to an API server in a dry
// run, and records those that it rejects.
func (r *run) validateUntested(ctx context.Context) (err error) {
	s := installer.Installer{Options: r.Target}
	defer func() { err = errors.Join(err, s.Stop()) }()
	for _, m := range r.tested() {
		hasIt := func(g *group) bool { return slices.Contains(g.manifests(), m) }
		if slices.ContainsFunc(r.groups, hasIt) || r.mayBePatch(m) {
			continue
		}
		if s.Target == nil {
			if err := s.Install(ctx, nil); err != nil {
				return err
			}
		}
		end := r.Sandbox.Begin(m.Position.String())
		rejected, err := manifest.Extract[*manifest.InvalidError](s.Validate(ctx, m))
		end()
		if err != nil {
			return err
		}
		r.invalid = append(r.invalid, rejected...)
	}
	return nil
}

// mayBePatch reports whether a manifest may be a kustomize patch and not a complete object: its
// directory contains a kustomization, and another manifest has the same kind and name.
func (r *run) mayBePatch(m *manifest.Object) bool {
	isSame := func(other *manifest.Object) bool {
		return other != m && other.ID().GroupKind == m.ID().GroupKind && other.GetName() == m.GetName()
	}
	return r.Sandbox.HasKustomization(filepath.Dir(m.Position.File)) && slices.ContainsFunc(r.set.Manifests, isSame)
}

func (r *run) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// progress shows how far the run is.
func (r *run) progress() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shown.Show(fmt.Sprintf("%d of %d cases", len(r.results), r.caseCount))
}
