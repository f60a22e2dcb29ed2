package match

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/features"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
)

// ExcludedFromWebhooks reports whether the API server never calls webhooks of stored configurations
// for the request, and why. This is the case for webhook configurations, policies and bindings,
// which it recognizes by their kind, in any version. It is also the case for authentication and
// authorization reviews (feature gate ExcludeAdmissionWebhookVirtualResources, on by default since
// Kubernetes 1.37).
func ExcludedFromWebhooks(a admission.Attributes) (reason string, excluded bool) {
	kind := a.GetKind()
	if kind.Group == admissionGroup {
		switch kind.Kind {
		case "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration",
			"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
			"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding":
			return "webhooks are never called for a " + kind.Kind + ", so that a broken one can be repaired", true
		}
	}
	if IsReview(a.GetResource().GroupResource()) &&
		utilfeature.DefaultFeatureGate.Enabled(features.ExcludeAdmissionWebhookVirtualResources) {
		return "webhooks are never called for " + a.GetResource().Resource +
			", because the server's own access checks depend on them", true
	}
	return "", false
}

// ExcludedFromPolicies reports whether stored policies never apply to the request, and why. It excludes
// policies, bindings, and authentication and authorization reviews. Unlike webhooks, policies do
// apply to webhook configurations.
func ExcludedFromPolicies(a admission.Attributes) (reason string, excluded bool) {
	resource := a.GetResource()
	if resource.Group == admissionGroup {
		switch resource.Resource {
		case "mutatingadmissionpolicies", "mutatingadmissionpolicybindings",
			"validatingadmissionpolicies", "validatingadmissionpolicybindings":
			return "policies never apply to " + resource.Resource + ", so that a broken one can be repaired", true
		}
	}
	if IsReview(resource.GroupResource()) {
		return "policies never apply to " + resource.Resource +
			", because the server's own access checks depend on them", true
	}
	return "", false
}

// StaticSuffix is the suffix of the names of static webhook configurations and policies, which the
// server reads from a staticManifestsDir. Objects that are created through the API can have it only
// if the feature ManifestBasedAdmissionControlConfig is off.
const StaticSuffix = ".static.k8s.io"

// Remaining returns the webhooks or policies that still apply to a request that
// ExcludedFromWebhooks or ExcludedFromPolicies excludes. These are the static ones (see
// StaticSuffix), which can be repaired without the API. For authentication and authorization
// reviews, the result is empty.
func Remaining[T any](a admission.Attributes, all *Index[T], name func(T) string) *Index[T] {
	if IsReview(a.GetResource().GroupResource()) ||
		!utilfeature.DefaultFeatureGate.Enabled(features.ManifestBasedAdmissionControlConfig) {
		return NewIndex(nil, all.canApply)
	}
	isStored := func(configuration T) bool { return !strings.HasSuffix(name(configuration), StaticSuffix) }
	return NewIndex(slices.DeleteFunc(slices.Clone(all.items), isStored), all.canApply)
}

const admissionGroup = "admissionregistration.k8s.io"

// IsReview reports whether the resource is an authentication or authorization review. The server
// answers these requests and does not store them.
func IsReview(resource schema.GroupResource) bool {
	switch resource.Group {
	case "authentication.k8s.io":
		return resource.Resource == "tokenreviews" || resource.Resource == "selfsubjectreviews"
	case "authorization.k8s.io":
		switch resource.Resource {
		case "subjectaccessreviews", "localsubjectaccessreviews",
			"selfsubjectaccessreviews", "selfsubjectrulesreviews":
			return true
		}
	}
	return false
}
