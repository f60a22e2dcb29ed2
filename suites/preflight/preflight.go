// Package preflight answers whether a cluster will admit a set of manifests, and the pods of their
// workloads, without that cluster.
//
// [Check] starts a fake API server, and installs what the cluster already has.
// It applies the manifests, sends what controllers would create for them, and reports each
// denial with its position. [Snapshot] reads from a real cluster what Check needs to know about it.
//
// Start reading at Check, then input.go, install.go and admit.go.
package preflight

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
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
	// All are applied to one API server. A kustomization or a chart below a directory is a gap.
	Manifests []string
	// Each gives each path of Manifests its own API server, with the same Cluster. From must be empty.
	Each bool
	// Exclude has patterns for the files and directories to leave out, as for path.Match. A pattern can match
	// any part of a path.
	Exclude []string
	// Charts are the directories of the charts whose output Manifests has. Those in the working directory
	// and two levels below it are found without it.
	Charts []string
	// Cluster has the objects that the cluster already has, such as the output of [Snapshot]. They are
	// not checked. Without it, a missing ServiceAccount, PriorityClass or RuntimeClass is only a warning.
	Cluster []string
	// From has the manifests that are installed now. Manifests are applied over them.
	From []string
	// Prune deletes the objects that only From has. The output of Helm is always pruned.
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
		Reporting: o.Reporting, Target: "fakeapi",
	}, driver.Job{Read: j.read, Run: j.run})
}

// job is the state of Check.
type job struct {
	Options
	input
	// checkers has one for each part.
	checkers []*checker
	// version is that of the API servers.
	version string
	// charts has the directories of charts by their names, or is nil until they are needed.
	charts map[string][]string
	shown  *progress.Display
}

// run checks the parts, and adds what it finds to a result.
func (j *job) run(ctx context.Context, result *reports.Result) error {
	j.shown = progress.New(j.Progress)
	defer j.shown.End()
	for _, p := range j.parts {
		j.checkers = append(j.checkers, newChecker(j, p))
	}
	defer j.report(result)
	if j.snapshot.Version != "" && j.UseVersion != nil {
		if err := j.UseVersion(j.snapshot.Version); err != nil {
			return fmt.Errorf("use the version %s of the snapshot: %w", j.snapshot.Version, err)
		}
	}
	for _, c := range j.checkers {
		if err := c.check(ctx); err != nil {
			return err
		}
	}
	return j.writeObjects()
}

// checker is the state of the check of one part.
type checker struct {
	*job
	*api
	// name, manifests and isComplete are those of the part.
	name       string
	manifests  []manifest.Object
	isComplete bool

	// existing are the objects of the cluster that the manifests need.
	existing []manifest.Object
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
	// absent says why an object that the input has does not exist at this point.
	absent map[manifest.ID]string
	// isDefined has the custom kinds that the API server served before the manifests were applied.
	isDefined map[schema.GroupKind]bool
	// rejectedKinds are those whose CRD the API server has rejected.
	rejectedKinds sets.Set[schema.GroupKind]
	// budgets are by namespace.
	budgets map[string]*budget
	// replaced has the objects that the manifests update.
	replaced map[manifest.ID]*submission

	// submissions has one for each manifest, and deletions one for each object that the upgrade deletes.
	submissions, deletions []*submission
	// isLacking has the results of lacksGroup.
	isLacking map[string]bool
	// withPods are the custom kinds whose schema has a pod template.
	withPods sets.Set[schema.GroupVersionKind]
	// omissions are what was not checked, in addition to those of the submissions.
	omissions []omission
	redactor  secrets.Redactor
}

func newChecker(j *job, p part) *checker {
	c := &checker{
		job: j, name: p.name, manifests: p.Objects, isComplete: p.isComplete,
		rejectedKinds: sets.New[schema.GroupKind](),
		stored:        map[manifest.ID]manifest.Object{}, converted: map[schema.GroupKind]string{},
		limitRanges: map[string][]manifest.ID{}, assumed: map[manifest.ID]string{}, absent: map[manifest.ID]string{},
		isDefined: map[schema.GroupKind]bool{}, budgets: map[string]*budget{}, replaced: map[manifest.ID]*submission{},
		withPods: sets.New[schema.GroupVersionKind](), isLacking: map[string]bool{},
	}
	for _, o := range p.Objects {
		c.submissions = append(c.submissions, newSubmission(o))
	}
	return c
}

// check applies the manifests to a new API server.
func (c *checker) check(ctx context.Context) (err error) {
	var objects []map[string]any
	for _, o := range slices.Concat(c.manifests, c.cluster, c.old) {
		if secrets.Is(o.Object) {
			objects = append(objects, o.Object)
		}
	}
	c.redactor = secrets.NewRedactor(objects...)
	if err := c.selectExisting(); err != nil {
		return &reports.InputError{Err: err}
	}
	if c.api, err = startAPI(ctx, c.serverOptions()); err != nil {
		return err
	}
	defer func() {
		c.stop()
		c.api = nil // so that its memory is freed
	}()
	c.version = c.server.Version()
	if err := c.installExisting(ctx); err != nil {
		return err
	}
	if err := c.admitManifests(ctx); err != nil {
		return err
	}
	c.checkRollingUpdates()
	return c.lintWebhooks()
}

// begin records that the work on an object begins.
func (c *checker) begin(o manifest.Object) (end func()) {
	return c.Sandbox.Begin(fmt.Sprintf("%s (%s)", o.ID(), o.Position))
}

func (c *checker) showProgress(what string, done, total int) {
	c.shown.Show(strings.TrimPrefix(fmt.Sprintf("%s: %d of %d %s", c.name, done, total, what), ": "))
}

func (c *checker) budgetOf(namespace string) *budget {
	if c.budgets[namespace] == nil {
		c.budgets[namespace] = newBudget()
	}
	return c.budgets[namespace]
}
