// Package webhook calls the webhooks of MutatingWebhookConfigurations and
// ValidatingWebhookConfigurations.
//
// It implements these requirements of the Kubernetes API (admissionregistration.k8s.io/v1 and
// admission.k8s.io/v1):
//
//   - A webhook is called if its rules and selectors match (package match) and all its
//     matchConditions are true. If one condition is false, the webhook is not called, even if other
//     conditions fail. If a condition fails and none is false, failurePolicy applies.
//   - The webhook receives an AdmissionReview in the first of its admissionReviewVersions that the
//     server supports. The server sends it by HTTPS to clientConfig.url or clientConfig.service and
//     trusts the certificate authorities in caBundle. The webhook must respond within
//     timeoutSeconds, or earlier if the API request has less time left.
//   - The response has the uid of the review and the field allowed. It can have warnings for the
//     client, annotations for the audit event and, from mutating webhooks, a JSON patch. If the
//     webhook denies the request, the client receives its code, reason and message.
//   - If the server gets no valid response, failurePolicy applies: Fail rejects the request, Ignore
//     continues without the webhook. It does not apply to denials, nor to patches that cannot be
//     applied.
//   - A dry run calls only webhooks whose sideEffects are None or NoneOnDryRun. If any other
//     webhook matches, the request is rejected.
//   - Mutating webhooks are called one after the other, in the order of the names of their
//     configurations. Each webhook sees the changes of earlier ones. The second round of the
//     mutating phase calls a webhook again if its reinvocationPolicy is IfNeeded and the object
//     changed after its last call.
//   - Validating webhooks are called in parallel. All of them are called, even if one denies the
//     request.
//
// Start reading at Mutating.Admit or Validating.Validate. A request passes through the files in
// this order: compile.go (the compiled configuration), match.go (whether to call the webhook),
// review.go (the review), call.go, client.go and service.go (the call), response.go (validation of the
// response), outcome.go (denials and failurePolicy) and patch.go (the changed object).
package webhook

import (
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// Names of the admission plugins.
const (
	MutatingPlugin   = "MutatingAdmissionWebhook"
	ValidatingPlugin = "ValidatingAdmissionWebhook"
)

// Options configure the plugins Mutating and Validating. Authorizer and SkipUnreachable are
// optional.
type Options struct {
	// Namespaces finds the namespaces whose labels namespaceSelector matches.
	Namespaces lookup.Namespaces
	// Clients calls the webhooks. The caller closes it.
	Clients *Clients
	// Metrics counts the calls.
	Metrics *metrics.Metrics
	// Authorizer implements the variable authorizer of matchConditions.
	Authorizer authorizer.UnconditionalAuthorizer
	// SkipUnreachable, if not nil, makes the plugins skip webhooks whose service has no address. It
	// is called for each such webhook whose rules and selectors match a request.
	SkipUnreachable func(configuration, webhook string, reason error)
	// NoSideEffects makes each review a dry run for the webhooks that declare side effects.
	NoSideEffects bool
}
