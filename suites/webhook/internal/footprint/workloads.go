package footprint

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	podsecurity "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/permissions"
)

func nameOf(w installation.Workload) string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// hasRun reports whether w is the workload whose program Gatehouse tested, and that program became
// ready.
func (run Run) hasRun(w installation.Workload) bool {
	server := run.Manifests.ServerWorkload()
	return run.HasStarted && server != nil && server.Object.ID() == w.Object.ID()
}

func workloadTable(run Run) reports.Table {
	table := reports.Table{
		Title: "Workloads", Columns: []string{"Workload", "Pod Security level", "Service account", "In this run"},
		Description: "These are the built-in workloads in the manifests. Their programs may create other pods, and " +
			"webhooks may add containers. Pod Security does not look at the volumes behind claims.",
	}
	for _, w := range run.Manifests.Workloads {
		state := "did not run"
		if run.hasRun(w) {
			state = "under test"
		}
		if hook := w.Object.GetAnnotations()[helmHook]; hook != "" {
			state += " (Helm hook " + hook + ")"
		}
		level, violations := podSecurity(w)
		var row reports.Row
		security, details := []string{string(level)}, violationLines(violations)
		if level == podsecurity.LevelPrivileged {
			security = append(security, details...)
			row.Highlighted = true
			row.Summary = reports.Fact{Name: nameOf(w) + " (level privileged)", Lines: violations.ForbiddenReasons}
		} else {
			row.Details.Add("why it is not restricted", details...)
		}
		exposed := exposures(run.Manifests, w)
		if len(exposed) > 0 {
			row.Highlighted, row.Summary.Name = true, cmp.Or(row.Summary.Name, nameOf(w))
			row.Summary.Lines = slices.Concat(exposed, row.Summary.Lines)
		}
		row.Cells = [][]string{append([]string{nameOf(w)}, exposed...), security, {w.ServiceAccount().Name}, {state}}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// exposures returns a line for each Service that makes a workload reachable from outside the
// cluster.
func exposures(set *installation.Installation, w installation.Workload) (lines []string) {
	for _, service := range set.ServicesOf(&w) {
		if t := service.Spec.Type; t == corev1.ServiceTypeNodePort || t == corev1.ServiceTypeLoadBalancer {
			lines = append(lines, "exposed by the "+string(t)+" Service "+service.Name)
		}
	}
	return lines
}

// podSecurity returns the strictest Pod Security Standard that the pods of a workload meet, and
// their violations of the next stricter one.
func podSecurity(w installation.Workload) (_ podsecurity.Level, violations policy.AggregateCheckResult) {
	evaluator, _ := policy.NewEvaluator(policy.DefaultChecks(), nil) // the default checks are valid
	for _, level := range []podsecurity.Level{podsecurity.LevelRestricted, podsecurity.LevelBaseline} {
		standard := podsecurity.LevelVersion{Level: level, Version: podsecurity.LatestVersion()}
		result := policy.AggregateCheckResults(evaluator.EvaluatePod(standard, &w.Template.ObjectMeta, &w.Template.Spec))
		if result.Allowed {
			return level, violations
		}
		violations = result
	}
	return podsecurity.LevelPrivileged, violations
}

func violationLines(violations policy.AggregateCheckResult) (lines []string) {
	for i, reason := range violations.ForbiddenReasons {
		lines = append(lines, reason+": "+violations.ForbiddenDetails[i])
	}
	return lines
}

func subjectTable(run Run) reports.Table {
	table := reports.Table{
		Title:   "Permissions",
		Columns: []string{"Service account, user or group", "Workloads", "Sensitive permissions"},
		Description: "These are the permissions right after the installation, without those that each authenticated " +
			"user had before. Highlighted are the risks in Kubernetes' good practices for RBAC, and cluster-wide " +
			"writes to built-in resources except Events. Other RBAC rules can be dangerous too, and a cluster can " +
			"have more bindings. To write means to create, to change or to delete.",
	}
	workloads := map[permissions.Subject][]string{}
	for _, w := range run.Manifests.Workloads {
		subject := permissions.ServiceAccount(w.ServiceAccount())
		workloads[subject] = append(workloads[subject], w.Kind+" "+w.Name)
	}
	for _, access := range run.Permissions {
		highlights := slices.Clone(access.Sensitive)
		for _, reason := range access.Incomplete {
			highlights = append(highlights, "incomplete: "+reason)
		}
		row := reports.Row{Highlighted: len(highlights) > 0, Cells: [][]string{
			{access.Subject.String()},
			linesOr(workloads[access.Subject], "none in the manifests"),
			linesOr(highlights, "not highlighted: read its RBAC rules"),
		}}
		if row.Highlighted {
			row.Summary = reports.Fact{Name: access.Subject.String(), Lines: highlights}
		}
		if len(access.Incomplete) > 0 {
			row.Summary.Name += " (incomplete)"
		}
		for _, namespace := range slices.Sorted(maps.Keys(access.Rules)) {
			row.Details.Add("rules in "+cmp.Or(namespace, "the whole cluster"), ruleLines(access.Rules[namespace])...)
		}
		row.Details.Add("bindings", access.Bindings...)
		if access.Subject == permissions.ServiceAccount(run.Manifests.WebhookServiceAccount()) {
			read, written := accessed(run.Requests)
			row.Details.Add("read in this run", read...)
			row.Details.Add("written in this run", written...)
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}

// ruleLines returns lines such as "deployments, daemonsets (apps) named a, b: get, list".
func ruleLines(rules []rbacv1.PolicyRule) (lines []string) {
	for _, rule := range rules {
		text := strings.Join(slices.Concat(rule.Resources, rule.NonResourceURLs), ", ")
		if len(rule.APIGroups) > 0 {
			text += " (" + cmp.Or(rule.APIGroups[0], "core") + ")"
		}
		if len(rule.ResourceNames) > 0 {
			text += " named " + strings.Join(rule.ResourceNames, ", ")
		}
		lines = append(lines, text+": "+strings.Join(rule.Verbs, ", "))
	}
	return lines
}

// accessed lists the resources that the API server let a program read and write.
func accessed(requests []apiproxy.Request) (read, written []string) {
	reads, writes := map[string]sets.Set[string]{}, map[string]sets.Set[string]{}
	for _, r := range requests {
		info := r.Info()
		isAbsent := r.Method == http.MethodGet && r.Code == http.StatusNotFound && info.Name != ""
		switch name := path.Join(info.Resource, info.Subresource); {
		case info.Resource == "" || (r.Code/100 != 2 && !isAbsent) || r.DryRun:
		case r.Method == http.MethodGet:
			insert(reads, info.APIGroup, name)
		case !strings.HasSuffix(info.Resource, "reviews"): // they store nothing
			insert(writes, info.APIGroup, name)
		}
	}
	return byGroup(reads), byGroup(writes)
}
