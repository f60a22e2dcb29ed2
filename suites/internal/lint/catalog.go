package lint

import (
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Rules returns the rules that Check evaluates. An Effect may contain the placeholder {fail}, which
// the caller replaces by "fail" or, for failurePolicy Ignore, by "bypass the webhook".
func Rules() []reports.Rule {
	const api = "k8s.io/api admissionregistration/v1 "
	return []reports.Rule{
		{
			ID: prefix + "does-not-block-itself", Level: reports.LevelFailure,
			Statement: "A webhook that fails closed does not prevent its own start, repair or installation.",
			Effect:    "If the webhook goes down, nobody may be able to start or repair it, and users' requests keep failing.",
			Fix: "Exclude the webhook's own namespace with namespaceSelector: {matchExpressions: [{key: " +
				"kubernetes.io/metadata.name, operator: NotIn, values: [NAMESPACE]}]}. Or set failurePolicy: Ignore.",
			Source: api + "MutatingWebhook.namespaceSelector",
		},
		{
			ID: prefix + "service-reachable", Level: reports.LevelFailure,
			Statement: "The Service in a webhook configuration or a CRD leads to the port of the webhook's pods.",
			Effect:    "All requests that the webhook matches {fail}, because clientConfig names the wrong Service or port.",
			Fix: "Set clientConfig.service to the name and namespace of the Service of the webhook's pods and to one " +
				"of its ports. The default port is 443.",
			Source: api + "ServiceReference",
		},
		{
			ID: prefix + "certificate-names", Level: reports.LevelFailure,
			Statement: "The certificates in the manifests are valid for the name that API servers use.",
			Effect:    "All requests that the webhook matches {fail}, because API servers do not trust its certificate.",
			Fix: "Make a new certificate with the subject alternative name SERVICE.NAMESPACE.svc, and put its CA " +
				"into caBundle.",
			Source: api + "WebhookClientConfig.caBundle",
		},
		{
			ID: RulesMatch, Level: reports.LevelFailure,
			Statement: "Each webhook rule names a resource, a version and an operation for which API servers call webhooks.",
			Effect:    "The webhook has no effect on this resource.",
			Fix: "Name a resource that exists, a version that it serves, and one of its operations. For " +
				"webhook configurations, no webhook is called: use RBAC or a ValidatingAdmissionPolicy instead.",
			Source: api + "Rule",
		},
		{
			ID: prefix + "namespace-exclusion", Level: reports.LevelWarning,
			Statement: "A webhook that fails closed excludes kube-system.",
			Effect:    "A bug or an outage of the webhook can stop parts of the cluster in kube-system.",
			Fix: "Exclude kube-system with namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, " +
				"operator: NotIn, values: [kube-system]}]}.",
			Source: api + "MutatingWebhook.namespaceSelector",
		},
		{
			ID: prefix + "hot-resources", Level: reports.LevelWarning,
			Statement: "The webhook rules do not match resources that the cluster writes all the time, such as leases.",
			Effect:    "If the webhook is slow or down, nodes and controllers may stop working.",
			Fix: "Remove the resource from the webhook rules. Or exclude kube-system and kube-node-lease, and set a short " +
				"timeout and failurePolicy: Ignore.",
			Source: api + "Rule.resources",
		},
		{
			ID: prefix + "ca-bundle", Level: reports.LevelWarning,
			Statement: "Each admission or conversion webhook has a caBundle, or an annotation that requests its injection.",
			Effect:    "All requests that the webhook matches {fail}, unless another program sets caBundle.",
			Fix: "Set caBundle. Or let cert-manager set it, with the annotation cert-manager.io/inject-ca-from: " +
				"NAMESPACE/CERTIFICATE.",
			Source: api + "WebhookClientConfig.caBundle",
		},
		{
			ID: prefix + "service-exists", Level: reports.LevelWarning,
			Statement: "The manifests contain the Service in a webhook configuration or a CRD.",
			Effect:    "All requests that the webhook matches {fail}, unless the cluster already has the Service.",
			Fix:       "Set clientConfig.service to the name and namespace of a Service in the manifests.",
			Source:    api + "ServiceReference",
		},
		{
			ID: prefix + "names-unique", Level: reports.LevelWarning,
			Statement: "A configuration does not have the default name from a tool such as controller-gen.",
			Effect:    "Installing another project that uses the same name overwrites the configuration.",
			Fix: "Use the name of your project as a prefix: with kustomize, set namePrefix " +
				"and check its output.",
			Source: api + "MutatingWebhookConfiguration",
		},
		{
			ID: prefix + "connect-operation", Level: reports.LevelWarning,
			Statement: "A webhook rule for exec, attach, portforward or proxy has the operation CONNECT.",
			Effect:    "The webhook has no effect on this subresource.",
			Fix:       "Add a separate webhook rule for the subresource, with the operation CONNECT.",
			Source:    api + "RuleWithOperations.operations",
		},
	}
}

// prefix is the beginning of the ids of the rules.
const prefix = "contract.registration."

// RulesMatch is the id of the rule that a webhook rule breaks if no request can match it.
const RulesMatch = prefix + "rules-match"
