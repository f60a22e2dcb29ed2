package faulty

import (
	"net/http"
	"strings"
)

// manifestFaults returns webhooks with a correct server and a fault in their manifests.
func manifestFaults() []Webhook {
	const (
		configmaps = "  - {operations: [CREATE, UPDATE, DELETE], apiGroups: [\"\"], apiVersions: [v1], resources: " +
			"[configmaps, secrets]}\n"
		gadgets = "  - {operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: " +
			"[gadgets]}\n"
		condition  = "matchConditions: [{name: not-exempt, expression: \"request.userInfo.username != 'exempt'\"}]"
		validating = "  failurePolicy: Fail\n  sideEffects: None\n  timeoutSeconds: 10\n  admissionReviewVersions: " +
			"[v1, v1beta1]\n"
		mutating      = "  reinvocationPolicy: IfNeeded\n"
		configuration = "kind: MutatingWebhookConfiguration\nmetadata:\n  name: test-webhook"
		mutateName    = "- name: mutate.test.example.com\n"
	)
	rule := func(id, name, old, text string) Webhook {
		return Webhook{Rule: "contract.registration." + id, Name: name, Manifests: []Edit{{old, text}}}
	}
	selector := func(excluded string) []Edit {
		const old = "values: [kube-system, test-webhook]}]}\n  reinvocationPolicy"
		return []Edit{{old, strings.Replace(old, "kube-system, test-webhook", excluded, 1)}}
	}
	// The Service in the manifests gets another name than the one in the configurations, and selects the pods of app.
	serviceName := func(app string) []Edit {
		const old = "metadata: {name: webhook, namespace: test-webhook}\nspec: {selector: {app: webhook}"
		other := strings.NewReplacer("name: webhook", "name: server", "app: webhook", "app: "+app)
		return []Edit{{old, other.Replace(old)}}
	}
	return []Webhook{
		rule("accepted", "has an unknown matchPolicy", validating,
			strings.Replace(validating, "timeoutSeconds: 10", "timeoutSeconds: 10\n  matchPolicy: Similar", 1)),
		rule("accepted", "has a field of its rules at the wrong place", condition, condition+"\n  scope: Namespaced"),
		rule("names-unique", "has the default name of a configuration", configuration,
			strings.Replace(configuration, "test-webhook", "mutating-webhook-configuration", 1)),
		rule("match-conditions-compile", "has a condition that does not compile", condition,
			"matchConditions: [{name: broken, expression: \"request.user ==\"}]"),
		rule("match-conditions-hold", "has a condition that is never true", mutating,
			mutating+"  matchConditions: [{name: never, expression: \"request.namespace == 'nowhere'\"}]\n"),
		rule("match-conditions-evaluate", "has a condition that fails for deletions", mutating,
			mutating+"  matchConditions: [{name: labeled, expression: \"!has(object.metadata.deletionTimestamp)\"}]\n"),
		rule("current-api", "is written in v1beta1",
			"apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration",
			"apiVersion: admissionregistration.k8s.io/v1beta1\nkind: MutatingWebhookConfiguration"),
		rule("side-effects-declared", "declares side effects", validating,
			strings.Replace(validating, "sideEffects: None", "sideEffects: Some", 1)),
		rule("review-versions-known", "declares an unknown review version", "admissionReviewVersions: [v1]\n",
			"admissionReviewVersions: [v2]\n"),
		rule("review-version-v1", "declares only v1beta1", "admissionReviewVersions: [v1]\n",
			"admissionReviewVersions: [v1beta1]\n"),
		rule("fully-qualified-name", "has a short name", mutateName, "- name: mutate\n"),
		rule("names-unique", "has two webhooks with the same name", mutateName, secondWebhook),
		{Rule: "contract.registration.does-not-block-itself", Name: "matches its own namespace",
			Manifests: selector("kube-system")},
		rule("does-not-block-itself", "matches the Secret of its own Helm release", "- name: validate.test.example.com\n",
			strings.Replace(narrowWebhook, "kube-system, test-webhook", "kube-system", 1)+
				"- name: validate.test.example.com\n"),
		rule("does-not-block-itself", "matches its own Service", "- name: validate.test.example.com\n",
			strings.NewReplacer("CREATE", "UPDATE", "secrets", "services", "kube-system, test-webhook", "kube-system").
				Replace(narrowWebhook)+"- name: validate.test.example.com\n"),
		{Rule: "contract.registration.does-not-block-itself", Name: "matches the status that its controller writes",
			Manifests: []Edit{
				{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
					"{operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: ['*/*']}"},
				{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
					"- {apiGroups: [apps], resources: [deployments], verbs: [get]}\n" +
						"- {apiGroups: [test.example.com], resources: [gadgets/status], verbs: [update]}"}}},
		{Rule: "contract.registration.namespace-exclusion", Name: "matches kube-system",
			Manifests: selector("test-webhook")},
		{Rule: "contract.registration.hot-resources", Name: "fails open, but changes the pods in kube-system",
			Manifests: append(selector("test-webhook"), Edit{
				"  reinvocationPolicy: IfNeeded\n  failurePolicy: Fail", "  reinvocationPolicy: IfNeeded\n  failurePolicy: Ignore"})},
		{Rule: "contract.registration.complete", Name: "has a webhook that no configuration registers",
			Manifests: []Edit{{"apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration", `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gizmos.test.example.com}
spec:
  group: test.example.com
  scope: Namespaced
  names: {plural: gizmos, singular: gizmo, kind: Gizmo, listKind: GizmoList}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration`}},
			Handler: intercept(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.URL.Path == "/validate-test-example-com-v1-gizmo" {
					http.Error(w, "the body is empty", http.StatusBadRequest)
					return
				}
				next.ServeHTTP(w, r)
			})},
		rule("needed-deletions", "is called for deletions that it always allows", gadgets,
			strings.Replace(gadgets, "[CREATE]", "[CREATE, DELETE]", 1)),
		rule("not-own-configuration", "has a rule for webhook configurations", gadgets,
			gadgets+"  - {operations: [UPDATE], apiGroups: [admissionregistration.k8s.io], apiVersions: [v1], "+
				"resources: [validatingwebhookconfigurations]}\n"),
		rule("narrow-rules", "matches all resources of a group", gadgets,
			gadgets+strings.NewReplacer("test.example.com", "apps", "[gadgets]", "['*']").Replace(gadgets)),
		rule("narrow-operations", "matches all operations", configmaps,
			strings.Replace(configmaps, "[CREATE, UPDATE, DELETE]", "[\"*\"]", 1)),
		rule("versions-there", "has the domain twice in a group", gadgets,
			gadgets+"  - {operations: [UPDATE], apiGroups: [test.example.com.example.com], apiVersions: [v1], "+
				"resources: [gadgets]}\n"),
		rule("versions-there", "has another top-level domain in a group", gadgets,
			gadgets+strings.Replace(gadgets, "example.com", "example.org", 1)),
		rule("versions-there", "names a resource in the singular", "[deployments/scale]", "[deployment/scale]"),
		rule("hot-resources", "matches leases", gadgets,
			gadgets+"  - {operations: [CREATE], apiGroups: [coordination.k8s.io], apiVersions: [v1], resources: "+
				"[leases]}\n"),
		rule("connect-operation", "has a rule for attach without CONNECT", configmaps,
			configmaps+"  - {operations: [CREATE], apiGroups: [\"\"], apiVersions: [v1], resources: [pods/attach]}\n"),
		rule("object-selector-opt-in-only", "selects by object labels", validating,
			validating+"  objectSelector: {matchExpressions: [{key: test.example.com/exempt, operator: "+
				"DoesNotExist}]}\n"),
		rule("timeout-small", "has a long timeout", validating,
			strings.Replace(validating, "timeoutSeconds: 10", "timeoutSeconds: 30", 1)),
		rule("match-policy-equivalent", "can be bypassed through other versions", mutating,
			mutating+"  matchPolicy: Exact\n"),
		rule("match-policy-equivalent", "can be bypassed through another version of a custom resource", validating,
			validating+"  matchPolicy: Exact\n"),
		rule("versions-there", "has a rule for a version that does not exist", gadgets,
			gadgets+strings.Replace(gadgets, "[v1]", "[v2]", 1)),
		rule("ca-bundle", "has no caBundle",
			configuration+"\n  annotations: {cert-manager.io/inject-ca-from: test-webhook/webhook}", configuration),
		rule("service-reachable", "names a port that the Service does not have", "path: /mutate}",
			"path: /mutate, port: 8443}"),
		rule("service-reachable", "has its Service in another namespace", "metadata: {name: webhook, namespace: test-webhook}\n"+
			"spec: {selector", "metadata: {name: webhook, namespace: default}\nspec: {selector"),
		{Rule: "contract.registration.service-reachable", Name: "names a Service that does not exist",
			Manifests: serviceName("webhook")},
		rule("service-reachable", "has no Service", `apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: test-webhook}
spec: {selector: {app: webhook}, ports: [{port: 443, targetPort: 9443}]}
---
`, ""),
		rule("service-reachable", "has a Service that selects no pods", "{selector: {app: webhook}", "{selector: {app: server}"),
		rule("service-reachable", "has a Service that sends requests to another port", `image: "registry.example/webhook:v1"}`,
			`image: "registry.example/webhook:v1", ports: [{name: webhook-server, containerPort: 8443}]}`),
		rule("versions-there", "has a rule with another scope", gadgets,
			gadgets+strings.Replace(gadgets, "[gadgets]", "[gadgets], scope: Cluster", 1)),
		{Rule: "contract.registration.service-exists", Name: "names a Service that is not in the manifests",
			Manifests: serviceName("console")},
		rule("no-shadows", "is called twice for the same request", mutateName,
			strings.Replace(secondWebhook, "- name: mutate.test", "- name: second.test", 1)),
		rule("no-shadows", "is called twice, the second time by a webhook with more rules",
			"- name: validate.test.example.com\n", narrowWebhook+"- name: validate.test.example.com\n"),
		{Rule: "contract.registration.certificate-names", Name: "contains a certificate for another name",
			SecretCertificate: &Certificate{Names: []string{"webhook.elsewhere.svc"}}},
		rule("certificate-names", "gets a certificate for another name from cert-manager",
			"apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration", `apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: webhook, namespace: test-webhook}
spec: {dnsNames: [old.test-webhook.svc], secretName: certificate}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration`),
		{Rule: "contract.registration.certificate-lasting", Name: "contains a certificate that expires next week",
			SecretCertificate: &Certificate{Names: []string{serviceHost}, ValidDays: 7}},
		{Rule: "contract.registration.certificate-names", Name: "contains a certificate that is not valid yet",
			SecretCertificate: &Certificate{Names: []string{serviceHost}, ValidFrom: 2}},
		{Rule: "contract.registration.certificate-strong", Name: "contains a certificate with a weak key",
			SecretCertificate: &Certificate{Names: []string{serviceHost}, WeakKey: true}},
	}
}

// narrowWebhook is a validating webhook whose rules are a part of those of the correct webhook.
const narrowWebhook = `- name: narrow.test.example.com
  clientConfig: {service: {name: webhook, namespace: test-webhook, path: /validate}}
  rules:
  - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, test-webhook]}]}
  matchConditions: [{name: not-exempt, expression: "request.userInfo.username != 'exempt'"}]
  sideEffects: None
  timeoutSeconds: 10
  admissionReviewVersions: [v1, v1beta1]
`

// secondWebhook is a copy of the correct mutating webhook, followed by the start of the original.
const secondWebhook = `- name: mutate.test.example.com
  clientConfig: {service: {name: webhook, namespace: test-webhook, path: /mutate}}
  rules:
  - {operations: [CREATE, DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods]}
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, test-webhook]}]}
  reinvocationPolicy: IfNeeded
  sideEffects: None
  admissionReviewVersions: [v1]
- name: mutate.test.example.com
`
