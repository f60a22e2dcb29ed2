package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Options say what Test does. Only Paths is required.
type Options struct {
	// Paths are the files and directories with tables and manifests.
	Paths []string
	// Manifests, if set, replace the manifests in the directories of the tables. Each is a file, a
	// directory, a kustomization, or "-" for Stdin. Objects that the policies do not need are
	// ignored.
	Manifests []string
	Stdin     io.Reader
	// Sandbox, if not nil, reads the files. Without it, they are trusted: they can name any other file, and
	// a kustomization can fetch a URL and start git.
	Sandbox *source.Sandbox
	// Bind creates a binding for each policy that has none. Without Bind, such a policy is an
	// error.
	Bind bool
	// CRDs means that the cases test CustomResourceDefinitions instead of policies.
	CRDs bool

	// Focus is a regular expression that selects cases by id or title.
	Focus string
	// CoverageMin is the percentage of the expressions' outcomes that the cases must cover.
	CoverageMin int
	// Explain adds the server's decisions on the cases that pass to the result.
	Explain bool
	// Target is the API server to start: fakeapi, which is the default, or envtest. Only fakeapi gives
	// coverage and warnings.
	Target target.Options

	// Reports says where to write junit.xml and the other reports. The zero value writes none.
	Reports output.Files
	reports.Reporting
}

// Test runs the cases and checks the manifests. It returns a *reports.InputError if the options or the
// tables are invalid. Any other error means that the environment failed or that ctx is done; if the run had
// started by then, the report has the results so far.
func Test(ctx context.Context, o Options) (reports.Report, error) {
	j := newJob(o)
	test := func(ctx context.Context, result *reports.Result) error { return newRun(j).finish(ctx, result) }
	return driver.Run(ctx, j.driverOptions(), driver.Job{Read: j.read, Run: test, Scope: j.scope})
}

// Rules returns the rules of Test.
func Rules() []reports.Rule {
	return []reports.Rule{
		rules.TypesRule(), rules.ResourcesRule(), rules.ServedRule(), rules.ErrorRule(),
		bindingRule(), orderRule(), violationRule(), notAppliedRule(), coverageRule(), minimumRule(),
	}
}

// job is one call of Test.
type job struct {
	Options
	set      *tables.Loaded
	selected []*tables.Table // with only the selected cases
}

func newJob(o Options) *job {
	o.Target.Name = cmp.Or(o.Target.Name, target.FakeAPI)
	return &job{Options: o}
}

// read reads the files that the options name.
func (j *job) read(*driver.Baseline) error {
	o := j.Options
	if err := j.checkOptions(); err != nil {
		return err
	}
	focus, err := regexp.Compile(o.Focus)
	if err != nil {
		return fmt.Errorf("--focus: %w", err)
	}
	options := tables.Options{
		Manifests: o.Manifests, Stdin: o.Stdin, Bind: o.Bind, CRDs: o.CRDs, Sandbox: o.Sandbox,
	}
	j.set, err = tables.Load(options, o.Paths...)
	if err != nil {
		return err
	}
	for _, table := range j.set.Tables {
		part := *table
		part.Cases = slices.DeleteFunc(slices.Clone(table.Cases), func(c *format.LoadedCase) bool {
			return !runner.InFocus(focus, c)
		})
		if len(part.Cases) > 0 {
			j.selected = append(j.selected, &part)
		}
	}
	if len(j.selected) == 0 {
		return fmt.Errorf("--focus %s selects 0 of the %d cases", o.Focus, len(j.set.Cases))
	}
	return nil
}

func (j *job) checkOptions() error {
	switch {
	case len(j.Paths) == 0:
		return errors.New("want at least one directory or file with tables")
	case j.CoverageMin < 0 || j.CoverageMin > 100:
		return fmt.Errorf("--coverage-min is %d: want 0 to 100", j.CoverageMin)
	case j.Target.Name != target.FakeAPI && j.CoverageMin > 0:
		return fmt.Errorf("--coverage-min works only with --target %s, because other API servers do not record "+
			"evaluations", target.FakeAPI)
	}
	return cmp.Or(j.Target.CheckPrivate(), j.Target.Check())
}

// command returns the command of gatehouse that runs the job.
func (j *job) command() string {
	if j.CRDs {
		return "crd"
	}
	return "policy"
}

func (j *job) driverOptions() driver.Options {
	const maxNames = 2
	return driver.Options{
		Name: j.command() + " test", Subject: reports.Some(j.Paths, maxNames), Unit: reports.KindCase,
		Selection: reports.Selection{Focus: j.Focus}, Reporting: j.Reporting, Target: j.Target.Name, Reports: j.Reports,
	}
}

func (j *job) scope() driver.Scope { return driver.Scope{WouldFind: j.wouldFind} }

// wouldFind reports whether the run was complete enough to produce the finding with this baseline
// key, so that its absence means that the entry is obsolete. That is not so after a failed case,
// which may not have sent all of its requests.
func (j *job) wouldFind(r reports.Result, key string) bool {
	hasPassed := func(c reports.Case) bool { return c.Outcome == reports.Pass }
	if i := slices.IndexFunc(r.Cases, func(c reports.Case) bool { return c.Key() == key }); i >= 0 {
		return hasPassed(r.Cases[i])
	}
	return j.Focus == "" && j.Target.Name == target.FakeAPI &&
		!slices.ContainsFunc(r.Cases, func(c reports.Case) bool { return !hasPassed(c) })
}

// casesOf returns the cases of tables.
func casesOf(all []*tables.Table) []*format.LoadedCase {
	var cases []*format.LoadedCase
	for _, table := range all {
		cases = append(cases, table.Cases...)
	}
	return cases
}

// underTest returns the CRDs among the manifests if testsCRDs is set, and otherwise the policies.
func underTest(manifests []*manifest.Object, testsCRDs bool) []*manifest.Object {
	return slices.DeleteFunc(slices.Clone(manifests), func(m *manifest.Object) bool {
		return !((testsCRDs && m.IsCRD()) || (!testsCRDs && m.IsPolicy()))
	})
}
