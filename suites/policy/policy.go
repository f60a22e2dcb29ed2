// Package policy tests admission policies and the validation rules of custom resources, without a cluster.
//
// [Test] runs tables of cases, reports which expression has decided each case and which expressions no
// case covers, and looks for mistakes with requests that it generates from the cases. [Specs] does the same
// in a Ginkgo suite. [Init] writes first tables. [Compare] finds requests that two sets of rules decide
// differently. README.md explains the format of tables.
package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/baseline"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/tables"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// DefaultInputs is the default for the largest number of variations of an object.
const DefaultInputs = 200

// Options say what Test does. Only Paths is required.
type Options struct {
	// Paths are the files and directories with tables and manifests.
	Paths []string
	// Manifests are used instead of those beside the tables: files, directories, kustomizations, or "-" for
	// Stdin. Objects that the policies do not need are ignored.
	Manifests []string
	Stdin     io.Reader
	// Sandbox, if not nil, reads the files. Without it, they are trusted: they can name any other file, and
	// a kustomization can fetch a URL and start git.
	Sandbox *manifest.Sandbox
	// Bind binds the policies that have no binding. Otherwise, they are an error.
	Bind bool
	// Definitions means that the cases test CustomResourceDefinitions instead of policies.
	Definitions bool

	// Focus is a regular expression that selects cases by id or title.
	Focus string
	// CoverageMin is the percentage of the expressions' outcomes that the cases must cover.
	CoverageMin int
	// Explain adds the server's decisions to the results of cases that pass, too.
	Explain bool
	// Inputs is the largest number of variations of each object of a case. The default is DefaultInputs. If
	// it is negative, no requests are generated.
	Inputs int
	// Strict makes warnings fail the run.
	Strict bool
	// Baseline is a file with known warnings, which do not count. If WriteBaseline is true, Test first
	// replaces them by all its warnings.
	Baseline      string
	WriteBaseline bool
	// Target is the API server to start: fakeapi, which is the default, or envtest. Only fakeapi gives
	// coverage and warnings.
	Target target.Options

	// OnStart gets a report that says that the run has not ended; see output.Suite. It may be nil.
	OnStart func(unfinished reports.Report) error
	// Progress gets a line about a long run every few seconds. It may be nil.
	Progress func(text string)
}

// Test runs the cases and the generated requests. It returns a *reports.InputError if the options or the
// files that they name are invalid. Any other error means that the environment failed; if the run had started
// by then, the report has the results so far.
func Test(ctx context.Context, o Options) (reports.Report, error) {
	j, err := newJob(o)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	return j.test(ctx)
}

// job is a test whose files have been read.
type job struct {
	Options
	set      *tables.Set
	selected []*tables.Table // with only the selected cases
	known    sets.Set[string]
}

// newJob reads the files that the options name. Every error is a mistake of the user.
func newJob(o Options) (j *job, err error) {
	o.Inputs, o.Target.Name = cmp.Or(o.Inputs, DefaultInputs), cmp.Or(o.Target.Name, target.FakeAPI)
	j = &job{Options: o}
	if err := j.checkOptions(); err != nil {
		return nil, err
	}
	focus, err := regexp.Compile(o.Focus)
	if err != nil {
		return nil, fmt.Errorf("--focus: %w", err)
	}
	if j.known, err = baseline.Read(o.Baseline, rulePrefix, o.WriteBaseline); err != nil {
		return nil, err
	}
	sources, err := readSources(o.Sandbox, o.Manifests, o.Stdin)
	if err != nil {
		return nil, err
	}
	options := tables.Options{Manifests: sources, Bind: o.Bind, Definitions: o.Definitions, Sandbox: o.Sandbox}
	j.set, err = tables.Load(options, o.Paths...)
	if errors.Is(err, tables.ErrNoTests) {
		return nil, fmt.Errorf("%w; gatehouse %s init writes first tests", err, j.command())
	} else if err != nil {
		return nil, err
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
		return nil, fmt.Errorf("--focus %s selects 0 of the %d cases", o.Focus, len(j.set.Cases))
	}
	return j, nil
}

func (j *job) checkOptions() error {
	switch {
	case len(j.Paths) == 0:
		return errors.New("want at least one directory or file with tables")
	case j.CoverageMin < 0 || j.CoverageMin > 100:
		return fmt.Errorf("--coverage-min is %d: want 0 to 100", j.CoverageMin)
	case j.Target.Name != target.FakeAPI && (j.CoverageMin > 0 || j.Strict || j.Baseline != ""):
		return fmt.Errorf("--coverage-min, --strict and --baseline work only with --target %s, because other API "+
			"servers do not record evaluations", target.FakeAPI)
	}
	return cmp.Or(target.CheckPrivate(j.Target.Name), j.Target.Check())
}

// command returns the command of gatehouse that runs the job.
func (j *job) command() string {
	if j.Definitions {
		return "crd"
	}
	return "policy"
}

// readSources returns the manifests at these paths: files, directories, kustomizations, which it builds,
// and - for standard input.
func readSources(sandbox *manifest.Sandbox, paths []string, stdin io.Reader) ([]tables.Source, error) {
	var sources []tables.Source
	for _, path := range paths {
		source := tables.Source{Name: path}
		var err error
		if path == "-" {
			source.Name = "stdin"
			if source.Data, err = manifest.ReadAll(cmp.Or[io.Reader](stdin, strings.NewReader("")),
				manifest.MaxFile); err != nil {
				err = fmt.Errorf("read standard input: %w", err)
			}
		} else {
			source.Data, err = sandbox.Build(path)
			if source.Data != nil {
				source.Name = path + " (built)"
			}
		}
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// test runs the job and returns its report.
func (j *job) test(ctx context.Context) (reports.Report, error) {
	start, r := time.Now(), newRun(j)
	if j.OnStart != nil {
		if err := j.OnStart(r.report(start, reports.NotEnded, nil)); err != nil {
			return reports.Report{}, err
		}
	}
	err := r.runAll(ctx)
	if ctx.Err() != nil {
		return r.report(start, context.Cause(ctx).Error(), r.warningResults()), nil
	} else if err != nil {
		return r.report(start, "the environment failed", r.warningResults()), err
	}
	err = r.updateBaseline()
	return r.report(start, "", r.warningResults()), err
}

// casesOf returns the cases of tables.
func casesOf(all []*tables.Table) []*format.LoadedCase {
	var cases []*format.LoadedCase
	for _, table := range all {
		cases = append(cases, table.Cases...)
	}
	return cases
}

// underTest returns the definitions among the manifests, or else the policies.
func underTest(manifests []*format.Manifest, isDefinitions bool) []*format.Manifest {
	return slices.DeleteFunc(slices.Clone(manifests), func(m *format.Manifest) bool {
		return !(isDefinitions && m.IsDefinition() || !isDefinitions && m.IsPolicy())
	})
}
