package lint_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

// TestFixForAnOutage has webhooks that already exclude their own namespace, so the fix of the rule
// cannot help. What each fix says must remove the finding.
func TestFixForAnOutage(t *testing.T) {
	const (
		rule     = "{operations: [CREATE, UPDATE], apiGroups: [%q], apiVersions: [v1], resources: [%q]}"
		excludes = "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, " +
			"values: [ns]}]}\n  # MORE"
		unlabeled = "objectSelector: {matchExpressions: [{key: kubernetes.io/bootstrapping, operator: DoesNotExist}]}"
		byUsers   = "request.userInfo.username != 'system:apiserver'"
		widget    = `
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.com},
  spec: {group: example.com, scope: Cluster, names: {plural: widgets, kind: Widget},
  versions: [{name: v1, served: true, storage: true, subresources: {status: {}}}]}}
---
{apiVersion: example.com/v1, kind: Widget, metadata: {name: first}}`
		server = `
---
{apiVersion: v1, kind: Service, metadata: {name: webhook, namespace: ns}, spec: {selector: {a: b}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: webhook, namespace: ns},
  spec: {template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a}]}}}}`
		controller = `
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: controller},
  rules: [{apiGroups: [example.com], resources: [widgets/status], verbs: [update]}]}`
	)
	for _, test := range []struct{ group, resource, objects, want, old, corrected string }{
		{"rbac.authorization.k8s.io", "clusterroles", "", unlabeled, "# MORE", unlabeled},
		{"rbac.authorization.k8s.io", "clusterrolebindings", "", byUsers,
			"# MORE", `matchConditions: [{name: a, expression: "` + byUsers + `"}]`},
		{"", "nodes", "", "Remove nodes", `"nodes"`, "namespaces"},
		{"coordination.k8s.io", "leases", "", "kube-node-lease", "[ns]", "[ns, kube-system, kube-node-lease]"},
		{"example.com", "widgets", widget + server, "a Helm hook",
			"{name: first}", "{name: first, annotations: {helm.sh/hook: post-install}}"},
		{"example.com", "*/*", widget + controller, "Replace */* with *", "*/*", "*"},
	} {
		fields := strings.NewReplacer("RULE", fmt.Sprintf(rule, test.group, test.resource), "FIELDS", excludes)
		text := fields.Replace(base) + test.objects
		if got := fixesForOutages(t, text); len(got) != 1 || !strings.Contains(got[0], test.want) {
			t.Errorf("%s: got the fixes %q, want one with %q", test.resource, got, test.want)
		}
		if got := fixesForOutages(t, strings.Replace(text, test.old, test.corrected, 1)); got != nil {
			t.Errorf("%s: after the fix, got findings with the fixes %q", test.resource, got)
		}
	}
}

func fixesForOutages(t *testing.T, manifests string) (fixes []string) {
	for _, f := range lint.Check(parse(t, manifests), time.Now()) {
		if f.Rule == "contract.registration.does-not-block-itself" {
			fixes = append(fixes, f.Fix)
		}
	}
	return fixes
}
