package footprint

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func typeOf(h *installation.Webhook) string {
	switch {
	case h.IsConversion:
		return "conversion"
	case h.Mutating:
		return "mutating"
	}
	return "validating"
}

// webhookTable returns the report's table of webhooks. Webhooks share a row if they have the same
// type, selectors, conditions, failurePolicy, timeout, lifetime and server.
func webhookTable(run Run) reports.Table {
	table := reports.Table{
		Title:   "Webhooks",
		Columns: []string{"Webhooks", "Resources", "Namespaces", "failurePolicy and timeout", "Replicas"},
		Description: "While a webhook is down, its requests are rejected if its failurePolicy is Fail, and " +
			"bypass it if that is Ignore. Denials and changes are only those of this run, which generates most " +
			"of its objects.",
	}
	var keys []string
	groups := map[string][]*installation.Webhook{}
	for _, h := range slices.Concat(run.Manifests.AllWebhooks(), run.History.MissedConversions) {
		key := fmt.Sprint(typeOf(h), lifetime(h), selectorText(h.NamespaceSelector), conditions(run, h), outage(h),
			servers(run.Manifests, h))
		if groups[key] == nil {
			keys = append(keys, key)
		}
		groups[key] = append(groups[key], h)
	}
	for _, key := range keys {
		if groups[key][0].IsConversion {
			table.Rows = append(table.Rows, conversionRow(run, groups[key]))
		} else {
			table.Rows = append(table.Rows, admissionRow(run, groups[key]))
		}
	}
	if len(run.History.Missed) > 0 {
		table.Rows = append(table.Rows, missedRow(run))
	}
	return table
}

// nameCell returns the first cell of the row for a group of webhooks, such as "3 mutating
// webhooks". For a single webhook, it adds the name.
func nameCell(group []*installation.Webhook) []string {
	lines := []string{reports.Count(len(group), typeOf(group[0])+" webhook")}
	if len(group) == 1 {
		lines = append(lines, group[0].QualifiedName())
	}
	return append(lines, lifetime(group[0])...)
}

func lifetime(h *installation.Webhook) []string {
	switch h.Origin {
	case installation.Deleted:
		return []string{"until the program deleted it"}
	case installation.AwaitsSetup:
		return []string{"while your setup objects existed"}
	default:
		return nil
	}
}

func conversionRow(run Run, group []*installation.Webhook) reports.Row {
	crds := map[string]sets.Set[string]{}
	for _, h := range group {
		crd := schema.ParseGroupResource(h.Configuration)
		insert(crds, crd.Group, crd.Resource)
	}
	first := group[0]
	return reports.Row{
		Cells:   [][]string{nameCell(group), byGroup(crds), {"all"}, {outage(first)}, servers(run.Manifests, first)},
		Summary: reports.Fact{Name: fmt.Sprintf("%d conversion", len(group)), Lines: byGroup(crds)},
	}
}

func admissionRow(run Run, group []*installation.Webhook) (row reports.Row) {
	all, rules := describeRules(run, group)
	var unreached []string
	for _, h := range group {
		if run.Responses[h] == nil {
			unreached = append(unreached, h.QualifiedName())
		}
	}
	row.Details.Add("rules", rules...)
	row.Details.Add("denied", run.Responses.Denied(group, run.Redactor.Text)...)
	row.Details.Add("changed", run.Responses.Changed(group, run.Redactor.Text)...)
	row.Details.Add("without a response in this run", unreached...)

	first := group[0]
	summary, namespaces := describeScope(run, first, all)
	row.Cells = [][]string{
		nameCell(group), linesOr(resourceLines(all), "none on this API server"), namespaces, {outage(first)},
		servers(run.Manifests, first),
	}
	row.Summary = reports.Fact{
		Name:  fmt.Sprintf("%d %s (%s)", len(group), typeOf(first), outage(first)),
		Lines: slices.Concat([]string{someResources(all)}, summary, lifetime(first)),
	}
	if host := externalHost(run.Manifests, first); host != "" {
		row.Summary.Name += " at " + host
	}
	return row
}

// missedRow returns the row for the webhooks that the program registered too late or too briefly to
// be checked. Only their names and webhook rules are known.
func missedRow(run Run) (row reports.Row) {
	all, rules := describeRules(run, run.History.Missed)
	row.Details.Add("rules", rules...)
	name := fmt.Sprintf("%d more, registered late or only for a while", len(run.History.Missed))
	unknown := []string{"not recorded"}
	row.Cells = [][]string{{name}, linesOr(resourceLines(all), "none on this API server"), unknown, unknown, unknown}
	row.Summary = reports.Fact{Name: name, Lines: []string{someResources(all)}}
	return row
}

// outage says what happens to the requests of a webhook that does not answer.
func outage(h *installation.Webhook) string {
	switch {
	case h.IsConversion:
		return "reads and writes that need another version fail"
	case h.FailsClosed():
		return "Fail, " + h.Timeout().String()
	}
	return "Ignore, " + h.Timeout().String()
}

// externalHost returns the host of a webhook that is called through a URL or an ExternalName
// Service. For other webhooks, it returns "".
func externalHost(set *installation.Installation, h *installation.Webhook) string {
	if h.ClientConfig.Service == nil {
		return cmp.Or(h.ServerName(), "an unknown address")
	}
	if s := set.Service(h.ClientConfig.Service); s != nil && s.Spec.Type == corev1.ServiceTypeExternalName {
		return s.Spec.ExternalName
	}
	return ""
}

// servers says how many pods serve a webhook, and what protects them from evictions.
func servers(set *installation.Installation, h *installation.Webhook) (lines []string) {
	if host := externalHost(set, h); host != "" {
		return []string{"unknown: the server is at " + host}
	}
	for _, w := range set.WorkloadsOf(h.ClientConfig.Service) {
		lines = append(lines, fmt.Sprintf("%s %s: %s, %s", w.Kind, w.Name, replicas(set, w), budget(set, w)))
	}
	return linesOr(lines, "unknown: the manifests have no workload for the Service "+h.ServerName())
}

func replicas(set *installation.Installation, w installation.Workload) string {
	if w.Kind == "DaemonSet" {
		return "a pod on each selected node"
	}
	for _, o := range set.Installed {
		spec := func(path ...string) any { return edit.Path{"spec"}.Child(path...).Get(o.Object) }
		isTarget := spec("scaleTargetRef", "kind") == w.Kind && spec("scaleTargetRef", "name") == w.Name
		if o.GetKind() == "HorizontalPodAutoscaler" && isTarget && set.NamespaceOf(o) == w.Namespace {
			return fmt.Sprintf("%v to %v replicas", cmp.Or[any](spec("minReplicas"), 1), spec("maxReplicas"))
		}
	}
	count, isSet := edit.Path{"spec", "replicas"}.Get(w.Object.Object).(int64)
	if !isSet {
		count = 1
	}
	return reports.Count(int(count), "replica")
}

func budget(set *installation.Installation, w installation.Workload) string {
	for _, o := range set.Installed {
		var b policyv1.PodDisruptionBudget
		if o.GetKind() != "PodDisruptionBudget" || set.NamespaceOf(o) != w.Namespace ||
			runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &b) != nil { // reported elsewhere
			continue
		}
		switch {
		case b.Spec.Selector == nil || !installation.Selects(b.Spec.Selector, w.Template.Labels):
		case b.Spec.MinAvailable != nil:
			return "PodDisruptionBudget with minAvailable " + b.Spec.MinAvailable.String()
		case b.Spec.MaxUnavailable != nil:
			return "PodDisruptionBudget with maxUnavailable " + b.Spec.MaxUnavailable.String()
		}
	}
	return "no PodDisruptionBudget"
}
