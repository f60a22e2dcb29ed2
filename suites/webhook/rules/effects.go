package rules

import (
	"slices"
	"strings"
)

// effects says, for each rule, what users of the cluster see if a webhook breaks it. The rules whose
// violation does the most harm come first. Reports list their findings in this order.
//
// {fail} stands for what happens to a request if the API server gets no valid answer. This depends
// on the webhook's failurePolicy.
var effects = []struct{ rule, text string }{
	// The cluster, or a part of it, does not work.
	{"contract.registration.does-not-block-itself",
		"If the webhook goes down, nobody may be able to start or repair it, and users' requests keep failing."},
	{"contract.registration.hot-resources",
		"If the webhook is slow or down, nodes and controllers may stop working."},
	{"contract.registration.namespace-exclusion",
		"A mistake or failure of the webhook can stop parts of the cluster in kube-system, or keep them from starting."},
	{"contract.endpoint.https-post-json", "All requests that the webhook matches {fail}, because it answers no review."},
	{"contract.endpoint.path-served",
		"All requests that the webhook matches {fail}, because its server does not serve the path."},
	{"contract.endpoint.tls-name-matches",
		"All requests that the webhook matches {fail}, because API servers do not trust its certificate."},
	{"contract.registration.certificate-names",
		"All requests that the webhook matches {fail}, because API servers do not trust its certificate."},
	{"contract.registration.ca-bundle",
		"All requests that the webhook matches {fail}, because API servers cannot verify its certificate."},
	{"contract.registration.service-reachable",
		"All requests that the webhook matches {fail}, because its configuration names the wrong Service or port."},
	{"contract.registration.service-exists",
		"All requests that the webhook matches {fail}, unless the cluster already has the Service."},
	{"contract.response.same-version-as-request", invalidAnswer},
	{"contract.response.response-present", invalidAnswer},
	{"contract.response.uid-echoed", invalidAnswer},
	{"contract.validating.no-patch", invalidAnswer},
	{"contract.mutating.patch-with-type", invalidAnswer},
	{"contract.mutating.patch-valid-json-patch",
		"Requests fail, because the API server cannot apply the webhook's patch."},
	{"contract.mutating.patched-object-decodes",
		"Objects that the webhook has changed are rejected, or do not work correctly."},
	{"contract.robustness.survives",
		"One invalid request can stop the webhook. Until it runs again, users' requests {fail}."},
	{"contract.requests.admitted", "Valid requests are denied, or their objects lack changes that the webhook should make."},
	{"contract.registration.needed-deletions",
		"Objects cannot be deleted without the webhook, so uninstalling the project can leave them and their namespaces."},
	{"contract.requests.clean-up", "Some objects can never be removed, nor can their namespaces."},
	{"contract.samples.admitted", "Users cannot create an object that the webhook must allow."},
	{"contract.requests.create", "Requests to create such an object {fail}."},
	{"contract.requests.update", "Requests to update such an object {fail}."},
	{"contract.requests.optional-fields",
		"Requests for objects that lack an optional field or have an unusual value {fail}."},
	{"contract.requests.delete", "Requests to delete such an object {fail}."},
	{"contract.mutating.no-patch-on-delete",
		"Requests to delete such an object fail, because there is no new object to which the patch applies."},
	{"contract.mutating.handles-previously-admitted",
		"Requests to update or restore an object that the webhook allowed before {fail}."},
	{"contract.generate-name",
		"Requests for objects with a generated name, such as pods of a Deployment, {fail} or have a wrong result."},
	{"contract.requests.cluster-scoped", "Requests for cluster-scoped objects {fail}."},
	{"contract.connect-and-subresources", "Requests for subresources, such as pods/exec or deployments/scale, {fail}."},
	{"contract.requests.each-version", "Requests in another version of the resource {fail}."},
	{"contract.converted-object", "Requests in another version of the resource {fail}."},
	{"contract.requests.other-users", "Requests of some users {fail}."},
	{"contract.registration.match-conditions-evaluate", "Users' requests fail, even if they do not concern the webhook."},
	{"contract.response.within-timeout", "Users wait until the timeout ends. Then their requests {fail}."},
	{"contract.endpoint.concurrent-requests",
		"If several users send requests at the same time, some requests {fail} or get the result of another one."},
	{"contract.time.memory",
		"The webhook needs more and more memory, until the cluster stops it. Then users' requests {fail}."},
	{"contract.availability.restart", "When the webhook restarts, requests {fail} or have a wrong result."},
	{"contract.availability.cert-rotation",
		"After the certificate is renewed, users' requests {fail} until someone restarts the webhook."},
	{"contract.endpoint.certificate-lasting", "When the certificate expires, users' requests {fail}."},
	{"contract.registration.certificate-lasting", "When the certificate expires, users' requests {fail}."},
	{"contract.registration.accepted", notInstalled},
	{"contract.registration.current-api", notInstalled},
	{"contract.registration.match-conditions-compile", notInstalled},
	{"contract.registration.side-effects-declared", notInstalled},
	{"contract.registration.review-versions-known", notInstalled},
	{"contract.registration.fully-qualified-name", notInstalled},
	{"contract.registration.names-unique", notInstalled},

	// Data is lost, changed by mistake or disclosed.
	{"contract.response.no-secrets-in-messages", "Passwords and keys from Secrets appear in logs and on terminals."},
	{"contract.mutating.preserves-others", "Objects lose what users or other webhooks added to them."},
	{"contract.unknown-request-fields-tolerated",
		"Objects lose fields that the webhook does not know, such as those of a newer version of Kubernetes."},
	{"contract.validating.read-only", "Objects change even if the API server rejects the request."},
	{"contract.dry-run.no-side-effects", "The cluster changes during a dry run, such as kubectl diff."},
	{"contract.dry-run.none-has-no-effects", remainingWrites},
	{"contract.side-effects.reconciled", remainingWrites},
	{"contract.mutating.idempotent", "Objects change again each time the webhook is called for them: " +
		"for example, they get a second sidecar container."},
	{"contract.mutating.idempotent-anyway", "Objects change again when a user restores them from a backup."},

	// Requests bypass the webhook.
	{"contract.samples.refused", "Users can create an object that the webhook must deny, or get another error message."},
	{"contract.registration.object-selector-opt-in-only",
		"Users can bypass the webhook: they only need to set or remove a label."},
	{"contract.registration.subresources", "Users can bypass the webhook: they can make the same change in another way."},
	{"contract.samples.matched", "The webhook has no effect on the objects that it is for."},
	{"contract.registration.match-policy-equivalent",
		"Users can bypass the webhook: they only need to use another version of the resource."},
	{"contract.registration.complete", "Objects of this kind are created without the webhook's checks and defaults."},
	{"contract.registration.versions-there", "The webhook has no effect on this resource."},
	{"contract.registration.connect-operation", "The webhook has no effect on this subresource."},
	{"contract.registration.match-conditions-hold", "The webhook may have no effect on any request."},
	{"contract.registration.not-own-configuration", "Users can change webhook configurations without the webhook."},
	{"contract.registration.if-needed-where-required",
		"Containers that are added later do not get the changes of this webhook."},
	{"contract.mutating.does-not-assume-final-state",
		"Objects that the webhook should deny can exist, because other webhooks can change an object after it was allowed."},

	{"contract.mutating.complete-after-reinvocation",
		"Some containers do not get the changes of this webhook, such as those that another webhook adds later."},

	// Requests have a wrong result in rare cases, or take longer.
	{"contract.access.allowed", "The webhook may decide wrongly, because it cannot read or write what it needs."},
	{"contract.mutating.container-resources",
		"Pods are rejected in namespaces with a ResourceQuota for CPU or memory, unless a LimitRange sets defaults."},
	{"contract.samples.valid", "The webhook may have bugs that this check could not find."},
	{"contract.requests.equal-answers", "The same request is sometimes allowed and sometimes denied."},
	{"contract.mutating.tolerates-reordering",
		"Objects change in another way, or are denied, if another webhook is called first."},
	{"contract.mutating.deterministic", "The same object gets different values each time."},
	{"contract.dry-run.same-decision", "A dry run, such as kubectl diff, shows another result than the real request."},
	{"contract.endpoint.large-objects", "Requests for very large objects {fail}."},
	{"contract.response.each-declared-version-supported",
		"Requests {fail} if the API server uses another version of AdmissionReview."},
	{"contract.availability.graceful-shutdown", "Each time the webhook restarts, some requests {fail}."},
	{"contract.time.half-timeout", "Users wait for the webhook. When the cluster is busy, some requests may time out."},
	{"contract.registration.timeout-small", "If the webhook hangs, users wait a long time for each request."},
	{"contract.endpoint.certificate-names",
		"In the cluster, requests {fail} if the webhook uses this certificate there."},
	{"contract.endpoint.certificate-strong", weakCertificate},
	{"contract.registration.certificate-strong", weakCertificate},
	{"contract.side-effects.no-files", "In a container with a read-only file system, the webhook may not work."},
	{"contract.registration.review-version-v1", "A later version of Kubernetes may be unable to call the webhook."},
	{"contract.registration.narrow-rules", "Requests that do not need the webhook wait for it too."},
	{"contract.registration.narrow-operations", "Requests that do not need the webhook wait for it too."},
	{"contract.registration.no-shadows", "The webhook's server does the same work twice."},

	// Users hardly notice it.
	{"contract.response.denial-has-explanation", "Users do not learn why their request is denied."},
	{"contract.response.denial-code-sensible", "Clients may send a denied request again and again."},
	{"contract.audit.key-format", "The audit log does not contain what the webhook reports."},
	{"contract.audit.value-size", "The audit log grows fast."},
	{"contract.warnings.length", "Users may see only a part of the warning, or nothing."},
	{"contract.warnings.no-prefix", `Users see "Warning: Warning:".`},
	{"contract.mutating.no-patch-when-denying", noDifference + "the API server ignores the patch."},
	{"contract.endpoint.content-type", noDifference + "API servers accept the answer."},
	{"contract.response.malformed-request-handled", onlyOtherClients},
	{"contract.robustness.no-request", onlyOtherClients},
	{"contract.robustness.wrong-method", onlyOtherClients},
	{"contract.robustness.probes", onlyOtherClients},
	{"contract.robustness.over-large", onlyOtherClients},
}

const (
	invalidAnswer    = "Requests {fail}, because the API server rejects the webhook's answer."
	notInstalled     = "The webhook cannot be installed: the API server rejects its configuration."
	remainingWrites  = "What the webhook wrote for a request remains after the request is rejected."
	weakCertificate  = "Newer API servers may reject the certificate. Then users' requests {fail}."
	onlyOtherClients = noDifference + "only other clients, such as scanners, send such requests."
	noDifference     = "Users see no difference: "
)

// IsHarmless reports whether users of the cluster do not notice the findings.
func (r Result) IsHarmless() bool { return strings.HasPrefix(r.Effect(), noDifference) }

// Harm returns the place of a rule in the order of harm. The rules that do the most harm have the
// lowest numbers.
func Harm(rule string) int {
	i := slices.IndexFunc(effects, func(e struct{ rule, text string }) bool { return e.rule == rule })
	if i < 0 {
		return len(effects)
	}
	return i
}

// Effect says what users of the cluster see because of the findings. It returns "" if there are
// none.
func (r Result) Effect() string {
	i := Harm(r.Rule.ID)
	if len(r.Findings) == 0 || i == len(effects) {
		return ""
	}
	result, first := "fail", r.Findings[0]
	isDenied := first.Call != nil && first.Call.Denied()
	if first.Webhook != nil && !first.Webhook.FailsClosed() && !isDenied {
		result = "bypass the webhook"
	}
	return strings.ReplaceAll(effects[i].text, "{fail}", result)
}
