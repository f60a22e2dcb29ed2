package footprint_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/component-helpers/auth/rbac/validation"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func rbacObject(kind, metadata, fields string) string {
	return fmt.Sprintf("---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: %s, metadata: {%s}, %s}\n",
		kind, metadata, fields)
}

// binding binds a ClusterRole in a namespace, or for "" in the cluster.
func binding(name, namespace, role, subjects string) string {
	fields := fmt.Sprintf("roleRef: {kind: ClusterRole, name: %s}, subjects: [%s]", role, subjects)
	if namespace == "" {
		return rbacObject("ClusterRoleBinding", "name: "+name, fields)
	}
	return rbacObject("RoleBinding", "name: "+name+", namespace: "+namespace, fields)
}

// rule returns an RBAC rule. The arguments are lists with commas.
func rule(verbs, groups, resources, names string) string {
	text := fmt.Sprintf("{verbs: [%s], apiGroups: [%s], resources: [%s], resourceNames: [%s]}",
		verbs, cmp.Or(groups, `""`), resources, names)
	return regexp.MustCompile(`\*[/\w]*`).ReplaceAllString(text, `"$0"`)
}

func clusterRole(name string, rules ...string) string {
	return rbacObject("ClusterRole", "name: "+name, "rules: ["+strings.Join(rules, ", ")+"]")
}

// install returns the rows of the subjects in some manifests, by name.
func install(t *testing.T, text string) (*undertest.Webhook, map[string]reports.Row) {
	w := checktest.Start(t, checktest.NewProject(t, configuration(rules("pods"))+text))
	tables, rows := w.Footprint(t.Context()).Tables, map[string]reports.Row{}
	for _, row := range tables[len(tables)-1].Rows {
		rows[row.Cells[0][0]] = row
	}
	return w, rows
}

func TestHighlights(t *testing.T) {
	const rbac = rbacv1.GroupName
	tests := []struct{ namespace, rule, want string }{
		{"", rule("get", "", "configmaps", ""), ""},
		{"", rule("create", "authentication.k8s.io", "tokenreviews", ""), ""},
		{"", rule("list", "", "secrets", ""), "read Secrets in all namespaces"},
		{"", rule("list", "", "secrets", `""`), "read Secrets in all namespaces"},
		{"", rule("patch", "", "configmaps", ""), "write in all namespaces: configmaps"},
		{"", rule("patch", "", "secrets", ""), "write Secrets in all namespaces; write in all namespaces: secrets"},
		{"", rule("delete", "*", "customresourcedefinitions", "a"),
			"write cluster-scoped: customresourcedefinitions (only a)"},
		{"", rule("delete", "*", "*", ""), "write all resources in all namespaces; write Secrets in all namespaces; " +
			"write webhook configurations"},
		{"", rule("*", "*", "*", ""), "do everything in the cluster, including reading all Secrets"},
		{"shop", rule("get", "", "secrets", "a, b"), "read Secrets in shop (only a, b)"},
		{"shop", rule("create", "", "*/exec", ""), "exec into or attach to pods in shop"},
		{"shop", rule("*", "*", "nodes/proxy, persistentvolumes, users", ""), ""},
		{"shop", rule("*", rbac, "clusterroles", ""), "bind ClusterRoles in shop"},
		{"shop", rule("patch", "", "namespaces", ""), "change namespace labels in shop"},
	}
	var text strings.Builder
	for i, test := range tests {
		name := fmt.Sprint("g", i)
		text.WriteString(clusterRole(name, test.rule))
		text.WriteString(binding(name, test.namespace, name, "{kind: Group, name: "+name+"}"))
	}
	_, rows := install(t, text.String())
	for i, test := range tests {
		row, isListed := rows[fmt.Sprint("Group g", i)]
		if got := strings.Join(row.Summary.Lines, "; "); !isListed || got != test.want {
			t.Errorf("%s in %q: got %q, want %q", test.rule, test.namespace, got, test.want)
		}
	}
}

func TestUnusualRoles(t *testing.T) {
	secrets := rule("get", "", "secrets", "")
	aggregated := rbacObject("ClusterRole", "name: a", "aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}")
	many := strings.Repeat("many, ", 2000)
	for _, test := range []struct{ text, want string }{
		{aggregated + clusterRole("b, labels: {a: b}", secrets), "read Secrets in all namespaces"},
		{aggregated, "incomplete: this API server aggregated no RBAC rules"},
		{"", "incomplete: the bound ClusterRole a does not exist"},
		{clusterRole("a") + clusterRole("a", secrets), "incomplete: the manifests redefine ClusterRole a"},
		{clusterRole("a", rule("get", many, many, "")), "incomplete: the manifests have too many"},
	} {
		_, rows := install(t, test.text+binding("a", "", "a", "{kind: User, name: ann}"))
		if got := strings.Join(rows["User ann"].Summary.Lines, "; "); !strings.HasPrefix(got, test.want) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestPermissionsWithoutABinding(t *testing.T) {
	const labeled = `a, labels: {rbac.authorization.k8s.io/aggregate-to-edit: "true"}`
	_, rows := install(t, clusterRole(labeled, rule("get", "", "nodes/proxy", ""))+`---
{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token, metadata: {name: a, namespace: kube-system,
  annotations: {kubernetes.io/service-account.name: bootstrap-signer}}}`)
	expectLines(t, rows["added to the ClusterRole view"].Summary.Lines)
	expectLines(t, rows["added to the ClusterRole admin"].Summary.Lines, "use the kubelet API (nodes/proxy)")
	expectLines(t, rows["kube-system/bootstrap-signer"].Summary.Lines, "read Secrets in kube-system",
		"incomplete: the manifests do not create the service account, so it may have other bindings")
}

func TestOnlyDefaultsAndIneffectiveRulesAreLeftOut(t *testing.T) {
	_, rows := install(t, clusterRole("a", rule("get", "", "nodes, pods", ""), "{verbs: [get], nonResourceURLs: [/a]}")+
		binding("a", "shop", "a", "{kind: Group, name: system:authenticated}")+
		binding("b", "", "system:discovery", "{kind: User, name: system:anonymous}"))
	everybody := rows["Group system:authenticated"].Details
	expectLines(t, linesOf(everybody, "rules in the whole cluster"))
	expectLines(t, linesOf(everybody, "rules in shop"), "pods (core): get")
	if got := linesOf(rows["User system:anonymous"].Details, "rules in the whole cluster"); len(got) != 1 {
		t.Errorf("got %q, want the rule for discovery", got)
	}
}

// TestRulesAgreeWithAccessReviews reads the RBAC rules in the section as a person would.
func TestRulesAgreeWithAccessReviews(t *testing.T) {
	const serviceAccounts = 24
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	var text strings.Builder
	for i := range 4 * serviceAccounts {
		name, namespace := fmt.Sprint("role", i), fmt.Sprint("team", i%serviceAccounts)
		subject := pick("{kind: ServiceAccount, name: a, namespace: %s}",
			"{kind: User, name: system:serviceaccount:%s:a}")
		if i >= serviceAccounts { // the service account has its row
			subject = pick(subject, "{kind: Group, name: system:serviceaccounts:%s}")
		}
		verbs, groups := pick("get", "patch", "get, delete", "*"), pick("", "", "apps", `apps, ""`, "*")
		resources := pick("secrets", "nodes, deployments", "namespaces, secrets", "*/status", "*")
		text.WriteString(clusterRole(name, rule(verbs, groups, resources, pick("", "", "shop", "a, b"))))
		text.WriteString(binding(name, pick("", "shop", "shop", "bank"), name, fmt.Sprintf(subject, namespace)))
	}
	w, rows := install(t, text.String())
	allowed := 0
	for i := range serviceAccounts {
		serviceAccount := installation.ServiceAccount{Namespace: fmt.Sprint("team", i), Name: "a"}
		details := rows[serviceAccount.Namespace+"/a"].Details
		for _, request := range requests() {
			want, err := w.API.Allows(t.Context(), serviceAccount, request)
			checktest.NoError(t, err)
			lines := slices.Concat(linesOf(details, "rules in the whole cluster"),
				linesOf(details, "rules in "+request.Namespace))
			if got := allows(lines, request); got != want {
				t.Fatalf("%v, %v: the API server says %t, but the section has %q",
					serviceAccount, &request, want, lines)
			}
			if want {
				allowed++
			}
		}
	}
	if all := serviceAccounts * len(requests()); allowed < all/20 || allowed > all*9/10 {
		t.Errorf("%d of %d requests are allowed, which shows too little", allowed, all)
	}
}

func requests() (all []authorizationv1.ResourceAttributes) {
	for _, verb := range []string{"get", "patch", "delete"} {
		for _, namespace := range []string{"shop", "bank", "other"} {
			all = append(all, []authorizationv1.ResourceAttributes{
				{Verb: verb, Resource: "nodes", Name: namespace},
				{Verb: verb, Namespace: namespace, Resource: "namespaces", Name: namespace},
				{Verb: verb, Namespace: namespace, Resource: "secrets", Name: "a"},
				{Verb: verb, Namespace: namespace, Resource: "secrets", Name: "c"},
				{Verb: verb, Namespace: namespace, Group: "apps", Resource: "deployments", Name: "b"},
				{Verb: verb, Namespace: namespace, Resource: "pods", Subresource: "status", Name: "c"},
			}...)
		}
	}
	return all
}

var ruleLine = regexp.MustCompile(`^(.+) \((?:core|(.+))\)(?: named (.+))?: (.+)$`)

// allows reports whether one of the RBAC rules in some lines allows a request.
func allows(lines []string, r authorizationv1.ResourceAttributes) bool {
	list := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", "")) }
	var shown []rbacv1.PolicyRule
	for _, line := range lines {
		if m := ruleLine.FindStringSubmatch(line); m != nil {
			shown = append(shown, rbacv1.PolicyRule{
				Resources: list(m[1]), APIGroups: m[2:3], ResourceNames: list(m[3]), Verbs: list(m[4]),
			})
		}
	}
	isCovered, _ := validation.Covers(shown, []rbacv1.PolicyRule{{
		Verbs: list(r.Verb), APIGroups: []string{r.Group}, Resources: list(path.Join(r.Resource, r.Subresource)),
		ResourceNames: list(r.Name),
	}})
	return isCovered
}
