package preflight_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

// scenario is the input of a check. Each object is one line of YAML, so object n is at line 2n-1.
type scenario struct {
	cluster, from, manifests []string
	options                  preflight.Options
	// want are the lines of the digest, or of the error. "..." stands for any text.
	want []string
	// secret is a text that the report must not have.
	secret string
}

func (s scenario) check(t *testing.T) (reports.Report, string, error) {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, objects []string) []string {
		if objects == nil {
			return nil
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(strings.Join(objects, "\n---\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return []string{path}
	}
	o := s.options
	o.Cluster, o.From, o.Manifests = write("cluster", s.cluster), write("old", s.from), write("new", s.manifests)
	report, err := preflight.Check(t.Context(), o)
	text := digest(report)
	if err != nil {
		text = err.Error()
	}
	return report, strings.ReplaceAll(text, dir+string(filepath.Separator), ""), err
}

// digest returns a line for each finding that counts and for each gap, and the summary.
func digest(report reports.Report) string {
	var lines []string
	for _, f := range report.Findings {
		label := strings.TrimPrefix(string(f.Level)+": ", "failure: ")
		name := strings.TrimSuffix(f.Item.Name+" ("+f.Source+")", " ()")
		switch {
		case f.Accepted != "":
		case f.Level == reports.LevelNote:
			lines = append(lines, label+f.Message)
		default:
			lines = append(lines,
				fmt.Sprintf("%s:%d  %s%s: %s", f.Position.File, f.Position.Line, label, name, f.Message))
		}
	}
	for _, gap := range report.Gaps {
		if gap.Accepted == "" {
			lines = append(lines, gap.Key+": "+gap.Reason)
		}
	}
	return strings.Join(append(lines, report.Summary), "\n")
}

func (s scenario) run(t *testing.T) {
	t.Helper()
	report, text, err := s.check(t)
	want := strings.Join(s.want, "\n")
	expect(t, text, s.want...)
	if data, _ := json.Marshal(report); s.secret != "" && strings.Contains(string(data), s.secret) {
		t.Errorf("the report has %q:\n%s", s.secret, data)
	}
	if err != nil && !errors.As(err, new(*reports.InputError)) {
		t.Errorf("the error is not about the input: %v", err)
	}
	if isFailed := strings.Contains(want, "failed: "); err == nil && isFailed != (report.ExitStatus == 1) {
		t.Errorf("the exit status is %d", report.ExitStatus)
	}
}

// expect compares a text with lines, in which "..." stands for any text.
func expect(t *testing.T, text string, lines ...string) {
	t.Helper()
	want := strings.Join(lines, "\n")
	if !regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$").MatchString(text) {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
}

func runAll(t *testing.T, scenarios map[string]scenario) {
	t.Parallel()
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s.run(t)
		})
	}
}

// object returns an object. kind is "VERSION KIND". name can be followed by other metadata.
func object(kind, name, fields string) string {
	version, kind, _ := strings.Cut(kind, " ")
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s}, %s}", version, kind, name, fields)
}

// workload returns a workload with more fields in its spec, in that of its pods, and in its container.
func workload(kind, name, spec, pod, container string) string {
	template := func(more string) string {
		return fmt.Sprintf("template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i, %s}], %s}}",
			container, more+pod)
	}
	switch kind {
	case "CronJob":
		job := template("restartPolicy: Never, ")
		return object("batch/v1 CronJob", name, "spec: {schedule: '@daily', jobTemplate: {spec: {"+job+"}}, "+spec+"}")
	case "Job":
		return object("batch/v1 Job", name, "spec: {"+template("restartPolicy: Never, ")+", "+spec+"}")
	}
	return object("apps/v1 "+kind, name, "spec: {selector: {matchLabels: {a: b}}, "+template("")+", "+spec+"}")
}

func deployment(name string, replicas int) string {
	return workload("Deployment", name, fmt.Sprint("replicas: ", replicas), "", "")
}

func quota(hard, used string) string {
	return object("v1 ResourceQuota", "q", "spec: {hard: {"+hard+"}}, status: {used: {"+used+"}}")
}

const admission = "admissionregistration.k8s.io/v1 "

func rule(resource string) string {
	return "[{apiGroups: ['*'], apiVersions: ['*'], operations: [CREATE], resources: [" + resource + "]}]"
}

// policy returns a binding and its policy, which count as two objects.
func policy(name, action, resource, expression string) string {
	return object(admission+"ValidatingAdmissionPolicyBinding", name,
		fmt.Sprintf("spec: {policyName: %s, validationActions: [%s]}", name, action)) + "\n---\n" +
		object(admission+"ValidatingAdmissionPolicy", name, fmt.Sprintf(
			"spec: {matchConstraints: {resourceRules: %s}, validations: [{expression: %q, message: wrong}]}",
			rule(resource), expression))
}

func webhook(kind, resource, fields string) string {
	return object(admission+kind+"WebhookConfiguration", "w", fmt.Sprintf(
		"webhooks: [{name: %s.example.com, sideEffects: None, admissionReviewVersions: [v1], rules: %s, %s}]",
		strings.ToLower(kind), rule(resource), fields))
}

// definition defines the kind Widget in v1 and v2, with a schema for spec.size.
func definition(size, fields string) string {
	schema := "served: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, " +
		"properties: {color: {type: string}, size: {type: integer, " + size + "}}}}}}"
	return object("apiextensions.k8s.io/v1 CustomResourceDefinition", "widgets.example.com", fmt.Sprintf(
		"spec: {group: example.com, scope: Namespaced, names: {kind: Widget, plural: widgets}, "+
			"versions: [{name: v1, storage: true, %[1]s}, {name: v2, storage: false, %[1]s}], %s}", schema, fields))
}

func widget(name, spec string) string {
	return object("example.com/v1 Widget", name, "spec: {"+spec+"}")
}

const (
	large  = "resources: {limits: {memory: 1Gi}}"
	claims = "volumeClaimTemplates: [{metadata: {name: data}, " +
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]"
	hook     = ", annotations: {helm.sh/hook: pre-upgrade}"
	tooLarge = "its pods are denied by LimitRange l (cluster:1): maximum memory usage per Container is 100Mi, but limit is 1Gi"
)

var (
	limits   = object("v1 LimitRange", "l", "spec: {limits: [{type: Container, max: {memory: 100Mi}}]}")
	baseline = object("v1 Namespace", "default, labels: {pod-security.kubernetes.io/enforce: baseline}", "")
)

func TestObjects(t *testing.T) {
	runAll(t, map[string]scenario{
		"any order": {
			manifests: []string{widget("w, namespace: shop", "size: 3"), deployment("d", 1), definition("maximum: 2", ""),
				policy("p", "Deny", "deployments", "false")},
			want: []string{
				"new:1  Widget shop/w: it is invalid: spec.size: Invalid value: 3: ...",
				"new:3  Deployment default/d: it is denied by ValidatingAdmissionPolicy p (new:9): ...wrong...",
				"gap workload Deployment default/d: Gatehouse did not check the pods, because the workload was not admitted",
				"failed: 2 failures, 1 gap; checked 5 of 5 objects and 0 of 1 workload",
			},
		},
		"kinds": {
			manifests: []string{object("policy/v1beta1 PodDisruptionBudget", "a", ""), object("apps/v1 Deploymnet", "b", ""),
				widget("c", ""), widget("d", ""), object("kyverno.io/v1 ClusterPolicy", "e", ""),
				object("v1 ConfigMap", "f", "date: {}")},
			cluster: []string{object("constraints.gatekeeper.sh/v1beta1 K8sLabels", "team", "")},
			want: []string{
				"new:1  ...: policy/v1beta1 PodDisruptionBudget is not served: use policy/v1 PodDisruptionBudget",
				"new:3  ...: use apps/v1 Deployment",
				`new:11  ConfigMap default/f: it is rejected: ...unknown field "date"`,
				"gap kind Widget.example.com: Gatehouse found no CRD for this kind", "gap kind ClusterPolicy.kyverno.io: ...",
				"gap policies Gatekeeper: Gatehouse does not evaluate the policies of Gatekeeper", "gap policies Kyverno: ...",
				"failed: 3 failures, 3 gaps; checked 3 of 6 objects and 0 of 2 policies",
			},
		},
		"advice": {
			manifests: []string{object("autoscaling/v2beta2 HorizontalPodAutoscaler", "a", ""), object("apps.k8s.io/v1 Deployment", "b", ""),
				object("networking.k8.io/v1 Ingress", "c", ""), object("rbac.k8s.io/v1 Role", "d", ""),
				object("batch.volcano.sh/v1alpha1 Job", "e", "")},
			want: []string{"new:1  ...use autoscaling/v2 HorizontalPodAutoscaler", "new:3  ...use apps/v1 Deployment",
				"new:5  ...use networking.k8s.io/v1 Ingress", "new:7  ...use rbac.authorization.k8s.io/v1 Role",
				"gap kind Job.batch.volcano.sh: ...", "failed: ..."},
		},
		"two errors": {
			manifests: []string{object("v1 Service", "A", "")},
			want:      []string{"new:1  Service default/A: it is invalid: metadata.name: ...; spec.ports: Required value", "failed: 1 failure..."},
		},
		"a warning about a template": {
			manifests: []string{workload("CronJob", "a", "", "", "env: [{name: a}, {name: a}]")},
			want:      []string{"new:1  warning: CronJob default/a: spec.jobTemplate...", "passed: 1 warning..."},
		},
		"only unknown kinds": {
			manifests: []string{widget("w", "")},
			want:      []string{"gap kind Widget.example.com: ...", "error: 1 gap; checked 0 of 1 object (nothing was checked)"},
		},
		"denied namespace": {
			cluster:   []string{policy("p", "Deny", "namespaces", "false")},
			manifests: []string{object("v1 Namespace", "shop", ""), deployment("d, namespace: shop", 1), deployment("d, namespace: new", 1)},
			want: []string{"new:1  Namespace shop: it is denied by ...",
				"note: no file defines these namespaces, so Gatehouse assumes that they have no labels: new",
				"failed: ...; checked 3 of 3 objects..."},
		},
		"warnings, strict": {
			manifests: []string{policy("p", "Warn", "deployments, pods", "false"), deployment("a", 1), deployment("b", 1),
				deployment("b", 2)},
			options: preflight.Options{Reporting: reports.Reporting{Strict: true}},
			want: []string{"new:5  warning: Deployment default/a: Validation failed for ...: wrong",
				"new:7  warning: Deployment default/b: Validation failed ...",
				"new:9  warning: Deployment default/b: the same object is also at new:7, ...",
				"new:9  warning: Deployment default/b: Validation failed ...",
				"failed: 4 warnings; checked 5 of 5 objects (--strict)"},
		},
		"the cluster is not checked": {
			cluster: []string{policy("p", "Deny", "configmaps", "false"), object("v1 ConfigMap", "a", ""), baseline,
				object("v1 Pod", "p", "spec: {hostPID: true, containers: [{name: c, image: i}]}")},
			manifests: []string{object("v1 Service", "dns", "spec: {clusterIP: 172.20.0.10, ports: [{port: 53}]}")},
			want:      []string{"passed: checked 1 of 1 object"},
		},
		"user without known permissions": {
			cluster:   []string{policy("p", "Deny", "deployments", "request.userInfo.username == 'ci' && 'a' in request.userInfo.groups")},
			manifests: []string{deployment("d", 1)}, options: preflight.Options{User: "ci", Groups: []string{"a"}},
			want: []string{"gap cluster condition permissions: --cluster has no role bindings, so Gatehouse gives ci ...", "partial: ..."},
		},
		"user with a role": {
			cluster: []string{object("rbac.authorization.k8s.io/v1 RoleBinding", "ci",
				"roleRef: {kind: ClusterRole, name: edit}, subjects: [{kind: User, name: ci}]")},
			manifests: []string{deployment("d", 1), limits}, options: preflight.Options{User: "ci"},
			want: []string{`new:3  LimitRange default/l: it is rejected: ...User "ci" cannot create ...`,
				"failed: ...; checked 2 of 2 objects..."},
		},
		"policy that asks for permissions": {
			cluster:   []string{policy("p", "Deny", "pods", "authorizer.group('').resource('secrets').check('get').allowed()")},
			manifests: []string{object("v1 Pod", "p", "spec: {containers: [{name: c, image: i}]}"), deployment("d", 1)},
			want:      []string{"new:3  Deployment default/d: its pods are denied by ...", "failed: ...; checked 2 of 2 objects..."},
		},
		"secrets": {
			cluster: []string{strings.Replace(policy("p", "Deny", "secrets", "false"), "message: wrong",
				"messageExpression: string(object.data.key)", 1)},
			manifests: []string{object("v1 Secret", "s", "stringData: {key: very-secret-value}")},
			want:      []string{"new:1  Secret default/s: ... failed: [redacted]...", "failed: ...; checked 1 of 1 object..."},
		},
		"template": {
			manifests: []string{"# Source: shop/templates/a.yaml\n" + object("v1 ConfigMap", "A/b", "")},
			want: []string{"new:2  ConfigMap default/A/b (shop/templates/a.yaml): it is invalid: metadata.name: ...",
				"failed: ...; checked 1 of 1 object..."},
		},
	})
}

// TestMissingCRDs checks that an unknown kind is a failure only if a snapshot proves it.
func TestMissingCRDs(t *testing.T) {
	snapshot := func(fields string) []string {
		return []string{"{apiVersion: gatehouse.dev/v1, kind: Snapshot, version: v1.37.0, " + fields + "}"}
	}
	manifests := []string{widget("w", ""), object("v1 ConfigMap", "c, namespace: default", "")}
	gap := []string{"gap kind Widget.example.com: ...", "partial: 1 gap; checked 1 of 2 objects"}
	runAll(t, map[string]scenario{
		"proved": {cluster: snapshot("apiVersions: [v1, apps/v1]"), manifests: manifests, want: []string{
			"new:1  Widget default/w: the cluster does not serve the group example.com, and no manifest defines Widget",
			"failed: 1 failure; checked 2 of 2 objects",
		}},
		"no snapshot":         {cluster: []string{limits}, manifests: manifests, want: gap},
		"an aggregated group": {cluster: snapshot("apiVersions: [v1, example.com/v1]"), manifests: manifests, want: gap},
		"omitted CRDs": {
			cluster: snapshot("omitted: [{name: customresourcedefinitions, reason: forbidden}]"), manifests: manifests,
			want: []string{gap[0], "gap cluster condition customresourcedefinitions: ...", "partial: ..."},
		},
		"a chart": {
			cluster:   snapshot("apiVersions: [v1, helm.toolkit.fluxcd.io/v2]"),
			manifests: append([]string{object("helm.toolkit.fluxcd.io/v2 HelmRelease", "widgets", "")}, manifests...),
			want: []string{"note: the objects that operators create...HelmRelease",
				"gap kind HelmRelease...", gap[0], "partial: ...; checked 1 of 3 objects..."},
		},
		"a version that only the check serves": {
			cluster:   snapshot("apiVersions: [v1, resource.k8s.io/v1beta1]"),
			manifests: []string{object("resource.k8s.io/v1 DeviceClass", "a", "")},
			want: []string{"new:1  ...the cluster does not serve resource.k8s.io/v1: of this group, it serves " +
				"resource.k8s.io/v1beta1", "failed: ..."},
		},
		"a version that only the cluster serves": {
			cluster:   snapshot("apiVersions: [v1, flowcontrol.apiserver.k8s.io/v1beta3]"),
			manifests: []string{object("flowcontrol.apiserver.k8s.io/v1beta3 FlowSchema", "a", ""), manifests[1]},
			want:      []string{"gap version flowcontrol.apiserver.k8s.io/v1beta3: ...", "partial: ..."},
		},
	})
}

// TestSecrets checks that values are left out of messages about Secrets, and that other messages stay.
func TestSecrets(t *testing.T) {
	secret := func(value string) string { return object("v1 Secret", "s", "stringData: {password: "+value+"}") }
	runAll(t, map[string]scenario{
		"a number": {manifests: []string{secret("48151623")}, want: []string{"new:1  Secret default/s: ...", "failed: ..."},
			secret: "48151623"},
		"a list": {manifests: []string{object("v1 Secret", "s", "data: {a: [48151623]}")}, secret: "48151623",
			want: []string{"new:1  Secret default/s: ...", "failed: ..."}},
		"server-side": {manifests: []string{object("v1 Secret", "s", "data: {a: 48151623}")}, secret: "48151623",
			options: preflight.Options{Apply: preflight.ServerSide}, want: []string{"new:1  Secret default/s: ...", "failed: ..."}},
		"SOPS": {
			manifests: []string{object("v1 Secret", "s", "type: kubernetes.io/dockerconfigjson, "+
				"data: {.dockerconfigjson: 'ENC[AES256_GCM,data:AA]'}, sops: {version: 3.10.0}")},
			want: []string{"note: SOPS has encrypted ...Secret default/s", "passed: ..."},
		},
		"invalid YAML": {manifests: []string{secret("*zq7")}, secret: "zq7",
			want: []string{"new:1  new: ...begins with * or & needs quotes", "failed: ..."}},
		"a short value in the message of a policy": {
			cluster: []string{strings.Replace(policy("p", "Deny", "secrets", "false"), "message: wrong",
				`messageExpression: "'got ' + string(object.data.password)"`, 1)},
			manifests: []string{secret("zq7")}, secret: "zq7",
			want: []string{"new:1  Secret default/s: ... failed: got [redacted]...", "failed: ..."},
		},
		"a value that is also a name": {
			manifests: []string{secret("postgres"),
				workload("Job", "a", "", "", "volumeMounts: [{name: postgres-data, mountPath: /data}]")},
			want: []string{`new:3  Job default/a: ...Not found: "postgres-data"`, "gap workload ...", "failed: ..."},
		},
	})
}

func TestPods(t *testing.T) {
	needy := func(name string) string {
		return workload("Deployment", name, "",
			"serviceAccountName: x, priorityClassName: p, runtimeClassName: r", large)
	}
	runAll(t, map[string]scenario{
		"each workload": {
			cluster: []string{limits},
			manifests: []string{workload("Deployment", "a", "replicas: 0", "", large),
				workload("StatefulSet", "a", claims, "", large),
				workload("DaemonSet", "a", "", "", large), workload("ReplicaSet", "a", "", "", large),
				workload("Job", "a"+hook, "", "", large), workload("CronJob", "a", "suspend: true", "", large),
				deployment("b", 1)},
			want: []string{"new:1  Deployment default/a: " + tooLarge, "new:3  StatefulSet default/a: " + tooLarge,
				"new:5  DaemonSet default/a: " + tooLarge, "new:7  ReplicaSet default/a: " + tooLarge,
				"new:9  Job default/a: " + tooLarge, "new:11  CronJob default/a: " + tooLarge, "failed: ...; checked 7 of 7 objects..."},
		},
		"all denials": {
			cluster: []string{limits, baseline, quota("requests.cpu: 1", ""),
				policy("p", "Deny", "pods", "!request.userInfo.username.endsWith(':replicaset-controller')")},
			manifests: []string{workload("Deployment", "a", "", "hostNetwork: true", large+", ports: [{containerPort: 80}]")},
			want: []string{"new:1  Deployment default/a: " + tooLarge,
				`new:1  ...denied by Pod Security in Namespace default (cluster:3): violates PodSecurity "baseline:latest"...`,
				"new:1  ...denied by ValidatingAdmissionPolicy p (cluster:9): ...",
				"new:1  ...denied by ResourceQuota q (cluster:5): failed quota: q: must specify requests.cpu for: c",
				"failed: ...; checked 1 of 1 object..."},
		},
		"the token of the controller": {
			cluster:   []string{policy("p", "Deny", "pods", "request.userInfo.uid != '' && size(request.userInfo.extra) == 1")},
			manifests: []string{deployment("a", 1)}, want: []string{"passed: ..."},
		},
		"those of an operator": {
			manifests: []string{widget("w", ""), strings.ReplaceAll(definition("", ""), "color: {type: string}",
				"template: {type: object, properties: {spec: {type: object, properties: {containers: {type: array, "+
					"items: {type: object, properties: {name: {type: string}, image: {type: string}}}}}}}}")},
			want: []string{"note: the objects that operators create for these kinds are not checked: Widget",
				"passed: checked 2 of 2 objects"},
		},
		"missing references": {
			manifests: []string{needy("a"), object("v1 Pod", "p", "spec: {serviceAccountName: x, containers: [{name: c, image: i}]}")},
			want: []string{"new:1  warning: Deployment default/a: its pods are denied unless the cluster has the PriorityClass p: ...",
				"new:1  warning: ... RuntimeClass r: ...", "new:1  warning: ... ServiceAccount default/x: ...",
				"new:3  warning: Pod default/p: it is denied unless ... ServiceAccount default/x: ...",
				"passed: 4 warnings; checked 2 of 2 objects"},
		},
		"missing references in a cluster": {
			cluster:   []string{limits, object("node.k8s.io/v1 RuntimeClass", "r", "handler: r")},
			manifests: []string{needy("a"), object("v1 ServiceAccount", "x", "")},
			want: []string{"new:1  ...: its pods are denied, because the PriorityClass p does not exist: no PriorityClass with name p was found",
				"new:1  Deployment default/a: " + tooLarge, "failed: ...; checked 2 of 2 objects..."},
		},
	})
}

func TestQuotas(t *testing.T) {
	runAll(t, map[string]scenario{
		"replicas, in order": {
			cluster: []string{quota("pods: 8", "pods: 1")},
			manifests: []string{workload("DaemonSet", "a", "", "", ""), workload("CronJob", "b", "", "", ""),
				workload("Job", "c", "parallelism: 5, completions: 2", "", ""), deployment("d", 5), deployment("e", 0)},
			want: []string{"new:7  Deployment default/d: 2 of its 5 pods are denied by ResourceQuota q (cluster:1): " +
				"exceeded quota: q, requested: pods=1, used: pods=8, limited: pods=8", "failed: ...; checked 5 of 5 objects..."},
		},
		"objects and claims": {
			manifests: []string{object("v1 ConfigMap", "a", ""), object("v1 ConfigMap", "b", ""),
				workload("StatefulSet", "s", "replicas: 3, "+claims, "", ""), quota("configmaps: 2, requests.storage: 2Gi", "")},
			want: []string{"new:3  ConfigMap default/b: it is denied by ResourceQuota q (new:7): exceeded quota...",
				"new:5  StatefulSet default/s: 1 of its 3 claims are denied by ...", "failed: ...; checked 4 of 4 objects..."},
		},
		"scopes": {
			cluster:   []string{object("v1 ResourceQuota", "q", "spec: {hard: {pods: 1}, scopes: [NotBestEffort]}")},
			manifests: []string{deployment("a", 5), workload("Job", "b", "", "", large)},
			want:      []string{"passed: checked 2 of 2 objects"},
		},
		"rolling update": {
			cluster:   []string{quota("pods: 5", "")},
			manifests: []string{deployment("a", 4), workload("Deployment", "b", "strategy: {type: Recreate}", "", "")},
			want: []string{"new:1  warning: Deployment default/a: a rolling update adds 1 pod, " +
				"which would exceed ResourceQuota q (cluster:1)",
				"passed: 1 warning; checked 2 of 2 objects"},
		},
		"less the old manifests": {
			cluster: []string{quota("pods: 6, secrets: 2", "pods: 6, secrets: 2")},
			from:    []string{deployment("a", 3), deployment("b", 2), object("v1 Secret", "kept", ""), object("v1 Secret", "old", "")},
			manifests: []string{deployment("a", 5), object("v1 Secret", "new", ""),
				object("v1 Secret", "more", ""), object("v1 Secret", "kept", "")},
			options: preflight.Options{Prune: true},
			want:    []string{"new:5  Secret default/more: it is denied by ResourceQuota q ...", "failed: ...; checked 4 of 4 objects..."},
		},
		"rolling update to smaller pods": {
			cluster:   []string{quota("limits.memory: 1Gi", "limits.memory: 1Gi")},
			from:      []string{workload("Deployment", "a", "", "", large)},
			manifests: []string{workload("Deployment", "a", "", "", "resources: {limits: {memory: 1Mi}}")},
			want:      []string{"new:1  warning: ...a rolling update adds 1 pod...", "passed: 1 warning; checked 1 of 1 object"},
		},
	})
}

func TestUpgrades(t *testing.T) {
	job := func(name, container string) string { return workload("Job", name, "", "", container) }
	slowHooks := []string{object("v1 Namespace", "shop"+hook, ""), object("v1 PersistentVolumeClaim", "c"+hook,
		"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")}
	class := object("scheduling.k8s.io/v1 PriorityClass", "p", "value: 1")
	service := object("v1 Service", "s", "spec: {ports: [{port: 80}]}")
	runAll(t, map[string]scenario{
		"immutable fields": {
			from:      []string{job("same", ""), job("changed", large), job("hook"+hook, large), service},
			manifests: []string{job("same", ""), job("changed", ""), job("hook"+hook, ""), service},
			want: []string{"new:3  Job default/changed: it is invalid: spec.template: field is immutable (spec.template.spec.containers[0].resources is removed: ...)",
				"gap workload Job default/changed: ...", "failed: ...; checked 4 of 4 objects..."},
		},
		"transition rules and ratcheting": {
			cluster:   []string{definition("maximum: 5, x-kubernetes-validations: [{rule: self >= oldSelf}]", "")},
			from:      []string{widget("same", "size: 9"), widget("smaller", "size: 3")},
			manifests: []string{widget("same", "size: 9, color: red"), widget("smaller", "size: 2"), widget("new", "size: 9")},
			want: []string{"new:3  Widget default/smaller: ...failed rule: self >= oldSelf (spec.size changes from 3 to 2)",
				"new:5  Widget default/new: ...less than or equal to 5", "failed: ...; checked 3 of 3 objects..."},
		},
		"hooks that take time to delete": {
			from: slowHooks, manifests: slowHooks, want: []string{"passed: checked 2 of 2 objects"},
		},
		"kept class": {
			from:      []string{class},
			manifests: []string{class, workload("Job", "a", "", "priorityClassName: p", "")},
			want:      []string{"passed: checked 2 of 2 objects"},
		},
		"fields of the cluster stay": {
			cluster:   []string{baseline},
			manifests: []string{object("v1 Namespace", "default", ""), workload("Job", "a", "", "hostPID: true", "")},
			want:      []string{"new:3  ...denied by Pod Security...", "failed: ...; checked 2 of 2 objects..."},
		},
		"removed account and version": {
			from:      []string{object("v1 ServiceAccount", "x", ""), object("batch/v1beta1 CronJob", "a", "")},
			manifests: []string{workload("CronJob", "a", "", "serviceAccountName: x", "")},
			options:   preflight.Options{Prune: true},
			want: []string{"new:1  ...ServiceAccount default/x does not exist: only the old manifests have it, so --prune deletes it",
				"gap cluster condition CronJob default/a: ...batch/v1beta1 CronJob is not served...", "failed: ..."},
		},
		"an invalid old object": {
			from:      []string{strings.Replace(deployment("d", 1), "selector: {matchLabels: {a: b}}, ", "", 1)},
			manifests: []string{deployment("d", 1)},
			want:      []string{"gap cluster condition Deployment default/d: ...spec.selector: Required value...", "partial: ..."},
		},
	})
}

func TestInvalidInput(t *testing.T) {
	valid := []string{deployment("a", 1)}
	runAll(t, map[string]scenario{
		"all files": {manifests: valid, cluster: []string{"kind: ["}, from: []string{"# nothing"},
			want: []string{"old: found no Kubernetes objects", "cluster:1: ..."}},
		"a broken manifest": {manifests: []string{"kind: [", deployment("a", 1)},
			want: []string{"new:1  new: ...", "failed: 1 failure; checked 1 of 1 object"}},
		"metadata": {manifests: []string{"{apiVersion: v1, kind: Pod, metadata: a}", object("v1 Pod", "a, namespace: [7]", "")},
			want: []string{"new:1  new: ...metadata: a value has the type string...",
				"new:3  new: ...metadata.namespace: a value has the type array, want string", "failed: ..."}},
		"almost objects": {manifests: []string{"{apiversion: v1, Kind: Pod, metadata: {}}", "[" + deployment("a", 1) + "]"},
			want: []string{"new:1  new: ...no apiVersion", "new:3  new: ...", "failed: ..."}},
		"no manifests": {want: []string{"no manifests: ..."}},
		"cluster": {manifests: valid, cluster: []string{policy("p", "Deny", "pods", "1 +"), object("v1 LimitRange", "l", "spek: {}")},
			want: []string{"cluster:3: ValidatingAdmissionPolicy p: ...", "...", "...", `cluster:5: LimitRange default/l: ..."spek"`}},
		"snapshot": {manifests: valid, cluster: []string{"{apiVersion: gatehouse.dev/v1, kind: Snapshot, version: new}"},
			want: []string{"cluster:1: want a snapshot with a version ..."}},
		"options": {manifests: valid, options: preflight.Options{
			Namespace: "Shop", Groups: []string{"a"}, ServiceAddresses: map[string]string{"a/b": "c"},
			Prune: true, Apply: "helm", Exclude: []string{"["}, Charts: []string{"none"},
			Reporting: reports.Reporting{WriteBaseline: true}},
			want: []string{`--namespace: "Shop" is invalid...`, "--service a/b: want HOST:PORT...", "--as-group needs --as",
				"--prune needs --from", `--apply is "helm": want ...`, `--exclude "[": ...`, "--chart: want ...",
				"--write-baseline needs a file name..."}},
	})
}

// TestKeys checks that the entry of a baseline for one violation accepts no other.
func TestKeys(t *testing.T) {
	t.Parallel()
	warning := strings.Replace(baseline, "enforce", "warn", 1)
	for want, s := range map[string]scenario{
		"preflight.pods Job default/a PodSecurity host namespaces, privileged": {
			cluster:   []string{baseline},
			manifests: []string{workload("Job", "a", "", "hostPID: true", "securityContext: {privileged: true}")},
		},
		"preflight.warnings Job default/a PodSecurity host namespaces": {
			cluster: []string{warning}, manifests: []string{workload("Job", "a", "", "hostPID: true", "")},
		},
		"preflight.objects ConfigMap default/a ValidatingAdmissionPolicy p validations[0]": {
			cluster: []string{policy("p", "Deny", "configmaps", "false")}, manifests: []string{object("v1 ConfigMap", "a", "")},
		},
		"preflight.warnings Pod default/a spec.containers[0].env[1]": {
			manifests: []string{object("v1 Pod", "a", "spec: {containers: [{name: c, image: i, env: [{name: a}, {name: a}]}]}")},
		},
	} {
		if report, text, _ := s.check(t); len(report.Findings) != 1 || report.Findings[0].Key != want {
			t.Errorf("want only the key %q, got %+v:\n%s", want, report.Findings, text)
		}
	}
}

func TestClaimsAndHooks(t *testing.T) {
	claim := func(size string) []string {
		return []string{object("v1 PersistentVolumeClaim", "data",
			"spec: {storageClassName: s, accessModes: [ReadWriteOnce], resources: {requests: {storage: "+size+"}}}")}
	}
	class := func(fields string) []string {
		return []string{object("storage.k8s.io/v1 StorageClass", "s", "provisioner: example.com/p, "+fields)}
	}
	limit := func(hard string) []string {
		return []string{object("v1 ResourceQuota", "q", "spec: {hard: {"+hard+"}}")}
	}
	hook := func(name, when string) string {
		return workload("Job", name+", annotations: {helm.sh/hook: "+when+"}", "", "", "")
	}
	web := workload("Deployment", "web", "replicas: 2, strategy: {type: Recreate}", "", "")
	runAll(t, map[string]scenario{
		"a claim grows": {cluster: class("allowVolumeExpansion: true"), from: claim("1Gi"), manifests: claim("2Gi"),
			want: []string{"passed: checked 1 of 1 object"}},
		"its class does not allow that": {cluster: class(""), from: claim("1Gi"), manifests: claim("2Gi"),
			want: []string{"new:1 ...must support resize", "failed: ..."}},
		"its class is unknown": {from: claim("1Gi"), manifests: claim("2Gi"),
			want: []string{"gap cluster condition allowVolumeExpansion: ...", "partial: ..."}},
		"a claim shrinks": {from: claim("2Gi"), manifests: claim("1Gi"),
			want: []string{"new:1 ...can not be less than...", "gap cluster condition ...", "failed: ..."}},
		"ephemeral volumes": {cluster: limit("requests.storage: 5Gi"),
			manifests: []string{workload("Deployment", "web", "replicas: 2", "volumes: [{name: v, ephemeral: "+
				"{volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}}}}]", "")},
			want: []string{"new:1 ...1 of its 2 claims are denied by ResourceQuota...", "failed: ..."}},
		"hooks end": {cluster: limit("pods: 2"),
			manifests: []string{hook("a", "post-install"), web, hook("b", "pre-install")},
			want:      []string{"passed: checked 3 of 3 objects"}},
		"a hook is late only in an upgrade": {cluster: limit("pods: 2"),
			manifests: []string{web, hook("a", "'pre-install,post-upgrade'")},
			want:      []string{"passed: checked 2 of 2 objects"}},
		"a post-upgrade hook has no room in an upgrade": {cluster: limit("pods: 2"), from: []string{web},
			manifests: []string{web, hook("a", "'pre-install,post-upgrade'")},
			want:      []string{"new:3 ...pods are denied by ResourceQuota...", "failed: ..."}},
		"an early hook has no room beside the pods of others": {
			cluster:   []string{object("v1 ResourceQuota", "q", "spec: {hard: {pods: 2}}, status: {used: {pods: 2}}")},
			manifests: []string{hook("a", "'pre-install,post-upgrade'")},
			want:      []string{"...pods are denied by ResourceQuota...", "failed: ..."}},
		"an early hook runs before the workloads": {cluster: limit("pods: 2"),
			manifests: rendered("templates/a.yaml", web, hook("a", "'pre-install,post-upgrade'")),
			want:      []string{"passed: checked 2 of 2 objects"}},
		"a late hook has no room": {cluster: limit("pods: 2"), manifests: []string{web, hook("a", "post-install")},
			want: []string{"new:3 ...pods are denied by ResourceQuota...", "failed: ..."}},
	})
}
