package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// fixtureDir is the directory in a bundle that has the case, as a directory of fixtures.
const fixtureDir = "fixture"

// save writes a bundle for each case that has failed or ended in an error, unless the baseline accepts it.
func (j *job) save(result *reports.Result) error {
	var errs []error
	for i, c := range result.Cases {
		if j.Failures == "" || c.Outcome != reports.Fail && c.Outcome != reports.Error {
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
		files, err := j.set.Extract(c.ID)
		inputs := map[string][]byte{}
		for name, content := range files {
			inputs[path.Join(fixtureDir, name)] = content
		}
		errs = append(errs, err, output.Save(*result, c.Finding(), inputs))
	}
	return errors.Join(errs...)
}

// Replay runs saved cases again, one after the other; see RunOptions.Failures. If the target has no name, it
// is the one of the earlier run. The errors are those of Run.
func Replay(ctx context.Context, bundles []output.Bundle, options target.Options) (reports.Report, error) {
	var cases []*format.LoadedCase
	isExact := map[*format.LoadedCase]bool{}
	read := func(*reports.Baseline) (err error) {
		if options.Name == "" {
			options.Name, err = targetOf(bundles)
		}
		if err = cmp.Or(err, target.CheckPrivate(options.Name), options.Check()); err != nil {
			return err
		}
		for _, b := range bundles {
			c, err := readCase(b.Dir)
			if err != nil {
				return err
			}
			cases, isExact[c] = append(cases, c), b.Report.Exact
		}
		return nil
	}
	run := func(ctx context.Context, result *reports.Result) (err error) {
		results := map[string]reports.Case{}
		for _, group := range groupByServer(options.Name, cases) {
			if err == nil {
				result.Target, err = replayGroup(ctx, options, group, isExact, results)
			}
		}
		result.AddCases(runner.AllResults(cases, cases, results, reports.Selection{}, "the run has ended early"))
		var list reports.Checklist
		list.AddCases(result.Cases)
		result.AddChecklist(&list)
		return err
	}
	// A case that cannot run shows nothing, so it must not pass.
	o := driver.Options{Name: commandName, Subject: "saved cases", Unit: reports.KindCase}
	o.Strict = true
	return driver.Run(ctx, o, driver.Job{Read: read, Run: run})
}

// replayGroup runs cases on a new API server, and adds their results by id.
func replayGroup(
	ctx context.Context, options target.Options, cases []*format.LoadedCase, isExact map[*format.LoadedCase]bool,
	results map[string]reports.Case,
) (_ reports.TargetInfo, err error) {
	options.Needs = target.Needs(cases)
	t, err := target.Open(ctx, options)
	if err != nil {
		return reports.TargetInfo{Name: options.Name}, err
	}
	defer func() { err = errors.Join(err, t.Stop()) }()
	server, stop, err := runner.Connect(t)
	if err != nil {
		return t.Info(), err
	}
	for _, c := range cases {
		if ctx.Err() == nil {
			server.Strictness = strictness(isExact[c])
			results[c.ID] = runner.Run(ctx, server, c)
		}
	}
	return t.Info(), stop()
}

// readCase reads the case in a bundle.
func readCase(dir string) (*format.LoadedCase, error) {
	fixture := filepath.Join(dir, fixtureDir)
	set, err := format.Load(os.DirFS(fixture), format.Options{Name: fixture})
	if err != nil {
		return nil, err
	}
	if len(set.Cases) != 1 {
		return nil, fmt.Errorf("%s has %d cases, want one", fixture, len(set.Cases))
	}
	return set.Cases[0], nil
}

// targetOf returns the target on which the bundles were recorded. It returns an error if there are
// several, or if it is an existing cluster.
func targetOf(bundles []output.Bundle) (string, error) {
	name := bundles[0].Report.Target.Name
	if name == target.Kubeconfig {
		return "", fmt.Errorf("%s was recorded on an existing cluster: set --target to %s or %s, or run the case on "+
			"the cluster with gatehouse conformance --focus", bundles[0].Dir, target.FakeAPI, target.Envtest)
	}
	for _, b := range bundles {
		if b.Report.Target.Name != name {
			return "", fmt.Errorf("%s was recorded on %s, %s on %s: set --target", bundles[0].Dir, name, b.Dir,
				b.Report.Target.Name)
		}
	}
	return name, nil
}
