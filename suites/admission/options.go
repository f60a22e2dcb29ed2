package admission

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Options select the API server and the cases.
type Options struct {
	// Target is the API server, by default that of its Config, or else fakeapi. The suite sets its
	// Needs, Mechanisms, ClusterKinds and OnIncident.
	Target target.Options
	// Confirm is called with a question before the suite changes an existing cluster, and returns an
	// error to prevent that. It is required for such a target.
	Confirm func(question string) error
	// Builtin is a directory that replaces the built-in cases, or "".
	Builtin string
	// Fixtures are directories with more cases, each with its own list of behaviors.
	Fixtures []string
	// Exact requires the server to behave exactly like kube-apiserver: it must have the same
	// wording in its messages, the optional behaviors, and even the known faults of its release.
	Exact bool
	// LongWaits is for an existing cluster with several API servers: each case waits some seconds
	// for its changes to take effect on all of them. A wrong decision then fails the case at once.
	// Without LongWaits, the case first runs again, because the request may have reached a server
	// that lagged behind.
	LongWaits bool

	// Selection selects the cases to run.
	Selection reports.Selection
	// Procs is the number of cases that Run runs at the same time. The default depends on the target
	// and the machine.
	Procs int
	// Failures is the directory in which to save the requests of each failed case. If it is "",
	// nothing is saved.
	Failures string

	// Reports says where to write junit.xml and the other reports. The zero value writes none.
	Reports output.Files
	reports.Reporting

	// loaded has all built-in cases if the caller has loaded them before, as tests with many runs do.
	loaded *format.Set
}

// load returns the built-in cases and the cases in o.Fixtures. To save time, it may leave out
// built-in cases that do not match focus, the regular expression of --focus.
func (o Options) load(focus string) (set *format.Set, err error) {
	switch {
	case o.Builtin != "":
		set, err = format.LoadFocus(os.DirFS(o.Builtin), filepath.ToSlash(filepath.Clean(o.Builtin)), focus)
	case o.loaded != nil:
		set = o.loaded
	case focus != "":
		set, err = format.LoadFocus(fixtures.FS(), "fixtures", focus)
	default:
		set, err = format.Builtin()
	}
	if err != nil || len(o.Fixtures) == 0 {
		return set, err
	}
	all, errs := []*format.Set{set}, []error(nil)
	for _, dir := range o.Fixtures {
		more, err := format.LoadDir(dir)
		all, errs = append(all, more), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return format.Merge(all...)
}
