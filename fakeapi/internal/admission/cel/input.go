package cel

import (
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// Input provides the values of the variables that expressions can read.
type Input struct {
	// Attributes are the attributes of the API request, with the objects in the version that
	// expressions receive.
	Attributes *admission.VersionedAttributes
	// Resource is the value of request.resource: the resource in the version of the objects. Match
	// conditions get the resource of the API request instead.
	Resource schema.GroupVersionResource
	// Authorizer implements the variable authorizer. If it is nil, expressions that use the
	// variable fail.
	Authorizer authorizer.UnconditionalAuthorizer
	// Namespace is the value of namespaceObject. It is nil for cluster-scoped objects. Match
	// conditions always get null.
	Namespace *corev1.Namespace
	// Params is the value of params. Nil becomes null.
	Params runtime.Object
	// Observe, if not nil, is called after each evaluation, including those of variables.
	Observe Observe
	// Unmatched, if not nil, is called if match conditions do not match.
	Unmatched metrics.Unmatched

	shared *requestValues
}

// Share makes later evaluations with this input, or with a copy of it, reuse the CEL values of
// variables such as object and request. After the call, the caller may only change Params, Observe
// and Unmatched, and set Authorizer to nil.
func (in *Input) Share() { in.shared = &requestValues{} }

// NewRequest returns the AdmissionRequest for a webhook or a policy that matches kind and resource,
// without uid and objects. It is the value of the variable request.
func NewRequest(
	attrs admission.Attributes, kind schema.GroupVersionKind, resource schema.GroupVersionResource,
) *admissionv1.AdmissionRequest {
	dryRun := attrs.IsDryRun()
	requestKind := metav1.GroupVersionKind(attrs.GetKind())
	requestResource := metav1.GroupVersionResource(attrs.GetResource())
	return &admissionv1.AdmissionRequest{
		Kind:               metav1.GroupVersionKind(kind),
		Resource:           metav1.GroupVersionResource(resource),
		SubResource:        attrs.GetSubresource(),
		RequestKind:        &requestKind,
		RequestResource:    &requestResource,
		RequestSubResource: attrs.GetSubresource(),
		Name:               attrs.GetName(),
		Namespace:          attrs.GetNamespace(),
		Operation:          admissionv1.Operation(attrs.GetOperation()),
		UserInfo:           userInfo(attrs.GetUserInfo()),
		DryRun:             &dryRun,
		Options:            runtime.RawExtension{Object: attrs.GetOperationOptions()},
	}
}

func userInfo(u user.Info) authenticationv1.UserInfo {
	if u == nil {
		return authenticationv1.UserInfo{}
	}
	info := authenticationv1.UserInfo{
		Username: u.GetName(),
		UID:      u.GetUID(),
		Groups:   u.GetGroups(),
		Extra:    make(map[string]authenticationv1.ExtraValue, len(u.GetExtra())),
	}
	for key, values := range u.GetExtra() {
		info.Extra[key] = values
	}
	return info
}

// namespaceObject returns the namespace without the fields that expressions cannot read.
func (in *Input) namespaceObject() *corev1.Namespace {
	if in.Namespace == nil {
		return nil
	}
	visible := *in.Namespace
	visible.TypeMeta = metav1.TypeMeta{}
	visible.OwnerReferences = nil
	visible.ManagedFields = nil
	return &visible
}
