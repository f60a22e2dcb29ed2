// Package footprint says what an installation (the manifests of a webhook) does to a cluster: which
// requests its webhooks see and stop, which pods it runs, and what its RBAC subjects may do. These
// are facts for whoever installs it, not findings. The report shows all of them, and highlights
// known risks. The "program" is the webhook's running process. Start at [Describe].
package footprint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/permissions"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
)

// Run holds the data that a run of gatehouse webhook collected about an installation.
type Run struct {
	// Manifests holds the webhooks in their current state on the API server. History adds the
	// webhooks and webhook rules that existed at other times in the run.
	Manifests *installation.Installation
	History   registration.History
	// Resources are those that the API server serves.
	Resources   []*check.Resource
	Permissions []permissions.Access
	// HasStarted means that the program became ready.
	HasStarted bool
	Responses  reach.Responses
	// Requests are the requests that the webhook's program sent to the API server.
	Requests []apiproxy.Request
	// Redactor knows the values of Secrets.
	Redactor secrets.Redactor
}

// helmHook is the annotation of the objects that Helm creates only for a step, such as pre-install or test.
const helmHook = "helm.sh/hook"

// Describe returns the section of a report about an installation.
func Describe(run Run) *reports.Section {
	section := reports.Section{Title: "What the installation does to a cluster"}
	if !run.HasStarted {
		section.Facts.Add("incomplete", "the webhook did not start, so this is only what the manifests show")
	}
	section.Facts = append(section.Facts, additions(run.Manifests))
	section.Facts.Add("serves these APIs for the whole cluster", apiServices(run.Manifests)...)
	section.Facts.Add("needs", needs(run)...)
	section.Facts.Add("admission policies", policies(run.Manifests)...)
	section.Facts.Add("may add or change webhooks", registrars(run)...)
	for _, table := range []reports.Table{webhookTable(run), workloadTable(run), subjectTable(run)} {
		if len(table.Rows) > 0 {
			section.Tables = append(section.Tables, table)
		}
	}
	return &section
}

// additions returns how many objects of each kind an installation adds to a cluster.
func additions(set *installation.Installation) reports.Fact {
	counts := map[string]int{}
	for _, o := range set.All {
		counts[o.GetKind()]++
	}
	var kinds []string
	byCount := func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) }
	for _, kind := range slices.SortedFunc(maps.Keys(counts), byCount) {
		kinds = append(kinds, fmt.Sprintf("%s (%d)", kind, counts[kind]))
	}
	line := reports.Count(len(set.All), "object") + ": " + strings.Join(kinds, ", ")
	return reports.Fact{Name: "adds", Lines: []string{line}, Minor: true}
}

func apiServices(set *installation.Installation) (lines []string) {
	for _, o := range set.All {
		if o.GetKind() == "APIService" {
			lines = append(lines, "APIService "+o.GetName())
		}
	}
	return lines
}

// policies returns a line for each admission policy and each of their bindings.
func policies(set *installation.Installation) (lines []string) {
	for _, o := range set.Installed {
		if o.GroupVersionKind().Group != admissionregistrationv1.GroupName {
			continue
		}
		var fields struct { // of all four kinds
			Spec struct {
				MatchConstraints struct {
					ResourceRules []webhookRule `json:"resourceRules"`
				} `json:"matchConstraints"`
				PolicyName        string   `json:"policyName"`
				ValidationActions []string `json:"validationActions"`
			} `json:"spec"`
		}
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &fields) // reported elsewhere
		text := o.GetKind() + " " + o.GetName() + ", for " +
			cmp.Or(fields.Spec.PolicyName, strings.Join(resourceLines(fields.Spec.MatchConstraints.ResourceRules), "; "))
		if actions := fields.Spec.ValidationActions; len(actions) > 0 {
			text += ": " + strings.Join(actions, ", ")
		}
		lines = append(lines, text)
	}
	return lines
}

// registrars returns a line for each workload whose service account may write webhook
// configurations. The workloads that Gatehouse did not run come first.
func registrars(run Run) (lines []string) {
	allowed := map[permissions.Subject]bool{}
	for _, access := range run.Permissions {
		allowed[access.Subject] = access.MayRegisterWebhooks()
	}
	var underTest []string
	for _, w := range run.Manifests.Workloads {
		switch {
		case !allowed[permissions.ServiceAccount(w.ServiceAccount())]:
		case run.hasRun(w):
			underTest = append(underTest, w.Kind+" "+w.Name+" (under test)")
		default:
			lines = append(lines, w.Kind+" "+w.Name+" (did not run)")
		}
	}
	return append(lines, underTest...)
}

// needs returns the report lines on what an installation needs but does not contain: the CRDs of
// its custom resources, and the Secrets that its pods mount.
func needs(run Run) (lines []string) {
	objects := map[string][]string{}
	served := sets.New(schema.GroupKind{Group: "apiregistration.k8s.io", Kind: "APIService"})
	for _, r := range run.Resources {
		served.Insert(schema.GroupKind{Group: r.Group, Kind: r.Kind})
	}
	for _, o := range run.Manifests.Installed {
		if kind := o.GroupVersionKind().GroupKind(); !served.Has(kind) {
			objects[kind.Group] = append(objects[kind.Group], o.GetKind()+" "+o.GetName())
		}
	}
	for _, group := range slices.Sorted(maps.Keys(objects)) {
		lines = append(lines, fmt.Sprintf("the CRDs and the controller of %s, for %s", group,
			strings.Join(objects[group], ", ")))
	}
	if names := missingSecrets(run.Manifests); len(names) > 0 {
		lines = append(lines, "mounted Secrets that you or one of its programs must create: "+strings.Join(names, ", "))
	}
	return lines
}

// missingSecrets returns the Secrets without which pods cannot start, and that no manifest makes.
func missingSecrets(set *installation.Installation) []string {
	names := sets.New[string]()
	for _, w := range set.Workloads {
		for _, volume := range w.Template.Spec.Volumes {
			if s := volume.Secret; s != nil && !ptr.Deref(s.Optional, false) {
				names.Insert(s.SecretName)
			}
		}
	}
	for _, secret := range set.Secrets {
		names.Delete(secret.Name)
	}
	for _, certificate := range set.Certificates {
		names.Delete(certificate.SecretName)
	}
	return sets.List(names)
}

// byGroup returns a line for each API group, such as "cronjobs, jobs (batch)". The keys are groups.
func byGroup(resources map[string]sets.Set[string]) (lines []string) {
	for _, group := range slices.Sorted(maps.Keys(resources)) {
		names := sets.List(resources[group])
		switch {
		case resources[group].Has("*/*"):
			names = []string{"all resources and subresources"}
		case resources[group].Has("*"):
			names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "/") })
			names = slices.Insert(names, 0, "all resources")
		}
		if group == "*" {
			group = "all groups"
		}
		lines = append(lines, strings.Join(names, ", ")+" ("+cmp.Or(group, "core")+")")
	}
	return lines
}

// linesOr returns the lines, or the fallback if the list is empty.
func linesOr(lines []string, fallback string) []string {
	if len(lines) == 0 {
		return []string{fallback}
	}
	return lines
}

// insert adds values to the set all[key], which it creates if necessary.
func insert[Key comparable](all map[Key]sets.Set[string], key Key, values ...string) {
	if all[key] == nil {
		all[key] = sets.New[string]()
	}
	all[key].Insert(values...)
}
