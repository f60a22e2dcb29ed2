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
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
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

	// Focus is a regular expression that selects objects by their files, or by their kinds and names, such as
	// "Deployment shop/web". The others are applied too, but not reported.
	Focus string
	// Explain adds the admission decision on each request to the result.
	Explain bool
	// WriteDir, if not empty, is a directory for the admitted objects (objects.yaml) and for one pod of each
	// workload (pods.yaml), with their defaults and mutations.
	WriteDir string

	// Strict makes warnings and gaps fail the run.
	Strict bool
	// Baseline is a file with the findings and gaps that are accepted; see reports.Baseline. If
	// WriteBaseline is true, the run first replaces them by its own.
	Baseline      string
	WriteBaseline bool
	// Command is the command line with which the report says how to run it again. It may be nil.
	Command []string
	// OnStart gets a report that says that the run has not ended; see output.Suite. It may be nil.
	OnStart func(unfinished reports.Report) error
	// Progress shows how far a long run is. It may be nil.
	Progress io.Writer
}

// Check checks manifests and returns the report. It returns a [reports.InputError] if the options or the
// files that describe the cluster are invalid, and another error if the environment fails or ctx is done.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	const maxNames = 2
	c := &checker{
		Options: o, stored: map[manifest.ID]manifest.Object{}, converted: map[schema.GroupKind]string{},
		limitRanges: map[string][]manifest.ID{}, assumed: map[manifest.ID]string{},
		budgets: map[string]*budget{}, replaced: map[manifest.ID]*submission{},
		withPods: sets.New[schema.GroupVersionKind](), isLacking: map[string]bool{},
	}
	read := func(*reports.Baseline) (err error) {
		c.input, err = o.read()
		return err
	}
	names := slices.Clone(o.Manifests)
	if i := slices.Index(names, "-"); i >= 0 {
		names[i] = "standard input"
	}
	return driver.Run(ctx, driver.Options{
		Name: "preflight", Subject: reports.Some(names, maxNames), Unit: reports.KindObject,
		Selection: reports.Selection{Focus: o.Focus}, Strict: o.Strict, Command: o.Command, Target: "fakeapi",
		Baseline: o.Baseline, WriteBaseline: o.WriteBaseline, OnStart: o.OnStart,
	}, driver.Job{Read: read, Run: c.check})
}

// input is the content of the files that the options name.
type input struct {
	manifests, cluster, old []manifest.Object
	snapshot                snapshotInfo
	// survey accounts for the files of the manifests. It also has the problems in those of the others.
	survey manifest.Survey
	focus  *regexp.Regexp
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
	if len(o.Manifests) == 0 {
		problems = append(problems, errors.New("no manifests: name a file or directory, or - for standard input"))
	}
	if in.focus, err = regexp.Compile(o.Focus); err != nil {
		problems = append(problems, fmt.Errorf("--focus: %w", err))
	}
	survey, surveyErr := o.readPaths(o.Manifests)
	old, oldErr := o.readPaths(o.From)
	cluster, clusterErr := o.readPaths(o.Cluster)
	in.survey, in.manifests, in.old = survey, survey.Objects, old.Objects
	in.snapshot, in.cluster, err = cutSnapshotInfo(cluster.Objects)
	in.survey.Skipped = slices.Concat(in.survey.Skipped, old.Skipped, cluster.Skipped)
	in.survey.Shadowed = slices.Concat(in.survey.Shadowed, old.Shadowed, cluster.Shadowed)
	for _, invalid := range slices.Concat(old.Invalid, cluster.Invalid) { // they are not under test
		problems = append(problems, errors.New(invalid.Error()))
	}
	return in, errors.Join(append(problems, surveyErr, oldErr, clusterErr, err)...)
}

// readPaths reads files, and gives the objects their namespace.
func (o Options) readPaths(paths []string) (manifest.Survey, error) {
	survey, err := o.Sandbox.Survey(o.Stdin, paths...)
	if err == nil && len(paths) > 0 && len(survey.Objects)+len(survey.Invalid)+len(survey.Skipped) == 0 {
		return survey, fmt.Errorf("%s: found no Kubernetes objects", strings.Join(paths, ", "))
	}
	all := survey.Objects
	survey.Objects = nil
	for _, object := range all {
		if err := object.DefaultNamespace(cmp.Or(o.Namespace, metav1.NamespaceDefault)); err != nil {
			survey.Invalid = append(survey.Invalid, &manifest.InvalidError{Position: object.Position, Err: err})
		} else {
			survey.Objects = append(survey.Objects, object)
		}
	}
	return survey, err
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
	replaced map[manifest.ID]*submission

	submissions []*submission
	// isLacking has the results of lacksGroup.
	isLacking map[string]bool
	// withPods are the custom kinds whose schema has a pod template.
	withPods sets.Set[schema.GroupVersionKind]
	// omissions are what was not checked, in addition to those of the submissions.
	omissions []omission
	hider     secrets.Hider
	shown     *progress.Display
}

// check applies the manifests, and adds what it finds to a result.
func (c *checker) check(ctx context.Context, result *reports.Result) (err error) {
	c.shown = progress.New(c.Progress)
	defer c.shown.End()
	var objects []map[string]any
	for _, o := range slices.Concat(c.manifests, c.cluster, c.old) {
		if secrets.Is(o.Object) {
			objects = append(objects, o.Object)
		}
	}
	c.hider = secrets.NewHider(objects...)
	for _, o := range c.manifests {
		c.submissions = append(c.submissions, newSubmission(o))
	}
	defer c.report(result)
	if c.snapshot.Version != "" && c.UseVersion != nil {
		if err := c.UseVersion(c.snapshot.Version); err != nil {
			return fmt.Errorf("use the version %s of the snapshot: %w", c.snapshot.Version, err)
		}
	}
	if c.api, err = startAPI(ctx, c.serverOptions()); err != nil {
		return err
	}
	defer c.stop()
	result.Target.Version = c.server.Version()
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
	return c.writeObjects()
}

func (c *checker) showProgress(what string, done, total int) {
	c.shown.Show(fmt.Sprintf("%d of %d %s", done, total, what))
}

func (c *checker) budgetOf(namespace string) *budget {
	if c.budgets[namespace] == nil {
		c.budgets[namespace] = newBudget()
	}
	return c.budgets[namespace]
}
