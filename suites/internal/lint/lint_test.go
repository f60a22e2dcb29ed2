package lint_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

// base is a correct configuration. The tests replace RULE, and FIELDS with more fields of the
// webhook.
const base = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test, annotations: {cert-manager.io/inject-ca-from: ns/webhook}}
webhooks:
- name: widgets.test.example.com
  clientConfig: {service: {name: webhook, namespace: ns, path: /validate}}
  sideEffects: None
  admissionReviewVersions: [v1]
  rules:
  - RULE
  FIELDS
`

const anyRule = "{operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}"

const autoscalers = "{operations: [CREATE], apiGroups: [autoscaling], apiVersions: [v1], " +
	"resources: [horizontalpodautoscalers]}"

// TestDeadEntry tests that a rule that never matches is a failure only if the webhook has no other one.
func TestDeadEntry(t *testing.T) {
	const dead = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [deployments]}`
	for rules, want := range map[string]reports.Level{dead: "", dead + "\n  - " + anyRule: reports.LevelWarning} {
		text := strings.NewReplacer("RULE", rules, "FIELDS", "failurePolicy: Ignore").Replace(base)
		if got := lint.Check(parse(t, text), time.Now()); len(got) != 1 || got[0].Level != want {
			t.Errorf("got %v, want one finding with the level %q", got, want)
		}
	}
}

func TestResourceThatNoGroupHas(t *testing.T) {
	const crd = `
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: caches.example.org},
  spec: {group: example.org, scope: Namespaced, names: {plural: caches}, versions: [{name: v1, served: true}]}}`
	for fields, want := range map[string]int{
		"apiGroups: [networking.k8s.io], resources: [networkpolicys]":               1,
		"apiGroups: [extensions], resources: [ingresses]":                           1,
		"apiGroups: [example.org, apps], resources: [caches, cachs/status]":         1,
		"apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinition]":  1,
		"apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions]": 0,
		"apiGroups: [extensions, networking.k8s.io], resources: [ingresses]":        0,
		"apiGroups: [apps, another.example.net], resources: [widgets]":              0,
		"apiGroups: ['*'], resources: [widgets]":                                    0,
	} {
		rule := "{operations: [UPDATE], apiVersions: ['*'], " + fields + "}"
		text := strings.NewReplacer("RULE", rule, "FIELDS", "failurePolicy: Ignore").Replace(base)
		got := lint.Check(parse(t, text+crd), time.Now())
		if len(got) != want || (want > 0 && got[0].Level != reports.LevelWarning) {
			t.Errorf("%s: got %v, want %d warnings", fields, got, want)
		}
	}
}

func TestSubresourceWithoutItsOperation(t *testing.T) {
	const dead = `{operations: [CREATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments/scale]}`
	for rules, want := range map[string]int{dead: 1, dead + "\n  - " + strings.Replace(dead, "CREATE", "UPDATE", 1): 0} {
		text := strings.NewReplacer("RULE", rules, "FIELDS", "failurePolicy: Ignore").Replace(base)
		if got := lint.Check(parse(t, text), time.Now()); len(got) != want {
			t.Errorf("%s: got %v, want %d findings", rules, got, want)
		}
	}
}

// TestCheckInjectedCABundle tests that caBundle may be missing if a role lets a program set it.
func TestCheckInjectedCABundle(t *testing.T) {
	const role = `
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: certgen}
rules: [{apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations], verbs: [get, VERB]}]
`
	text := strings.NewReplacer(", annotations: {cert-manager.io/inject-ca-from: ns/webhook}", "", "FIELDS", "",
		"RULE", anyRule).Replace(base)
	for verb, want := range map[string]int{"patch": 0, "update": 0, "list": 1} {
		set := parse(t, text+strings.Replace(role, "VERB", verb, 1))
		if got := lint.Check(set, time.Now()); len(got) != want {
			t.Errorf("%s: %v, want %d findings", verb, got, want)
		}
	}
}

// TestCheckRequestedCertificate tests the annotation with which cert-manager sets caBundle.
func TestCheckRequestedCertificate(t *testing.T) {
	const certificate = `
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: webhook, namespace: ns}
spec: {dnsNames: [webhook.ns.svc], secretName: certs}
`
	text := strings.NewReplacer("FIELDS", "", "RULE", anyRule).Replace(base) + certificate
	for annotation, want := range map[string]string{
		"ns/webhook": "", "none": `is "none", not NAMESPACE/CERTIFICATE`,
		"ns/other": "the Certificate of the Service is ns/webhook",
	} {
		got := ""
		for _, f := range lint.Check(parse(t, strings.Replace(text, "ns/webhook", annotation, 1)), time.Now()) {
			got += f.Message
		}
		if (want == "") != (got == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", annotation, got, want)
		}
	}
}

// server is the server of the webhook in base.
const server = `
---
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: ns}
spec: {selector: {app: webhook}, ports: [{port: 443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook, namespace: ns}
spec:
  template:
    metadata: {labels: {app: webhook}}
    spec: {containers: [{volumeMounts: [{name: certs}]}], volumes: [{name: certs, secret: {secretName: certs}}]}
`

// TestCheckOwnObjects tests which of the webhook's own objects its rules must not match.
func TestCheckOwnObjects(t *testing.T) {
	const selector = "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, " +
		"values: [kube-system]}]}"
	for resource, want := range map[string]string{
		"services": "Service ns/webhook", "deployments": "Deployment ns/webhook", "secrets": "Secret ns/certs",
		"configmaps": "", "statefulsets": "",
	} {
		rule := "{operations: [UPDATE], apiGroups: ['', apps], apiVersions: [v1], resources: [" + resource + "]}"
		var got string
		for _, f := range lint.Check(parse(t, strings.NewReplacer("RULE", rule, "FIELDS", selector).Replace(base)+server),
			time.Now()) {
			got += f.Message
		}
		if (want == "") != (got == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", resource, got, want)
		}
	}
}

// TestCheckServer tests the checks that compare a webhook with the other objects in its manifests.
func TestCheckServer(t *testing.T) {
	const server = `
---
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: ns}
spec: {selector: {part-of: test}, ports: [{port: 443, targetPort: PORT}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook, namespace: ns}
spec:
  template:
    metadata: {labels: {app: webhook, part-of: test}}
    spec: {containers: [{name: c, image: example.com/webhook, ports: [{name: https, containerPort: 9443}]}]}
---
`
	const other = `apiVersion: apps/v1
kind: Deployment
metadata: {name: other, namespace: ns}
spec: {template: {metadata: {labels: {part-of: test}}, spec: {containers: [{name: c, image: example.com/IMAGE}]}}}`
	const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: webhook, namespace: ns}
spec: {podSelector: {matchLabels: {app: webhook}}, ingress: [{ports: [{port: ALLOWED}]}]}`
	const knob = "apiVersion: knobs.example.com/v1\nkind: Knob\nmetadata: {name: default, namespace: ns, annotations: {NOTE: a}}"
	for _, test := range []struct{ name, port, object, want string }{
		{"a Service that also selects another program", "9443", strings.Replace(other, "IMAGE", "other", 1),
			"some requests may fail: the Service ns/webhook also selects the pods of Deployment other"},
		{"a Service that also selects another program, which lacks the named port", "https",
			strings.Replace(other, "IMAGE", "other", 1), ""},
		{"a Service that also selects the same program", "9443", strings.Replace(other, "IMAGE", "webhook", 1), ""},
		{"a NetworkPolicy for the port of the Service", "9443", strings.Replace(policy, "ALLOWED", "443", 1),
			"the NetworkPolicy webhook blocks the API server"},
		{"a NetworkPolicy for the port of the pods", "https", strings.Replace(policy, "ALLOWED", "9443", 1), ""},
		{"a NetworkPolicy for the named port", "9443", strings.Replace(policy, "ALLOWED", "https", 1), ""},
		{"a NetworkPolicy for outgoing requests", "9443", strings.Replace(policy, "ingress: [{ports: [{port: ALLOWED}]}]",
			"policyTypes: [Egress]", 1), ""},
		{"an object that the webhook must admit", "9443", knob, "the first installation fails: the API server rejects the Knob"},
		{"an object that Helm creates after the webhook", "9443", strings.Replace(knob, "NOTE", "helm.sh/hook", 1), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			const rule = "{operations: [CREATE], apiGroups: [knobs.example.com], apiVersions: [v1], resources: [knobs]}"
			text := strings.NewReplacer("RULE", rule, "FIELDS", "").Replace(base) + crd +
				strings.Replace(server, "PORT", test.port, 1) + test.object
			got := ""
			for _, f := range lint.Check(parse(t, text), time.Now()) {
				got += f.Message
			}
			if (test.want == "") != (got == "") || !strings.Contains(got, test.want) {
				t.Errorf("%q, want %q", got, test.want)
			}
			if test.object != knob {
				return
			}
			text = knob + "\n---\n" + strings.TrimSuffix(text, knob)
			if found := lint.Check(parse(t, text), time.Now()); len(found) > 0 {
				t.Errorf("an object before the configuration: got %q", found[0].Message)
			}
		})
	}
}

func parse(t *testing.T, text string) *installation.Installation {
	t.Helper()
	objects, err := manifest.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	set, err := installation.New(objects)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// crd defines a custom resource with two served versions and one that is not served.
const crd = `
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: knobs.knobs.example.com}
spec:
  group: knobs.example.com
  scope: Namespaced
  names: {plural: knobs, kind: Knob}
  versions:
  - {name: v1, served: true, storage: true}
  - {name: v1beta1, served: true, storage: false}
  - {name: v1alpha1, served: false, storage: false}
`

// TestCheck tests rules and selectors, mostly that correct ones are not reported.
func TestCheck(t *testing.T) {
	const widgets = `{operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}`
	const knobs = `{operations: [CREATE], apiGroups: [knobs.example.com], apiVersions: [v1], resources: [knobs]}`
	const pods = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`
	const job = `apiVersion: batch/v1
kind: Job
metadata: {name: certificate, namespace: ns}
spec: {template: {metadata: {labels: {unguarded: "yes"}}, spec: {containers: [{name: c, image: example.com/c}]}}}`
	for _, test := range []struct {
		name, rule, fields string
		want               []string // RULE: PATH
	}{
		{"a webhook for custom resources need not exclude namespaces", widgets, "", nil},
		{"a webhook that must admit the binding of each pod", strings.Replace(pods, "pods", "pods/binding", 1), "",
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector",
				"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"a webhook for pods must exclude namespaces", pods, "",
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector",
				"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"only kubectl debug", strings.Replace(pods, "pods", "pods/ephemeralcontainers", 1), "",
			[]string{"rules-match: webhooks[0].rules[0].operations"}}, // it sends an UPDATE
		{"pods and failurePolicy Ignore", pods, "failurePolicy: Ignore", nil},
		{"pods in namespaces that opt in", pods, "namespaceSelector: {matchLabels: {guarded: 'yes'}}", nil},
		{"pods that opt in", pods, "objectSelector: {matchLabels: {guarded: 'yes'}}",
			nil},
		{"pods that opt out", pods, "objectSelector: {matchExpressions: [{key: unguarded, operator: DoesNotExist}]}",
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector",
				"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"pods that opt out, such as that of the webhook's own Job", pods, "objectSelector: {matchExpressions: [{key: " +
			"unguarded, operator: DoesNotExist}]}\n---\n" + job, []string{"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"pods that opt out, but not that of the webhook's own Job", pods, "objectSelector: {matchExpressions: [{key: " +
			"unguarded, operator: DoesNotExist}]}\n---\n" + strings.Replace(job, "unguarded", "app", 1),
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector",
				"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"pods with both namespaces excluded", pods,
			"namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [ns, kube-system]}]}", nil},
		{"pods with a match condition about the namespace", pods,
			"matchConditions: [{name: a, expression: \"!(request.namespace in ['ns', 'kube-system'])\"}]", nil},
		{"pods with a match condition about other namespaces", pods,
			"matchConditions: [{name: a, expression: \"!(request.namespace in ['other', 'kube-system'])\"}]",
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector"}},
		{"pods with a label that a match condition requires", pods,
			"matchConditions: [{name: a, expression: \"'gateway' in object.metadata.labels\"}]", nil},
		{"pods without a label that a match condition excludes", pods,
			"matchConditions: [{name: a, expression: \"!('unguarded' in object.metadata.labels)\"}]",
			[]string{"does-not-block-itself: webhooks[0].namespaceSelector", "namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"a webhook that must admit changes of its own Service", strings.NewReplacer("pods", "services", "CREATE", "UPDATE").
			Replace(pods), "", []string{"does-not-block-itself: webhooks[0].namespaceSelector",
			"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"new Services", strings.Replace(pods, "pods", "services", 1), "",
			[]string{"namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"DELETE of pods, which can prevent the deletion of the webhook's namespace", strings.Replace(pods, "CREATE", "DELETE", 1),
			"", []string{"does-not-block-itself: webhooks[0].namespaceSelector"}},
		{"a built-in resource with the API group of another", strings.Replace(pods, "pods", "deployments", 1), "",
			[]string{"rules-match: webhooks[0].rules[0].apiGroups", "namespace-exclusion: webhooks[0].namespaceSelector"}},
		{"a built-in resource in the API group of a custom resource", strings.Replace(knobs, "[knobs]", "[knobs, secrets]", 1),
			"", []string{"rules-match: webhooks[0].rules[0].apiGroups"}},
		{"a resource with the name of a built-in one", strings.Replace(widgets, "widgets", "services", 1), "", nil},
		{"cluster-scoped resources", strings.Replace(pods, "pods", "namespaces", 1), "", nil},
		{"a rule with scope Cluster", strings.Replace(pods, "resources: [pods]", "resources: ['*'], scope: Cluster", 1),
			"", []string{"does-not-block-itself: webhooks[0].rules[0].resources"}},
		{"all resources of the project's own group", strings.Replace(knobs, "resources: [knobs]", "resources: ['*']", 1),
			"", nil},
		{"a wildcard includes leases", strings.NewReplacer("example.com", "coordination.k8s.io", "widgets", "'*'").
			Replace(widgets), "failurePolicy: Ignore\n  timeoutSeconds: 3", []string{"hot-resources: webhooks[0].rules[0].resources"}},
		{"leases, which Kubernetes' own components renew within 5 seconds", strings.NewReplacer("example.com",
			"coordination.k8s.io", "widgets", "leases").Replace(widgets), "failurePolicy: Ignore\n  timeoutSeconds: 5",
			[]string{"namespace-exclusion: webhooks[0].rules[0].resources"}},
		{"endpoint slices, which also change with the webhook's own pods", strings.NewReplacer("example.com",
			"discovery.k8s.io", "widgets", "endpointslices").Replace(widgets), "failurePolicy: Ignore",
			[]string{"hot-resources: webhooks[0].rules[0].resources"}},
		{"endpoint slices in other namespaces", strings.NewReplacer("example.com", "discovery.k8s.io", "widgets",
			"endpointslices").Replace(widgets), "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, " +
			"operator: NotIn, values: [ns, kube-system]}]}", nil},
		{"leases of the project", "{operations: [UPDATE], apiGroups: [coordination.k8s.io], apiVersions: [v1], resources: [leases]}",
			"namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, " +
				"kube-node-lease]}]}", nil},
		{"deletions of nodes", strings.NewReplacer("pods", "nodes", "CREATE", "DELETE").Replace(pods), "", nil},
		{"all resources, but only objects with a label", strings.NewReplacer("[example.com]", "['*']", "widgets", "'*'",
			"CREATE", "DELETE").Replace(widgets),
			"objectSelector: {matchExpressions: [{key: test.example.com/managed, operator: Exists}]}", nil},
		{"an objectSelector for a label that the project's controller sets", widgets,
			"objectSelector: {matchExpressions: [{key: test.example.com/managed, operator: Exists}]}", nil},
		{"an objectSelector that lets users opt out", widgets,
			"objectSelector: {matchExpressions: [{key: test.example.com/managed, operator: NotIn, values: ['no']}]}",
			nil},
		{"Exact with a wildcard version", strings.Replace(widgets, "[v1]", "['*']", 1), "matchPolicy: Exact", nil},
		{"Equivalent is the default", widgets, "", nil},
		{"Exact with all served versions of a custom resource", strings.Replace(knobs, "[v1]", "[v1, v1beta1]", 1),
			"matchPolicy: Exact", nil},
		{"Exact with only a removed version", strings.Replace(autoscalers, "[v1]", "[v2beta1]", 1),
			"matchPolicy: Exact\n  failurePolicy: Ignore", []string{"rules-match: webhooks[0].rules[0].apiVersions"}},
		{"Exact for a resource whose versions are unknown", widgets, "matchPolicy: Exact", nil},
		{"Exact for a built-in resource with one version",
			"{operations: [CREATE], apiGroups: [batch], apiVersions: [v1], resources: [cronjobs]}",
			"matchPolicy: Exact\n  failurePolicy: Ignore", nil},
		{"Exact for a built-in resource with two versions", autoscalers, "matchPolicy: Exact\n  failurePolicy: Ignore",
			nil},
		{"Equivalent with one of two served versions", knobs, "", nil},
		{"Equivalent with a version that is not served", strings.Replace(knobs, "[v1]", "[v1alpha1]", 1), "", nil},
		{"Equivalent with an undefined version", strings.Replace(knobs, "[v1]", "[v2]", 1),
			"", []string{"rules-match: webhooks[0].rules[0].apiVersions"}},
		{"an undefined resource of a defined group", strings.Replace(knobs, "[knobs]", "[buttons]", 1),
			"", []string{"rules-match: webhooks[0].rules[0].resources"}},
		{"a defined and an undefined resource", strings.Replace(knobs, "[knobs]", "[buttons, knobs]", 1), "",
			[]string{"rules-match: webhooks[0].rules[0]"}},
		{"Equivalent with a defined and an undefined version", strings.Replace(knobs, "[v1]", "[v2, v1]", 1), "", nil},
		{"Exact with a version that is not served", strings.Replace(knobs, "[v1]", "[v1alpha1]", 1),
			"matchPolicy: Exact", []string{"rules-match: webhooks[0].rules[0].apiVersions"}},
		{"CONNECT for exec", `{operations: [CONNECT], apiGroups: [""], apiVersions: [v1], resources: [pods/exec]}`,
			"", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			text := strings.NewReplacer("RULE", test.rule, "FIELDS", test.fields).Replace(base) + crd
			var got []string
			for _, f := range lint.Check(parse(t, text), time.Now()) {
				got = append(got, strings.TrimPrefix(f.Rule, "contract.registration.")+": "+f.Path)
				if f.Object.String() != "test.yaml:2" || f.Position.Line < f.Webhook.Position.Line || f.Message == "" {
					t.Errorf("%+v", f)
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestSystemNamespace tests a webhook in kube-system that is not called for its own pods, but for all others there.
func TestSystemNamespace(t *testing.T) {
	text := strings.NewReplacer("RULE", `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`,
		"FIELDS", "objectSelector: {matchExpressions: [{key: app, operator: NotIn, values: [webhook]}]}").Replace(base)
	text = strings.ReplaceAll(text+server, "namespace: ns", "namespace: kube-system")
	findings := lint.Check(parse(t, text), time.Now())
	if !slices.ContainsFunc(findings, func(f lint.Finding) bool {
		return f.Rule == "contract.registration.namespace-exclusion"
	}) {
		t.Errorf("namespace-exclusion is not reported: %+v", findings)
	}
}

// TestServerPort tests that a Service sends requests to the port on which the server always listens.
func TestServerPort(t *testing.T) {
	text := strings.NewReplacer("RULE", anyRule, "FIELDS", "").Replace(base) + server
	withArgument := strings.Replace(text, "volumeMounts", "args: [--port=443], volumeMounts", 1)
	for name, test := range map[string]struct {
		port int
		text string
		want bool
	}{
		"the same port":                {443, text, false},
		"another port":                 {9443, text, true},
		"a port that an argument sets": {9443, withArgument, false},
	} {
		set := parse(t, test.text)
		set.ServerPort = test.port
		got := slices.ContainsFunc(lint.Check(set, time.Now()), func(f lint.Finding) bool {
			return f.Rule == "contract.registration.service-reachable"
		})
		if got != test.want {
			t.Errorf("%s: reported %t, want %t", name, got, test.want)
		}
	}
}

// TestEachRule puts one bug into correct manifests for each rule.
func TestEachRule(t *testing.T) {
	const pods = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`
	const selector = "namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, " +
		"values: [kube-system, ns]}]}"
	correct := strings.NewReplacer("RULE", pods, "FIELDS", selector).Replace(base) + server
	secret := func(name string, days int) string {
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		template := &x509.Certificate{
			SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: time.Now().AddDate(0, 0, days),
		}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: certs, namespace: ns}, "+
			"stringData: {tls.crt: %q}}\n---\napiVersion: v1\n",
			pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	bugs := map[string][2]string{
		"does-not-block-itself": {"kube-system, ns]", "kube-system]"},
		"namespace-exclusion":   {"kube-system, ns]", "ns]"},
		"service-reachable":     {"path: /validate", "port: 8443"},
		"service-exists":        {"{name: webhook, namespace: ns}\nspec: {selector: {app: webhook}", "{name: b, namespace: ns}\nspec: {selector: {app: b}"},
		"certificate-names":     {"apiVersion: v1\n", secret("other.ns.svc", 365)},
		"rules-match":           {"[pods]", "[pod]"},
		"connect-operation":     {"[pods]", "[pods/exec]"},
		"hot-resources":         {"[pods]", "[events]"},
		"ca-bundle":             {"cert-manager.io/inject-ca-from", "other"},
		"names-unique":          {"name: test", "name: validating-webhook-configuration"},
	}
	broken := func(text string) (ids []string) {
		for _, f := range lint.Check(parse(t, text), time.Now()) {
			ids = append(ids, f.Rule)
		}
		return slices.Compact(ids)
	}
	if got := broken(correct); got != nil {
		t.Errorf("the correct manifests break %v", got)
	}
	for _, c := range lint.Rules() {
		bug := bugs[strings.TrimPrefix(c.ID, "contract.registration.")]
		if got := broken(strings.Replace(correct, bug[0], bug[1], 1)); !slices.Equal(got, []string{c.ID}) {
			t.Errorf("the bug for %s breaks %v", c.ID, got)
		}
	}
}

// TestUnlistedPort tests that only a named port must be in the list of a container.
func TestUnlistedPort(t *testing.T) {
	const workload = `
---
{apiVersion: v1, kind: Service, metadata: {name: webhook, namespace: ns}, spec: {selector: {app: a}, ports: [{port: 443, targetPort: PORT}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook, namespace: ns}
spec: {template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, ports: [{name: webhook-server, containerPort: 443}]}]}}}
`
	for port, want := range map[string]reports.Level{"9443": reports.LevelNote, "https": ""} {
		text := strings.NewReplacer("RULE", anyRule, "FIELDS", "", "PORT", port).Replace(base + workload)
		if got := lint.Check(parse(t, text), time.Now()); len(got) != 1 || got[0].Level != want {
			t.Errorf("%s: got %v, want one finding with the level %q", port, got, want)
		}
	}
}

func TestStatusOfOwnObjects(t *testing.T) {
	const (
		rule = `{operations: [UPDATE], apiGroups: [example.com], apiVersions: [v1], resources: ["*/*"]}`
		role = "\n---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: a}, " +
			"rules: [{apiGroups: [example.com], resources: [issuers/status], verbs: [update]}]}"
		issuer = "\n---\n{apiVersion: example.com/v1, kind: Issuer, metadata: {name: a}}"
	)
	for objects, want := range map[string]bool{role: false, role + issuer: true} {
		text := strings.NewReplacer("RULE", rule, "FIELDS", "").Replace(base + objects)
		blocks := func(f lint.Finding) bool { return f.Rule == "contract.registration.does-not-block-itself" }
		if got := slices.ContainsFunc(lint.Check(parse(t, text), time.Now()), blocks); got != want {
			t.Errorf("got %t, want %t for%s", got, want, objects)
		}
	}
}
