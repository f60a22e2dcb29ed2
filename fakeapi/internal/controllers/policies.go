package controllers

import (
	"context"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apply "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	typed "k8s.io/client-go/kubernetes/typed/admissionregistration/v1"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/typecheck"
)

// checkTypes writes the result of type checking to the status of a policy. The controller of
// Kubernetes cannot do that here, because it needs the admission plugin of Kubernetes.
func (b *Builtin) checkTypes(ctx context.Context, t task) error {
	policy, err := get[admissionregistrationv1.ValidatingAdmissionPolicy](ctx, b.registry, "", t.name)
	if err != nil || policy.Generation <= policy.Status.ObservedGeneration {
		return unlessGone(err)
	}
	client, err := typed.NewForConfigAndClient(b.as(names.ValidatingAdmissionPolicyStatusController))
	if err != nil {
		return err
	}
	checking, size := apply.TypeChecking(), 0
	for _, w := range typecheck.CheckTypes(policy, b.registry.Kinds()) {
		checking.WithExpressionWarnings(apply.ExpressionWarning().WithFieldRef(w.FieldRef).WithWarning(w.Warning))
		size += len(w.Warning)
	}
	// The resourceVersion keeps the result from being written to a newer policy with the same name.
	configuration := apply.ValidatingAdmissionPolicy(policy.Name).WithResourceVersion(policy.ResourceVersion).
		WithStatus(apply.ValidatingAdmissionPolicyStatus().WithObservedGeneration(policy.Generation).
			WithTypeChecking(checking))
	_, err = client.ValidatingAdmissionPolicies().ApplyStatus(ctx, configuration,
		metav1.ApplyOptions{FieldManager: "validatingadmissionpolicy-status", Force: true})
	const largeSize = 1 << 20
	if size > largeSize && !apierrors.IsConflict(err) {
		return nil // the warnings may be too large to store, and each attempt can take seconds
	}
	return err
}
