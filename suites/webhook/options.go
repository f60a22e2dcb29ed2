package webhook

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// Options describe the webhook to check and how to check it. Set either ConfigFile, or Manifests
// and Handler.
type Options struct {
	// ConfigFile is the path of a gatehouse.yaml.
	ConfigFile string
	// Manifests are the files and directories with the manifests of the webhook, as in
	// gatehouse.yaml.
	Manifests []string
	// Handler returns the webhook's HTTP handler, if the webhook runs in this process. Gatehouse
	// serves it over HTTPS.
	Handler func(Environment) (http.Handler, error)
	// Samples are added to the samples in ConfigFile.
	Samples config.Samples

	// Strict makes warnings fail the check.
	Strict bool
	// Target is the API server to start: fakeapi or envtest. If its Name is empty, the target in
	// ConfigFile is used, or fakeapi.
	Target target.Options
	// Stdin is read if a manifest is "-".
	Stdin io.Reader
	// Limits bound the measurements.
	Limits Limits
	// OnStart gets a report that says that the check has not ended. If it writes the report to a
	// file, the file is correct even if the process is killed. If OnStart returns an error, the
	// check ends. It may be nil.
	OnStart func(unfinished reports.Report) error
	// Progress is called at the start of each stage of the check, and for each rule as soon as the
	// webhook breaks it. It may be nil.
	Progress func(text string)
}

// Environment is what a webhook handler in this process may use.
type Environment = capture.Environment

// Limits bound the measurements. A zero value means the default.
type Limits = capture.Limits

// UsageError is a mistake of the user: in the options, gatehouse.yaml, manifests or samples.
type UsageError = capture.UsageError

// readInput reads the files that the options name. Every error is a mistake of the user.
func readInput(o Options) (capture.Input, error) {
	file, err := readConfig(o)
	if err != nil {
		return capture.Input{}, err
	}
	in := capture.Input{
		Config: file, Handler: o.Handler, Limits: o.Limits.WithDefaults(),
	}
	if o.Target.Name == "" {
		o.Target.Name = cmp.Or(string(file.Target), target.FakeAPI)
	}
	if err := target.CheckPrivate(o.Target.Name); err != nil {
		return capture.Input{}, err
	}
	in.TargetName = o.Target.Name
	o.Target.NoHistory = len(file.Fixtures) == 0
	in.OpenTarget = func(ctx context.Context) (runner.Target, error) { return target.Open(ctx, o.Target) }
	stdin := o.Stdin
	if stdin == nil {
		stdin = strings.NewReader("")
	}
	var paths []string
	for _, path := range file.Manifests {
		paths = append(paths, file.Resolve(path))
	}
	if in.Manifests, err = manifests.Read(paths, stdin); err != nil {
		return capture.Input{}, err
	}
	if file.Run != nil {
		in.Manifests.ServerPort = file.Run.Port
	}
	if in.Samples, err = capture.ReadSamples(file); err != nil {
		return capture.Input{}, err
	}
	in.Tables, err = readTables(file)
	return in, err
}

// readConfig reads ConfigFile, or makes a configuration of the other options.
func readConfig(o Options) (*config.File, error) {
	var file *config.File
	switch {
	case o.ConfigFile != "" && len(o.Manifests) > 0:
		return nil, errors.New("options: both ConfigFile and Manifests are set: use only one of them")
	case o.ConfigFile != "":
		var err error
		if file, err = config.Load(o.ConfigFile, RuleIDs()); err != nil {
			return nil, err
		}
	case len(o.Manifests) > 0 && o.Handler != nil:
		file = &config.File{Manifests: o.Manifests, Dir: "."}
	default:
		return nil, errors.New("options: set either ConfigFile, or Manifests and Handler")
	}
	file.Samples.Setup = append(file.Samples.Setup, o.Samples.Setup...)
	file.Samples.Admitted = append(file.Samples.Admitted, o.Samples.Admitted...)
	file.Samples.Refused = append(file.Samples.Refused, o.Samples.Refused...)
	file.Samples.User = cmp.Or(o.Samples.User, file.Samples.User)
	return file, nil
}

// readTables loads the author's test cases, or returns nil if there are none.
func readTables(file *config.File) (*fixtures.Set, error) {
	if len(file.Fixtures) == 0 {
		return nil, nil
	}
	var sets []*fixtures.Set
	var errs []error
	for _, dir := range file.Fixtures {
		set, err := loadFixtures(file.Resolve(dir))
		sets, errs = append(sets, set), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return fixtures.Merge(sets...)
}
