package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Replay runs failed cases again, one after the other, and prints how each result compares with the
// recorded one. dirs contain their bundles; see RunOptions.Failures. If the target has no name, it is the
// one of the earlier run. Replay returns the new results, and a *reports.InputError for invalid input.
func Replay(ctx context.Context, dirs []string, options target.Options, out io.Writer,
	text reports.TextOptions) (results []reports.Result, err error) {
	bundles, err := readBundles(dirs)
	if err == nil && options.Name == "" {
		options.Name, err = targetOf(bundles)
	}
	if err = cmp.Or(err, target.CheckPrivate(options.Name), options.Check()); err != nil {
		return nil, &reports.InputError{Err: err}
	}
	var cases []*format.LoadedCase
	for _, b := range bundles {
		cases = append(cases, b.c)
	}
	var info reports.TargetInfo
	servers := map[*format.LoadedCase]*runner.Server{}
	for _, group := range groupByServer(options.Name, cases) {
		options.Needs = target.Needs(group)
		if options.Name != target.FakeAPI { // it takes some seconds
			fmt.Fprintln(out, "starting", options.Name)
		}
		t, openErr := target.Open(ctx, options)
		if openErr != nil {
			return nil, openErr
		}
		defer func() { err = errors.Join(err, t.Stop()) }()
		server, stop, openErr := runner.Connect(t)
		if openErr != nil {
			return nil, openErr
		}
		defer func() { err = errors.Join(err, stop()) }()
		info = t.Info()
		for _, c := range group {
			servers[c] = server
		}
	}
	for i, b := range bundles {
		if ctx.Err() != nil {
			return results, fmt.Errorf("interrupted after %d of %d cases", i, len(bundles))
		}
		if i > 0 {
			fmt.Fprintln(out)
		}
		servers[b.c].Strictness = strictness(b.report.Exact)
		results = append(results, runner.Run(ctx, servers[b.c], b.c))
		if err := output.WriteReplay(out, b.report, info, results[i], text); err != nil {
			return results, err
		}
	}
	return results, nil
}

// savedCase is a failed case, read from its bundle.
type savedCase struct {
	dir    string
	report reports.Report
	c      *format.LoadedCase
}

// readBundles reads the bundles in the directories and below them.
func readBundles(dirs []string) ([]savedCase, error) {
	var bundles []savedCase
	for _, dir := range dirs {
		found, err := output.FindBundles(dir)
		if err == nil && len(found) == 0 {
			err = fmt.Errorf("%s: found no failed case: a directory with report.json and fixture/", dir)
		}
		if err != nil {
			return nil, err
		}
		for _, name := range found {
			report, c, err := output.ReadBundle(name)
			if err != nil {
				return nil, err
			}
			bundles = append(bundles, savedCase{name, report, c})
		}
	}
	return bundles, nil
}

// targetOf returns the target on which the bundles were recorded. It returns an error if there are
// several, or if it is an existing cluster.
func targetOf(bundles []savedCase) (string, error) {
	name := bundles[0].report.Target.Name
	if name == target.Kubeconfig {
		return "", fmt.Errorf("%s was recorded on an existing cluster: set --target to %s or %s, or run the case on "+
			"the cluster with gatehouse conformance --focus", bundles[0].dir, target.FakeAPI, target.Envtest)
	}
	for _, b := range bundles {
		if b.report.Target.Name != name {
			return "", fmt.Errorf("%s was recorded on %s, %s on %s: set --target", bundles[0].dir, name, b.dir,
				b.report.Target.Name)
		}
	}
	return name, nil
}
