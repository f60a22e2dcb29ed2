package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// openCluster reads the kubeconfig and prints which cluster it names.
func openCluster(options target.Options, out io.Writer) (target.Cluster, error) {
	existing, err := target.LoadKubeconfig(options)
	if err != nil {
		return existing, &reports.InputError{Err: fmt.Errorf("--target %s: %w", target.Kubeconfig, err)}
	}
	name := cmp.Or(existing.Context, "none, the service account of this pod is used")
	if options.Config != nil {
		name = "none, Config is used"
	}
	server := reports.RedactURL(existing.Config.Host)
	fmt.Fprintf(out, "context: %s\nserver:  %s\n", output.Escape(name), output.Escape(server))
	return existing, nil
}

// confirm prints what the cases will create on an existing cluster, and asks for consent through
// Options.Confirm. It does nothing for other targets.
func (j *job) confirm(ctx context.Context) error {
	if j.Target.Name != target.Kubeconfig {
		return nil
	}
	if j.Confirm == nil {
		return &reports.InputError{Err: errors.New("the cases create objects in an existing cluster: set Confirm")}
	}
	out := cmp.Or(j.Progress, io.Discard)
	existing, err := openCluster(j.Target, out)
	if err != nil {
		return err
	}
	j.Target.Context = existing.Context // even if the user changes the current context now
	kinds, namespaces := clusterKindsOf(j.selected), len(forCluster(j.selected))
	fmt.Fprintf(out, "The run creates about %s with test objects, and may create these cluster-scoped kinds:\n"+
		"  %s\nIt marks them with the label %s and deletes them again. Do not use a production cluster.\n"+
		"If Pod Security restricts the run's namespaces, Gatehouse labels them as privileged.\n",
		reports.Count(namespaces, "namespace"), output.Escape(strings.Join(sets.List(kinds), "\n  ")), RunLabel)
	if j.Progress != nil {
		warnOfUnavailableAPIs(ctx, existing.Config, out)
	}
	if err := j.Confirm("Run the cases on this cluster?"); err != nil || j.Progress == nil {
		return err
	}
	showLeftovers(ctx, existing.Config, progress.New(out), j.redactor())
	return nil
}

// forCluster returns the cases that can run on an existing cluster.
func forCluster(cases []*format.LoadedCase) []*format.LoadedCase {
	isUnmet := func(n format.Need) bool { return n.Profile() != model.ProfileAPI }
	return slices.DeleteFunc(slices.Clone(cases), func(c *format.LoadedCase) bool {
		return slices.ContainsFunc(c.NeedsIn(model.ProfileAPI), isUnmet)
	})
}

// clusterKindsOf returns the cluster-scoped kinds that a run of some cases may create in an existing cluster.
func clusterKindsOf(cases []*format.LoadedCase) sets.Set[string] {
	// The suite creates these kinds for all cases, for example to find out when changes take effect.
	kinds := sets.New("Namespace", "ClusterRole", "ClusterRoleBinding",
		"MutatingWebhookConfiguration", "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
		"ValidatingWebhookConfiguration", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
	for _, c := range forCluster(cases) {
		kinds.Insert(c.ClusterKinds...)
	}
	return kinds
}

// describeIncident returns the line that the progress output shows for an outage or a resent
// request.
func describeIncident(incident reports.Incident) string {
	if incident.Kind == reports.Outage {
		return "waiting up to a minute until the cluster is ready: " + incident.Detail
	}
	return "retrying a request: " + incident.Detail
}

// RunLabel is the label of the objects that a run creates in an existing cluster. Its value is the id
// of the run.
const RunLabel = cluster.RunLabel

// Cleanup removes the objects that killed runs left in an existing cluster. It lists them on out,
// and deletes them unless confirm returns an error. It also returns an error if there is nothing to
// delete but namespaces of earlier runs are stuck in Terminating.
func Cleanup(ctx context.Context, options target.Options, out io.Writer, confirm func(question string) error) error {
	options.Name = cmp.Or(options.Name, target.Kubeconfig)
	redactor := driver.Redactor(driver.Options{Credentials: credentialsOf(options)})
	return secrets.RedactError(cleanUp(ctx, options, out, confirm), redactor.OwnText)
}

func cleanUp(ctx context.Context, options target.Options, out io.Writer, confirm func(question string) error) error {
	if options.Name != target.Kubeconfig {
		err := fmt.Errorf("the target is %s: a cleanup is only for %s", options.Name, target.Kubeconfig)
		return &reports.InputError{Err: err}
	}
	if err := options.Check(); err != nil {
		return &reports.InputError{Err: err}
	}
	existing, err := openCluster(options, out)
	if err != nil {
		return err
	}
	shown := progress.New(out)
	announce := func(incident reports.Incident) { shown.Print(describeIncident(incident)) }
	readyPath, err := cluster.FindReadyPath(ctx, existing.Config)
	if err != nil {
		return err
	}
	monitor, err := cluster.NewClusterMonitor(existing.Config, readyPath, announce)
	if err != nil {
		return err
	}
	if existing.Config, err = monitor.Wrap(existing.Config); err != nil {
		return err
	}
	leftovers, listErr := cluster.FindLeftovers(ctx, existing.Config, "")
	terminating, err := cluster.TerminatingNamespaces(ctx, existing.Config)
	listErr = cmp.Or(listErr, err)
	stuck := showTerminating(terminating, out)
	if len(leftovers)+len(terminating) > 0 {
		warnOfUnavailableAPIs(ctx, existing.Config, out)
	}
	if len(leftovers) == 0 {
		if listErr == nil && len(terminating) == 0 {
			fmt.Fprintln(out, "found no objects of earlier runs")
		}
		return errors.Join(listErr, stuck) // stuck is an error only if no deletion could help
	}
	for _, left := range leftovers {
		fmt.Fprintf(out, "run %s: %s\n", left.Run, left.Path)
		if left.DeletionFailure != "" {
			fmt.Fprintln(out, "  the cluster cannot delete it:", output.Escape(left.DeletionFailure))
		}
	}
	if err := confirm("A run that is still in progress will fail. Delete these objects?"); err != nil {
		return err
	}
	if err := errors.Join(listErr, cluster.RemoveLeftovers(ctx, existing.Config, leftovers)); err != nil {
		return err
	}
	fmt.Fprintln(out, "deleted these objects; the cluster needs some seconds to remove the namespaces")
	return nil
}

// showTerminating prints the terminating namespaces, grouped by the reason why their deletion
// fails. The reason "" means that the deletion is still in progress. It returns an error if any
// namespace is stuck.
func showTerminating(byReason map[string][]string, out io.Writer) (err error) {
	const maxNames = 10
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		names := fmt.Sprintf("%s (%s)", reports.Count(len(byReason[reason]), "namespace"),
			reports.Some(byReason[reason], maxNames))
		if reason == "" {
			fmt.Fprintln(out, "the cluster is still deleting", names)
			continue
		}
		fmt.Fprintf(out, "the cluster cannot delete %s: %s\n", names, output.Escape(reason))
		err = errors.New("namespaces of earlier runs are stuck: the cluster deletes them when the cause is gone")
	}
	return err
}

func warnOfUnavailableAPIs(ctx context.Context, config *rest.Config, out io.Writer) {
	if versions := cluster.UnavailableAPIs(ctx, config); len(versions) > 0 {
		fmt.Fprintf(out, "warning: the APIService of %s is unavailable, so the cluster cannot delete namespaces: "+
			"they stay Terminating until you repair or delete the APIService\n",
			output.Escape(strings.Join(versions, ", ")))
	}
}

// showLeftovers prints a warning if the cluster contains objects that other runs created.
func showLeftovers(ctx context.Context, config *rest.Config, shown *progress.Display, redactor secrets.Redactor) {
	leftovers, err := cluster.FindLeftovers(ctx, config, "")
	runs := sets.New[string]()
	for _, left := range leftovers {
		runs.Insert(left.Run)
	}
	switch {
	case err != nil:
		shown.Print("warning: could not look for objects of earlier runs: " + redactor.OwnText(err.Error()))
	case len(leftovers) > 0:
		shown.Print(fmt.Sprintf("warning: the cluster has objects of other runs (%d in total; runs: %s); "+
			"when these runs have ended, remove them with gatehouse conformance cleanup",
			len(leftovers), strings.Join(sets.List(runs), ", ")))
	}
}
