// Package preflight answers whether a cluster will admit a set of manifests, and the pods of their
// workloads, without that cluster.
//
// [Check] starts a fake API server and installs what the cluster already has. It applies the manifests,
// sends what controllers would create for them, and reports each denial with its position. [Snapshot]
// reads from a real cluster what Check needs to know about it.
//
// Start reading at Check, then install.go and admit.go.
package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/baseline"
)

// Options configure a check. Only Manifests is required.
type Options struct {
	// Manifests are the files, directories and kustomizations to check. The path "-" means Stdin.
	Manifests []string
	// Cluster has the objects that the cluster already has, such as the output of [Snapshot]. They are
	// not checked. Without it, a missing ServiceAccount, PriorityClass or RuntimeClass is only a warning.
	Cluster []string
	// From has the manifests that are installed now. Manifests are applied over them.
	From []string
	// Stdin is read for the path "-". The default is standard input.
	Stdin io.Reader
	// Sandbox, if not nil, reads the files. Without it, they are trusted: they can name any other file, and
	// a kustomization can fetch a URL and start git.
	Sandbox *manifest.Sandbox

	// Namespace is the namespace of objects that do not name one. The default is "default".
	Namespace string
	// User and Groups apply the manifests. The user has the permissions that the role bindings in Cluster
	// grant. Without role bindings, it has all permissions. The default is a user with the role cluster-admin.
	User   string
	Groups []string
	// ServiceAddresses has the addresses of the webhooks to call, as in fakeapi.Options. Other webhooks
	// are matched, but not called.
	ServiceAddresses map[string]string
	// UseVersion, if not nil, gets the Kubernetes version of a snapshot before the API server starts. It
	// can select this version, which applies to all fake API servers of the process.
	UseVersion func(version string) error

	// Strict makes warnings fail the check.
	Strict bool
	// Baseline is a file with known findings, which do not fail the check. WriteBaseline writes all
	// findings to it.
	Baseline      string
	WriteBaseline bool
	// Explain adds the admission decision on each request to the results.
	Explain bool
	// WriteDir, if not empty, is a directory for the admitted objects (objects.yaml) and for one pod of each
	// workload (pods.yaml), with their defaults and mutations.
	WriteDir string

	// OnStart, if not nil, gets a report without results when the input has been read. An error ends the check.
	OnStart func(reports.Report) error
	// Progress, if not nil, gets a line about the check every two seconds.
	Progress func(string)
}

// Check checks manifests and returns the report. It returns a [reports.InputError] if the options or the
// files are invalid, and another error if the environment fails or ctx is done.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	run := newRun(o)
	in, err := o.read()
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	if o.OnStart != nil {
		if err := o.OnStart(reports.New(run)); err != nil {
			return reports.Report{}, err
		}
	}
	c := &checker{
		Options: o, input: in, shownAt: run.Start,
		stored: map[manifest.ID]manifest.Object{}, converted: map[schema.GroupKind]string{},
		limitRanges: map[string][]manifest.ID{}, assumed: map[manifest.ID]string{},
		budgets: map[string]*budget{}, replaced: map[manifest.ID]*subject{},
	}
	err = c.check(ctx, &run)
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		run.Interrupted = err.Error()
	}
	run.End = time.Now()
	return reports.New(run), err
}

// input is the content of the files that the options name.
type input struct {
	manifests, cluster, old []manifest.Object
	snapshot                snapshotInfo
	baseline                sets.Set[string]
}

func (o Options) read() (in input, err error) {
	var problems []error
	if text := validation.IsDNS1123Label(cmp.Or(o.Namespace, metav1.NamespaceDefault)); len(text) > 0 {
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
	all := slices.Concat(o.Manifests, o.Cluster, o.From)
	if i := slices.Index(all, "-"); i >= 0 && slices.Contains(all[i+1:], "-") {
		return in, errors.New(`"-" is given twice, but standard input can be read only once`)
	}
	read := func(paths []string) []manifest.Object {
		objects, err := o.Sandbox.Read(o.Stdin, paths...)
		if err == nil && len(objects) == 0 && len(paths) > 0 {
			err = fmt.Errorf("%s: found no Kubernetes objects", strings.Join(paths, ", "))
		}
		problems = append(problems, err)
		for i, object := range objects {
			if object.File == "stdin" && slices.Contains(paths, "-") {
				objects[i].File = "-"
			}
			if err := objects[i].DefaultNamespace(cmp.Or(o.Namespace, metav1.NamespaceDefault)); err != nil {
				problems = append(problems, fmt.Errorf("%s: %w", place(objects[i]), err))
			}
		}
		return objects
	}
	if len(o.Manifests) == 0 {
		problems = append(problems, errors.New("no manifests: name a file or directory, or - for standard input"))
	}
	in.manifests, in.old = read(o.Manifests), read(o.From)
	in.snapshot, in.cluster, err = cutSnapshotInfo(read(o.Cluster))
	problems = append(problems, err)
	in.baseline, err = baseline.Read(o.Baseline, rulePrefix, o.WriteBaseline)
	return in, errors.Join(append(problems, err)...)
}

// checker is the state of a check.
type checker struct {
	Options
	input
	*api

	// stored has the manifests of the objects on the API server.
	stored map[manifest.ID]manifest.Object
	// converted has the storage versions of the kinds whose conversion webhook is not called.
	converted map[schema.GroupKind]string
	// limitRanges are by namespace.
	limitRanges map[string][]manifest.ID
	// created are the namespaces that no file contains.
	created []string
	// assumed has the error for each object that a pod needs but that the input lacks.
	assumed map[manifest.ID]string
	// budgets are by namespace.
	budgets map[string]*budget
	// replaced has the workloads that ran before the manifests were applied.
	replaced map[manifest.ID]*subject

	subjects []*subject
	// omitted says what was not checked, in addition to the gaps of the subjects.
	omitted []string
	shownAt time.Time
}

func (c *checker) check(ctx context.Context, run *reports.Run) (err error) {
	if c.snapshot.Version != "" && c.UseVersion != nil {
		if err := c.UseVersion(c.snapshot.Version); err != nil {
			return fmt.Errorf("use the version %s of the snapshot: %w", c.snapshot.Version, err)
		}
	}
	if c.api, err = startAPI(ctx, c.serverOptions()); err != nil {
		return err
	}
	defer c.stop()
	run.Target.Version = c.server.Version()
	if err := c.installExisting(ctx); err != nil {
		return err
	}
	if err := c.admitManifests(ctx); err != nil {
		return err
	}
	c.checkRollingUpdates()
	if err := c.lintWebhooks(); err != nil {
		return err
	}
	return errors.Join(c.report(run), c.writeObjects())
}

func (c *checker) showProgress(what string, done, total int) {
	if c.Progress != nil && time.Since(c.shownAt) > 2*time.Second {
		c.Progress(fmt.Sprintf("%d of %d %s", done, total, what))
		c.shownAt = time.Now()
	}
}

func (c *checker) budgetOf(namespace string) *budget {
	if c.budgets[namespace] == nil {
		c.budgets[namespace] = newBudget()
	}
	return c.budgets[namespace]
}
