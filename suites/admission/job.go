package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// job is a run whose options are checked and whose cases are selected. Specs and Run share it.
type job struct {
	Options
	set      *format.Set
	selected []*format.LoadedCase
	baseline *driver.Baseline
	// listen opens the ports of the webhook servers.
	listen func(network, address string) (net.Listener, error)
	// credentials are those for an existing cluster.
	credentials []string
}

// newJob validates the options, loads the fixtures and selects the cases. Any error is a
// *reports.InputError.
func newJob(o Options) (*job, error) {
	if o.Target.Config != nil {
		o.Target.Name = cmp.Or(o.Target.Name, target.Kubeconfig)
	}
	o.Target.Name = cmp.Or(o.Target.Name, target.FakeAPI)
	j := &job{Options: o, listen: net.Listen}
	if err := j.read(); err != nil {
		return nil, &reports.InputError{Err: err}
	}
	j.credentials = credentialsOf(j.Target)
	return j, nil
}

func (j *job) read() error {
	if j.Procs < 0 {
		return fmt.Errorf("--procs is %d: want 1 or more, or 0 to choose a number automatically", j.Procs)
	}
	if j.LongWaits && j.Target.Name != target.Kubeconfig {
		return fmt.Errorf("--long-waits is for --target kubeconfig: %s has only one API server", j.Target.Name)
	}
	if s := j.Selection; s.OnlyCases || s.FewerInputs != 0 || s.Without != "" || s.Ginkgo != "" {
		return errors.New("the fields OnlyCases, FewerInputs, Without and Ginkgo of Selection select nothing: " +
			"use Focus, Skip or Labels")
	}
	if t := j.Target; t.Isolated || t.NoHistory || t.Reachable != nil || t.CredentialsPort != 0 {
		return errors.New("the cases decide on Isolated, Reachable, NoHistory and CredentialsPort: leave them unset")
	}
	selector, selectorErr := newSelector(j.Selection)
	baseline, baselineErr := driver.ReadBaseline(j.Baseline, j.WriteBaseline)
	j.baseline = baseline
	err := cmp.Or(j.Target.Check(), selectorErr, baselineErr)
	if err != nil {
		return err
	}
	if j.set, err = j.load(j.Selection.Focus); err != nil {
		return err
	}
	if j.selected, err = selector.selectCases(j.set); err == nil {
		j.set = selector.inFocus(j.set)
		return nil
	}
	all, err := j.load("") // for the suggestion in the error
	if err != nil {
		return err
	}
	j.set = all
	j.selected, err = selector.selectCases(all)
	if err != nil && j.Builtin == "" && len(selector.inFocus(all).Cases) == 0 {
		return fmt.Errorf("%w (to run a new table of a checkout, add --builtin fixtures)", err)
	}
	return err
}

// procs returns how many cases run at the same time. That is more than there are processors, because
// some cases wait for slow webhooks. On a real API server, most also wait until configurations take effect.
// A higher default would shorten a run there, but put more load on a cluster.
func (j *job) procs() int {
	const maxDefault = 16
	procs := max(8, runtime.GOMAXPROCS(0))
	if j.Target.Name == target.FakeAPI {
		procs = 2 * runtime.GOMAXPROCS(0)
	}
	return min(cmp.Or(j.Procs, min(procs, maxDefault)), len(j.selected))
}

func (j *job) driverOptions() driver.Options {
	return driver.Options{
		Name: "conformance", Subject: subjectFor(reports.TargetInfo{Name: j.Target.Name}), Unit: reports.KindBehavior,
		Selection: j.Selection, Reporting: j.Reporting, Target: j.Target.Name, Reports: j.Reports,
		Credentials: j.credentials,
	}
}

func (j *job) redactor() secrets.Redactor { return driver.Redactor(j.driverOptions()) }

func subjectFor(server reports.TargetInfo) string { return "Admission of " + server.Title() }

// outcome holds the raw results of a run of the suite, from which job.report builds the report.
type outcome struct {
	start     time.Time
	target    reports.TargetInfo
	results   map[string]reports.Case // of the cases that have run, by id
	incidents []reports.Incident
	// err says why the run ended early or could not clean up, or is nil.
	err error
}

// report calls run, which runs the cases, and turns their results into a report with a verdict.
func (j *job) report(ctx context.Context, run func(context.Context) outcome) (reports.Report, error) {
	add := func(ctx context.Context, result *reports.Result) error {
		var removeErr error
		if j.Failures != "" {
			removeErr = output.RemoveBundles(j.Failures)
		}
		o := run(ctx)
		o.target.Name = j.Target.Name // not set yet if the target failed to start
		result.Start, result.Target, result.Exact = o.start, o.target, j.Exact
		result.Subject = subjectFor(o.target)
		if o.err != nil {
			result.Error = o.err.Error()
		}
		cases := runner.AllResults(j.set.Cases, j.selected, o.results, j.Selection, result.Error)
		for i, c := range cases { // envtest's download never has controllers, so their absence is a selection
			if c.Lacks == string(format.NeedControllers) && j.Target.Name == target.Envtest {
				cases[i].Cause, cases[i].Lacks, cases[i].Fix = reports.CauseDeselected, "", ""
				result.Selection.Without = "kube-controller-manager"
			}
		}
		result.AddCases(cases)
		result.AddConformance(j.set.BehaviorList)
		result.AddIncidents(o.incidents)
		result.AddUndeletable()
		return errors.Join(o.err, removeErr)
	}
	scope := func() driver.Scope { return driver.Scope{WouldFind: j.wouldFind} }
	return driver.Run(ctx, j.driverOptions(), driver.Job{Run: add, Scope: scope, Save: j.save})
}

// wouldFind reports whether this run would have reported the baseline entry with this key if its
// problem still existed. Only then can a missing finding mean that the entry is outdated.
func (j *job) wouldFind(r reports.Result, key string) bool {
	i := slices.IndexFunc(r.Cases, func(c reports.Case) bool { return slices.Contains(c.Keys(), key) })
	if i >= 0 {
		return r.Cases[i].Outcome == reports.Pass
	}
	return !r.Selection.Partial()
}

// save writes a bundle (the files with a case's requests and responses) to the directory
// Options.Failures for each case that failed, was flaky or ended in an error. It skips the cases
// that the baseline accepts.
func (j *job) save(result *reports.Result) error {
	var errs []error
	for i, c := range result.Cases {
		if j.Failures == "" || (c.Outcome != reports.Fail && c.Outcome != reports.Error && !c.IsFlaky()) {
			continue
		}
		c.Saved = reports.Saved{Root: j.Failures, Name: output.BundleName(c.ID)}
		if at := slices.IndexFunc(result.Findings, func(f reports.Finding) bool { return f.Case == c.ID }); at >= 0 {
			if result.Findings[at].Accepted != "" {
				continue
			}
			result.Findings[at].Saved = c.Saved
		}
		result.Cases[i] = c
		errs = append(errs, output.Bundle{}.Save(*result, c.Finding()))
	}
	return errors.Join(errs...)
}
