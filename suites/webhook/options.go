package webhook

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
)

// The defaults of Options.
const (
	DefaultInputs       = 100
	DefaultRotationWait = undertest.DefaultRotation
)

// Options describe the webhook to check and how to check it. Set ConfigFile, or Manifests and either Program or
// Handler, or Replay.
type Options struct {
	// ConfigFile is the path of a gatehouse.yaml. The next fields replace what it says.
	ConfigFile string
	// Manifests are the files and directories with the manifests of the webhook, as in gatehouse.yaml.
	Manifests []string
	// Samples are files and directories with objects that the webhook must admit.
	Samples []string
	// Program is the command that stands for the program in the webhook's container, as run.command in
	// gatehouse.yaml. ContainerPaths is run.containerPaths.
	Program        []string
	ContainerPaths bool
	// Handler returns the webhook's HTTP handler, if the webhook runs in this process. Gatehouse serves
	// it over HTTPS. It replaces run and url in ConfigFile.
	Handler func(Environment) (http.Handler, error)
	// Replay is the directory of a saved finding. The check then makes only its requests.
	Replay string

	// Focus is a regular expression that selects rules by their ids. The default is all rules.
	Focus string
	// Inputs is the largest number of variations of each sample. The default is DefaultInputs.
	Inputs int
	// RotationWait is the time that the webhook has to serve a renewed certificate. The default is
	// DefaultRotationWait.
	RotationWait time.Duration
	// Target is the API server to start: fakeapi or envtest. If its Name is empty, the target in
	// ConfigFile is used, or fakeapi.
	Target target.Options
	// Stdin is read if a manifest is "-".
	Stdin io.Reader
	// Sandbox, if not nil, builds the kustomizations. Without it, they are trusted: they can fetch a URL and
	// start git. It does not confine any path, because a gatehouse.yaml can run a command.
	Sandbox *source.Sandbox

	// SaveFindings saves each finding for Replay: in the directory Failures, from which it removes the
	// earlier ones, or else in a new temporary directory.
	SaveFindings bool
	Failures     string

	reports.Reporting
}

// Environment is what a webhook handler in this process may use.
type Environment struct {
	// RESTConfig is a client configuration for the API server. It has the credentials of the
	// service account that the manifests name.
	RESTConfig *rest.Config
	// Dir is a directory that the handler should not change.
	Dir string
}

// job is a check whose files have been read.
type job struct {
	Options
	webhook *undertest.Webhook
	run     check.Options
	tables  *format.Set // the author's test cases, or nil
	// selected are the checks whose rules the user has asked for.
	selected []*check.Check
	// cases has the confirmed findings, by their keys in the result.
	cases map[string]check.Finding
	// dir is the directory from which the paths in Options start, or "" for the working directory.
	dir string
}

// read reads the files that the options name.
func (j *job) read(baseline *reports.Baseline) error {
	o := j.Options
	j.run.Inputs = cmp.Or(o.Inputs, DefaultInputs)
	j.run.IsKnown = func(f check.Finding) bool { return o.WriteBaseline || baseline.Has(f.Check.ID+" "+f.Key) }
	if o.Inputs < 0 {
		return fmt.Errorf("inputs: got %d, want a positive number", o.Inputs)
	}
	if o.RotationWait < 0 {
		return fmt.Errorf("rotation-wait: got %s, want a positive duration", o.RotationWait)
	}
	j.webhook = undertest.NewWebhook()
	if err := j.selectChecks(); err != nil {
		return err
	}
	file, err := j.readConfig()
	if err != nil {
		return err
	}
	j.Target.Name = cmp.Or(o.Target.Name, string(file.Target), target.FakeAPI)
	j.Target.NoHistory = len(file.Fixtures) == 0
	if err := cmp.Or(target.CheckPrivate(j.Target.Name), j.Target.Check()); err != nil {
		return err
	}
	j.webhook.Config, j.webhook.Waits.Rotation = file, cmp.Or(o.RotationWait, DefaultRotationWait)
	if o.Handler != nil {
		j.webhook.Handler = func(config *rest.Config, dir string) (http.Handler, error) {
			return o.Handler(Environment{config, dir})
		}
	}
	var paths []string
	for _, path := range file.Manifests {
		paths = append(paths, file.Resolve(path))
	}
	stdin := bufio.NewReader(cmp.Or[io.Reader](o.Stdin, strings.NewReader("")))
	if slices.Contains(file.Manifests, "-") {
		if _, err := stdin.Peek(1); err != nil {
			return errors.New(`manifests has "-", but standard input is empty: pipe them into the command`)
		}
	}
	if j.webhook.Manifests, err = manifests.Read(o.Sandbox.Unconfined(), paths, stdin); err != nil {
		return err
	}
	if file.Run != nil {
		j.webhook.Manifests.ServerPort = file.Run.Port
	}
	if err := j.webhook.ReadSamples(o.Sandbox.Unconfined()); err != nil {
		return err
	}
	if o.Replay != "" {
		j.restoreSecrets()
	}
	if !j.isSelection() {
		j.tables, err = readTables(file)
	}
	return err
}

const listRules = "gatehouse behaviors contract. lists the rules"

func isRule(id string) bool {
	return slices.ContainsFunc(checks(), func(c *check.Check) bool { return c.ID == id })
}

// selectChecks selects the checks that Focus or Replay name.
func (j *job) selectChecks() error {
	focus, err := regexp.Compile(j.Focus)
	if err != nil {
		return fmt.Errorf("focus: %w", err)
	}
	isSelected := focus.MatchString
	if isRule(j.Focus) { // the id of one rule can be the beginning of another
		isSelected = func(id string) bool { return id == j.Focus }
	}
	if j.Replay != "" {
		saved, err := readCase(j.Replay)
		if err != nil {
			return err
		}
		j.run.Replay = &saved.Case
		if len(j.Manifests) == 0 && j.ConfigFile == "" {
			j.ConfigFile, j.Manifests, j.Samples = saved.Config, saved.Manifests, saved.Samples
			j.Program, j.ContainerPaths, j.dir = saved.Program, saved.ContainerPaths, saved.Dir
		}
		isSelected = func(id string) bool { return id == saved.Rule || id == saved.Origin }
	}
	j.run.Checks = slices.DeleteFunc(contract.Checks(j.webhook), func(c *check.Check) bool { return !isSelected(c.ID) })
	if len(j.run.Checks) == 0 {
		return fmt.Errorf("%q selects no rule: %s", j.Focus, listRules)
	}
	return nil
}

// readConfig reads ConfigFile, and adds the other options to it.
func (j *job) readConfig() (file *config.File, err error) {
	file = &config.File{Dir: cmp.Or(j.dir, ".")}
	if j.ConfigFile != "" {
		if file, err = config.Load(j.ConfigFile); err != nil {
			return nil, err
		}
	}
	if j.Manifests != nil {
		file.Manifests = j.pathsFor(file, j.Manifests...)
	}
	if j.Samples != nil {
		file.Samples.Admitted = j.pathsFor(file, j.Samples...)
	}
	if len(j.Program) > 0 {
		file.Run, file.URL = cmp.Or(file.Run, &config.Run{}), ""
		file.Run.Command = slices.Clone(j.Program)
		if strings.Contains(j.Program[0], "/") && j.ConfigFile != "" {
			file.Run.Command[0] = j.pathsFor(file, j.Program[0])[0]
		}
	}
	switch {
	case j.Handler != nil:
		file.Run, file.URL = nil, ""
	case file.Run != nil:
		file.Run.ContainerPaths = file.Run.ContainerPaths || j.ContainerPaths
	case j.ConfigFile == "":
		return nil, errors.New("the program is missing: name it after --, or set either Program or Handler")
	case file.URL == "":
		return nil, fmt.Errorf(`%s: "url" or "run" is missing: set url if the webhook's server is already running, `+
			"or run to start it", file.Path)
	}
	return file, nil
}

// pathsFor returns paths of the options in the form that a configuration must have.
func (j *job) pathsFor(file *config.File, paths ...string) []string {
	paths = slices.Clone(paths)
	for i, path := range paths {
		if path != "-" && file.Path != "" && !filepath.IsAbs(path) {
			paths[i], _ = filepath.Abs(filepath.Join(j.dir, path)) // an empty path is an error later
		}
	}
	return paths
}

// readTables loads the author's test cases, or returns nil if the file names no fixtures.
func readTables(file *config.File) (*format.Set, error) {
	if len(file.Fixtures) == 0 {
		return nil, nil
	}
	var sets []*format.Set
	var errs []error
	for _, dir := range file.Fixtures {
		set, err := loadFixtures(file.Resolve(dir))
		sets, errs = append(sets, set), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return format.Merge(sets...)
}

// loadFixtures loads a directory of test cases, with or without a ledger.
func loadFixtures(dir string) (*format.Set, error) {
	if _, err := os.Stat(filepath.Join(dir, format.LedgerFile)); err == nil {
		return format.LoadDir(dir)
	}
	set, err := tables.Load(tables.Options{}, dir)
	if err != nil {
		return nil, err
	}
	return &format.Set{Ledger: &format.Ledger{}, Cases: set.Cases}, nil
}
