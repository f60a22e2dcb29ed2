package admission

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"runtime"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Options select the API server and the cases.
type Options struct {
	// Target is the API server. The suite sets its Needs.
	Target target.Options
	// Confirm is called with a question before the suite changes an existing cluster, and returns an
	// error to prevent that. It is required for such a target.
	Confirm func(question string) error
	// Builtin is a directory that replaces the built-in cases, or "".
	Builtin string
	// Fixtures are directories with more cases, each with its own list of behaviors.
	Fixtures []string
	// Files, if not empty, are the only fixture files that are read, as AREA/FILE.yaml.
	Files []string
	// Exact makes a case fail also if only the wording of a message differs.
	Exact bool
}

// RunOptions are the options of [Run]. For [Specs], Ginkgo's flags have their role.
type RunOptions struct {
	Options
	// Selection selects the cases to run.
	Selection reports.Selection
	// Worker is the command line of a program that calls [RunWorker]. It is required.
	Worker []string
	// Procs is the number of workers. The default depends on the target and the machine.
	Procs int
	// Failures is the directory that gets the requests of each failed case, or "".
	Failures string

	reports.Reporting
}

func (o Options) source() source { return source{o.Builtin, o.Fixtures} }

// source says where the cases are.
type source struct {
	Builtin string   `json:"builtin,omitempty"`
	Dirs    []string `json:"dirs,omitempty"`
}

// load returns the cases in these files, given as AREA/FILE.yaml, or all cases if only is empty.
func (s source) load(only ...string) (*format.Set, error) {
	var set *format.Set
	var err error
	switch {
	case s.Builtin != "":
		set, err = format.Load(os.DirFS(s.Builtin),
			format.Options{Name: filepath.ToSlash(filepath.Clean(s.Builtin)), Only: only})
	case len(only) > 0:
		set, err = format.BuiltinOnly(only...)
	default:
		set, err = format.Builtin()
	}
	if err != nil || len(s.Dirs) == 0 {
		return set, err
	}
	all, errs := []*format.Set{set}, []error(nil)
	for _, dir := range s.Dirs {
		more, err := format.LoadDir(dir, only...)
		all, errs = append(all, more), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return format.Merge(all...)
}

// fileOf returns the file that contains the case with this id, as AREA/FILE.yaml.
func fileOf(id string) string { return path.Dir(id) + ".yaml" }

// job is a run whose options are checked and whose cases are selected.
type job struct {
	RunOptions
	set      *format.Set
	selected []*format.LoadedCase
}

// newJob reads the files that the options name. Every error is a mistake of the user.
func newJob(o RunOptions) (j *job, err error) {
	j = &job{RunOptions: o}
	if j.Procs, err = o.procs(); err != nil {
		return nil, err
	}
	selector, err := newSelector(j.Selection)
	if err != nil {
		return nil, err
	}
	if j.set, err = o.source().load(o.Files...); err != nil {
		return nil, err
	}
	j.selected, err = selector.selectCases(j.set)
	return j, err
}

// procs returns the number of workers. Some cases wait for slow webhooks, so more workers than
// processors make a run faster. On a real API server, most cases also wait until configurations take
// effect.
func (o RunOptions) procs() (int, error) {
	_, _, err := net.SplitHostPort(o.Target.WebhookAddress)
	switch hasPorts := err == nil; {
	case o.Procs < 0:
		return 0, fmt.Errorf("--procs is %d: want 1 or more, or 0 to choose a number automatically", o.Procs)
	case hasPorts && o.Procs > 1:
		return 0, fmt.Errorf("--procs is %d: want 1, because --webhook-address has ports, which only one process "+
			"can use", o.Procs)
	case hasPorts:
		return 1, nil
	case o.Procs > 0:
		return o.Procs, nil
	case o.Target.Name == target.FakeAPI:
		return 2 * runtime.GOMAXPROCS(0), nil
	}
	return max(8, runtime.GOMAXPROCS(0)), nil
}
