package preflight_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

// rendered returns objects as Helm prints those of a template. Object n is at line 3n-1.
func rendered(template string, objects ...string) (documents []string) {
	for _, o := range objects {
		documents = append(documents, "# Source: shop/"+template+"\n"+o)
	}
	return documents
}

func annotated(name, annotations string) string { return name + ", annotations: {" + annotations + "}" }

func TestWaysToApply(t *testing.T) {
	repeated := []string{workload("Deployment", "d", "", "", "env: [{name: PORT}, {name: PORT}]")}
	rolling := []string{deployment("d", 1)}
	recreate := []string{workload("Deployment", "d", "strategy: {type: Recreate}", "", "")}
	huge := func(name string) []string {
		return []string{object("v1 ConfigMap", name, `data: {a: "{{ pod }}`+strings.Repeat("x", 300_000)+`"}`)}
	}
	serverSide := preflight.Options{Apply: preflight.ServerSide}
	clientSide := preflight.Options{Apply: preflight.ClientSide}
	passed, duplicate := []string{"passed: checked 1 of 1 object"}, `...duplicate entries for key [name="PORT"]`
	runAll(t, map[string]scenario{
		"a repeated variable":              {manifests: repeated, want: []string{"...hides previous...", "passed: 1 warning..."}},
		"a repeated variable, server-side": {manifests: repeated, options: serverSide, want: []string{duplicate, "gap ...", "failed: ..."}},
		"a repeated variable of Helm": {manifests: rendered("templates/a.yaml", repeated...),
			want: []string{duplicate, "gap ...", "failed: ..."}},
		"Recreate": {from: rolling, manifests: recreate, want: passed},
		"Recreate, server-side": {from: rolling, manifests: recreate, options: serverSide,
			want: []string{"...spec.strategy.rollingUpdate: Forbidden...", "gap ...", "failed: ..."}},
		"a large object":              {manifests: huge("a"), want: []string{"...metadata.annotations: Too long...", "failed: ..."}},
		"a large object, server-side": {manifests: huge("a"), options: serverSide, want: passed},
		"a large object of Helm": {manifests: rendered("templates/a.yaml", huge("a")...), options: clientSide,
			want: passed},
		"fields of the cluster stay, server-side": {
			cluster: []string{baseline}, options: serverSide,
			manifests: []string{object("v1 Namespace", "default", ""), workload("Job", "a", "", "hostPID: true", "")},
			want:      []string{"new:3  ...denied by Pod Security...", "failed: ..."},
		},
	})
}

func TestReplacement(t *testing.T) {
	change := func(annotations string, want ...string) scenario {
		name := annotated("a", annotations)
		return scenario{
			from: []string{workload("Job", name, "", "", "")}, manifests: []string{workload("Job", name, "", "", large)},
			want: want,
		}
	}
	const passed = "passed: checked 1 of 1 object"
	runAll(t, map[string]scenario{
		"a hook":       change("helm.sh/hook: pre-upgrade", passed),
		"another tool": change("kustomize.toolkit.fluxcd.io/force: Enabled", "...field is immutable...", "gap ...", "failed: ..."),
		"what changes in a StatefulSet": {
			from:      []string{workload("StatefulSet", "a", "replicas: 1, serviceName: a", "", "")},
			manifests: []string{workload("StatefulSet", "a", "replicas: 2, serviceName: b", "", large)},
			want:      []string{`...(spec.serviceName changes from "a" to "b")`, "gap ...", "failed: ..."},
		},
	})
}

func TestHelmOrder(t *testing.T) {
	job := func(annotations string) string {
		return workload("Job", annotated("migrate", annotations), "", "serviceAccountName: shop", "")
	}
	serviceAccount := func(annotations string) string {
		return object("v1 ServiceAccount", annotated("shop", annotations), "")
	}
	chart := func(objects ...string) []string { return rendered("templates/a.yaml", objects...) }
	const before, after = "helm.sh/hook: pre-install", "helm.sh/hook: post-install"
	passed := []string{"passed: checked 2 of 2 objects"}
	tooEarly := []string{"...ServiceAccount default/shop does not exist: Helm creates it later...", "failed: ..."}
	plain, crds := definition("maximum: 5", ""), rendered("crds/a.yaml", definition("", ""))
	const unchanged = "note: Helm does not upgrade existing CRDs from crds/, so Gatehouse skips this CRD"
	runAll(t, map[string]scenario{
		"a hook before its service account": {manifests: chart(serviceAccount(""), job(before)), want: tooEarly},
		"a hook after its service account":  {manifests: chart(job(after), serviceAccount("")), want: passed},
		"a test": {manifests: chart(job("helm.sh/hook: test"), serviceAccount(after)),
			want: passed},
		"hooks by weight": {manifests: chart(job(before), serviceAccount(before+", helm.sh/hook-weight: '-1'")),
			want: passed},
		"hooks by name":        {manifests: chart(serviceAccount(before), job(before)), want: tooEarly},
		"a hook of an upgrade": {manifests: chart(job("helm.sh/hook: pre-upgrade"), serviceAccount("")), want: passed},
		"an upgrade with a new service account": {
			from:      chart(object("v1 ConfigMap", annotated("a", "helm.sh/resource-policy: keep"), "")),
			manifests: chart(serviceAccount(""), job("helm.sh/hook: pre-upgrade")), want: tooEarly,
		},
		"an upgrade with the old service account": {
			from:      chart(serviceAccount("")),
			manifests: chart(serviceAccount(""), job("helm.sh/hook: pre-upgrade")), want: passed,
		},
		"a CRD in templates": {manifests: chart(plain, widget("w", "")),
			want: []string{"...it looks up the kind before it creates the CRD...", "failed: ..."}},
		"a separator after the comment": {manifests: chart("---\n"+plain, widget("w", "")),
			want: []string{"...it looks up the kind before it creates the CRD...", "failed: ..."}},
		"its object in a hook": {manifests: chart(plain, widget(annotated("w", after), "")), want: passed},
		"the cluster has it":   {cluster: []string{plain}, manifests: chart(plain, widget("w", "")), want: passed},
		"a CRD in crds":        {manifests: append(chart(widget("w", "size: 9")), crds...), want: passed},
		"crds in an upgrade": {
			from: rendered("crds/a.yaml", plain), manifests: append(chart(widget("w", "size: 9")), crds...),
			want: []string{"...less than or equal to 5", unchanged, "failed: ..."},
		},
	})
}

func TestPrune(t *testing.T) {
	defaults := func(annotations string) string {
		return object("v1 LimitRange", annotated("l", annotations), "spec: {limits: [{type: Container, default: {memory: 1Gi}}]}")
	}
	cluster, web := []string{quota("limits.memory: 9Gi", "")}, deployment("web", 1)
	protection := []string{strings.Replace(policy("p", "Deny", "limitranges", "false"), "CREATE", "DELETE", 1)}
	denied := []string{"...must specify limits.memory...", "failed: ..."}
	prune := preflight.Options{Prune: true}
	runAll(t, map[string]scenario{
		"without the flag": {cluster: cluster, from: []string{defaults(""), web}, manifests: []string{web},
			want: []string{"note: ...without --prune they stay: LimitRange default/l", "passed: ..."}},
		"with the flag": {cluster: cluster, from: []string{defaults(""), web}, manifests: []string{web},
			options: prune, want: denied},
		"Helm": {cluster: cluster, from: rendered("templates/a.yaml", defaults(""), web),
			manifests: rendered("templates/a.yaml", web), want: denied},
		"denied": {cluster: protection, from: []string{defaults(""), web}, manifests: []string{web}, options: prune,
			want: []string{"old:1  LimitRange default/l: its deletion is denied by ValidatingAdmissionPolicy p...", "failed: ..."}},
		"a quota": {from: []string{quota("pods: 0", ""), web}, manifests: []string{web}, options: prune,
			want: []string{"passed: ..."}},
	})
}

func TestAsKubectl(t *testing.T) {
	snapshot := []string{"{apiVersion: gatehouse.dev/v1, kind: Snapshot, version: v1.37.0}"}
	inShop, exported := []string{object("v1 ConfigMap", "a, namespace: shop", "")}, []string{object("v1 ConfigMap", "a, uid: u", "")}
	shop, other := preflight.Options{Namespace: "shop"}, preflight.Options{Namespace: "other"}
	serverSide := preflight.Options{Apply: preflight.ServerSide}
	passed := []string{"passed: checked ..."}
	missing := []string{`...neither the cluster nor the manifests have "shop"`, "failed: ..."}
	runAll(t, map[string]scenario{
		"a missing namespace": {cluster: snapshot, manifests: inShop, want: missing},
		"a new namespace": {cluster: snapshot, manifests: append(inShop, object("v1 Namespace", "shop", "")),
			want: passed},
		"the namespace of a release": {cluster: snapshot, manifests: rendered("templates/a.yaml", inShop...),
			options: shop,
			want:    []string{"...warning: ...the cluster lacks the namespace shop", "passed: ..."}},
		"another namespace in a release": {cluster: snapshot, manifests: rendered("templates/a.yaml", inShop...),
			options: other, want: missing},
		"another namespace": {manifests: inShop, options: other, want: []string{`...but --namespace is "other"...`, "failed: ..."}},
		"no namespace": {manifests: []string{object("v1 Namespace", "a, namespace: shop", "")}, options: other,
			want: passed},
		"a uid": {manifests: exported, want: passed},
		"a uid, server-side": {manifests: exported, options: serverSide,
			want: []string{"...no existing object has this uid", "failed: ..."}},
		"the uid of the cluster": {cluster: exported, manifests: exported, options: serverSide, want: passed},
		"a variable": {manifests: []string{workload("Job", "a", "", "", "command: 'exec ${HOME}/run'")},
			want: []string{"...cannot unmarshal string...", "gap workload ...", "failed: ..."}},
		"a rejected CRD": {
			from: []string{definition("maximum: 1", "")}, manifests: []string{definition("maximum: a", ""), widget("w", "size: 2")},
			want: []string{"new:1  CustomResourceDefinition ...", "gap rejected-crds: ...", "failed: 1 failure..."},
		},
		"--each with --from": {from: inShop, manifests: inShop, options: preflight.Options{Each: true},
			want: []string{"--each cannot be used with --from..."}},
	})
}
