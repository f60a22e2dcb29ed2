package registry

import (
	"errors"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/component-helpers/auth/rbac/reconciliation"
	"k8s.io/kubernetes/pkg/apis/flowcontrol"
	"k8s.io/kubernetes/pkg/apis/rbac"
)

// This file repairs the default objects that users have edited, as each start of a kube-apiserver does.

// reconcile repairs current, a stored default object such as a ClusterRole, from wanted, its
// original content. It changes nothing if the object's autoupdate annotation turns this off.
func reconcile(current, wanted runtime.Object) error {
	switch current := current.(type) {
	case *rbac.ClusterRole:
		return reconcileRole(current, wanted, func(r *rbacv1.ClusterRole) reconciliation.RuleOwner {
			return reconciliation.ClusterRoleRuleOwner{ClusterRole: r}
		})
	case *rbac.Role:
		return reconcileRole(current, wanted, func(r *rbacv1.Role) reconciliation.RuleOwner {
			return reconciliation.RoleRuleOwner{Role: r}
		})
	case *rbac.ClusterRoleBinding:
		return reconcileBinding(current, wanted, func(b *rbacv1.ClusterRoleBinding) reconciliation.RoleBinding {
			return reconciliation.ClusterRoleBindingAdapter{ClusterRoleBinding: b}
		})
	case *rbac.RoleBinding:
		return reconcileBinding(current, wanted, func(b *rbacv1.RoleBinding) reconciliation.RoleBinding {
			return reconciliation.RoleBindingAdapter{RoleBinding: b}
		})
	case *flowcontrol.FlowSchema:
		reconcileSpec(current, &current.Spec, wanted.(*flowcontrol.FlowSchema).Spec)
	case *flowcontrol.PriorityLevelConfiguration:
		reconcileSpec(current, &current.Spec, wanted.(*flowcontrol.PriorityLevelConfiguration).Spec)
	}
	return nil
}

// reconcileSpec restores the default spec of a FlowSchema or PriorityLevelConfiguration, but only
// if its annotation apf.kubernetes.io/autoupdate-spec is "true".
func reconcileSpec[S any](current runtime.Object, spec *S, wanted S) {
	metadata := objectMeta(current)
	isUpdated := metadata.Annotations[flowcontrolv1.AutoUpdateAnnotationKey] == "true"
	if isUpdated && !equality.Semantic.DeepEqual(*spec, wanted) {
		*spec = wanted
		metadata.Generation++
	}
}

// inVersion converts two objects to the type T.
func inVersion[T any](current, wanted runtime.Object) (first, second *T, err error) {
	scheme, first, second := builtinCodecs().scheme, new(T), new(T)
	return first, second, errors.Join(scheme.Convert(current, first, nil), scheme.Convert(wanted, second, nil))
}

func reconcileRole[T any](current, wanted runtime.Object, adapt func(*T) reconciliation.RuleOwner) error {
	stored, expected, err := inVersion[T](current, wanted)
	if err != nil {
		return err
	}
	options := reconciliation.ReconcileRoleOptions{Role: adapt(expected), Client: storedRole{role: adapt(stored)}}
	result, err := options.Run() // without Confirm, it only reads
	if err != nil || result.Protected || result.Operation == reconciliation.ReconcileNone {
		return err
	}
	return builtinCodecs().scheme.Convert(result.Role.GetObject(), current, nil)
}

func reconcileBinding[T any](current, wanted runtime.Object, adapt func(*T) reconciliation.RoleBinding) error {
	stored, expected, err := inVersion[T](current, wanted)
	if err != nil {
		return err
	}
	options := reconciliation.ReconcileRoleBindingOptions{
		RoleBinding: adapt(expected), Client: storedBinding{binding: adapt(stored)},
	}
	result, err := options.Run() // without Confirm, it only reads
	if err != nil || result.Protected || result.Operation == reconciliation.ReconcileNone {
		return err
	}
	version := accessor(current).GetResourceVersion() // a binding for another role is replaced by a new one
	defer accessor(current).SetResourceVersion(version)
	return builtinCodecs().scheme.Convert(result.RoleBinding.GetObject(), current, nil)
}

// storedRole and storedBinding are clients that can only get one object.
type (
	storedRole struct {
		reconciliation.RuleOwnerModifier
		role reconciliation.RuleOwner
	}
	storedBinding struct {
		reconciliation.RoleBindingModifier
		binding reconciliation.RoleBinding
	}
)

// Get implements reconciliation.RuleOwnerModifier.
func (s storedRole) Get(_, _ string) (reconciliation.RuleOwner, error) { return s.role, nil }

// Get implements reconciliation.RoleBindingModifier.
func (s storedBinding) Get(_, _ string) (reconciliation.RoleBinding, error) { return s.binding, nil }
