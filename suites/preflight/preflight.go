package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path"
	"path/filepath"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// The values of Options.Apply.
const (
	ServerSide = "server-side"
	ClientSide = "client-side"
)

// Options configure a check. Only Manifests is required.
type Options struct {
	// Manifests are the files, directories and kustomizations to check. The path "-" means Stdin.
	// All are applied to one API server. A kustomization or a chart in a subdirectory is not
	// rendered, and is reported as a gap.
	Manifests []string
	// Each gives each path of Manifests its own API server, with the same Cluster. From must be empty.
	Each bool
	// Exclude has patterns for the files and directories to leave out, as for path.Match. A pattern can match
	// any part of a path.
	Exclude []string
	// Charts are the directories of the Helm charts from which Manifests were rendered, so that
	// findings can point to the templates. Charts in the working directory and up to two levels
	// below it are found automatically.
	Charts []string
	// Cluster lists files with the objects that already exist in the cluster, such as the output of
	// [Snapshot]. These objects are not checked. If Cluster is empty, a missing ServiceAccount,
	// PriorityClass or RuntimeClass is only a warning.
	Cluster []string
	// From lists the old manifests, which are installed now. Manifests are applied over them, as an
	// upgrade.
	From []string
	// Prune deletes the objects that are in From but not in Manifests. The output of Helm is always
	// pruned.
	Prune bool
	// Apply is ServerSide or ClientSide. The default is ServerSide for the output of Helm,
	// and else ClientSide.
	Apply string
	// Stdin is read for the path "-". The default is standard input.
	Stdin io.Reader
	// Sandbox, if not nil, reads the files. Without it, they are trusted: they can name any other file, and
	// a kustomization can fetch a URL and start git.
	Sandbox *source.Sandbox

	// Namespace is the namespace of objects that do not name one. The default is "default". If it is
	// set, only the output of Helm may name another one.
	Namespace string
	// User and Groups apply the manifests. The user has the permissions that the role bindings in Cluster
	// grant. Without role bindings, it has all permissions. The default is a user with the role cluster-admin.
	User   string
	Groups []string
	// ServiceAddresses has the addresses of the webhooks to call, as in fakeapi.Options. Other webhooks
	// are matched, but not called.
	ServiceAddresses map[string]string
	// UseVersion, if not nil, is called with the Kubernetes version of a snapshot before the API
	// server starts. The caller can then make fakeapi emulate that version. Check does not do so
	// itself, because the setting affects all fake API servers in the process.
	UseVersion func(version string) error

	// Focus is a regular expression that selects objects by their files, or by their kinds and names, such as
	// "Deployment shop/web". The others are applied too, but not reported.
	Focus string
	// Explain adds the admission decision on each request to the result.
	Explain bool
	// WriteDir, if not empty, is a directory for the admitted objects (objects.yaml) and for one pod of each
	// workload (pods.yaml), with their defaults and mutations.
	WriteDir string

	reports.Reporting
}

// Check checks manifests and returns the report. It returns a [reports.InputError] if the options or the
// files that describe the cluster are invalid, and another error if the environment fails or ctx is done.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	const maxNames = 2
	j := &job{Options: o}
	names := slices.Clone(o.Manifests)
	if i := slices.Index(names, "-"); i >= 0 {
		names[i] = "standard input"
	}
	return driver.Run(ctx, driver.Options{
		Name: "preflight", Subject: reports.Some(names, maxNames), Unit: reports.KindObject,
		Selection: reports.Selection{Focus: o.Focus, Exclude: strings.Join(o.Exclude, " --exclude ")},
		Reporting: o.Reporting, Target: reports.FakeAPI,
	}, driver.Job{Read: j.read, Run: j.run, Scope: o.scope})
}

// validate returns the problems of all options except Focus, which readInput compiles.
func (o Options) validate() error {
	var problems []error
	if text := validation.IsDNS1123Label(o.namespace()); len(text) > 0 {
		problems = append(problems, fmt.Errorf("--namespace: %q is invalid: %s", o.Namespace, text[0]))
	}
	for _, service := range slices.Sorted(maps.Keys(o.ServiceAddresses)) {
		if _, _, err := net.SplitHostPort(o.ServiceAddresses[service]); err != nil {
			problems = append(problems, fmt.Errorf("--service %s: want HOST:PORT: %w", service, err))
		}
	}
	if o.User == "" && len(o.Groups) > 0 {
		problems = append(problems, errors.New("--as-group needs --as"))
	}
	if o.Each && len(o.From) > 0 {
		problems = append(problems,
			errors.New("--each cannot be used with --from: check each upgrade in a run of its own"))
	}
	if o.Prune && len(o.From) == 0 {
		problems = append(problems, errors.New("--prune needs --from"))
	}
	if !slices.Contains([]string{"", ServerSide, ClientSide}, o.Apply) {
		problems = append(problems, fmt.Errorf("--apply is %q: want %s or %s", o.Apply, ServerSide, ClientSide))
	}
	for _, pattern := range o.Exclude {
		if _, err := path.Match(pattern, ""); err != nil {
			problems = append(problems, fmt.Errorf("--exclude %q: %w", pattern, err))
		}
	}
	for _, dir := range o.Charts {
		if _, err := o.chartName(dir); err != nil {
			problems = append(problems, fmt.Errorf("--chart: want the directory of a chart: %w", err))
		}
	}
	if len(o.Manifests) == 0 {
		problems = append(problems, errors.New("no manifests: name a file or directory, or - for standard input"))
	}
	return errors.Join(problems...)
}

func (o Options) namespace() string { return cmp.Or(o.Namespace, metav1.NamespaceDefault) }

// excludes reports whether a pattern of Exclude matches some consecutive parts of a path.
func (o Options) excludes(name string) bool {
	parts := strings.Split(filepath.ToSlash(filepath.Clean(name)), "/")
	for _, pattern := range o.Exclude {
		pattern = strings.TrimSuffix(strings.TrimPrefix(path.Clean(pattern), "**/"), "/**")
		length := strings.Count(pattern, "/") + 1
		for i := 0; i+length <= len(parts); i++ {
			if matches, _ := path.Match(pattern, strings.Join(parts[i:i+length], "/")); matches {
				return true
			}
		}
	}
	return false
}

// chartName returns the name of the chart in a directory.
func (o Options) chartName(dir string) (string, error) {
	file := filepath.Join(dir, "Chart.yaml")
	data, err := o.Sandbox.ReadFile(file)
	if err == nil {
		err = manifest.CheckYAML(file, data)
	}
	var chart struct{ Name string }
	if err == nil && yaml.Unmarshal(data, &chart) != nil {
		err = fmt.Errorf("%s is not valid YAML", file)
	}
	return chart.Name, err
}

// begin records which object is being processed, so that the sandbox can name the object if the
// run exceeds its CPU time or memory limit.
func (o Options) begin(object manifest.Object) (end func()) {
	return o.Sandbox.Begin(fmt.Sprintf("%s (%s)", object.ID(), object.Position))
}
