package lint

import (
	"slices"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/cel/environment"
)

// isExempt reports whether matchConditions exclude the request with which a controller creates a
// pod from a template in a namespace. A condition that cannot be evaluated, such as one that needs
// the authorizer, does not exclude the request.
func isExempt(
	conditions []admissionregistrationv1.MatchCondition, namespace string, template corev1.PodTemplateSpec,
) bool {
	if len(conditions) == 0 {
		return false
	}
	variables := creationOf(namespace, template)
	var declared []cel.EnvOption
	for name := range variables {
		declared = append(declared, cel.Variable(name, cel.DynType))
	}
	env, err := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv().
		Extend(declared...)
	return err == nil && slices.ContainsFunc(conditions, func(condition admissionregistrationv1.MatchCondition) bool {
		parsed, issues := env.Parse(condition.Expression) // without a type check, so that || can ignore an error
		if issues != nil {
			return false
		}
		program, err := env.Program(parsed, cel.CostLimit(celconfig.PerCallLimit))
		if err != nil {
			return false
		}
		value, _, _ := program.Eval(variables)
		return value == types.False
	})
}

// creationOf returns the CEL variables (object, oldObject, request) that matchConditions see when
// the ReplicaSet controller creates a pod from a template.
func creationOf(namespace string, template corev1.PodTemplateSpec) map[string]any {
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.APIVersion, pod.Kind, pod.Namespace, pod.GenerateName = "v1", "Pod", namespace, "pod-"
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(pod) // no error for an API type
	kind := map[string]any{"group": "", "version": "v1", "kind": "Pod"}
	resource := map[string]any{"group": "", "version": "v1", "resource": "pods"}
	return map[string]any{"object": object, "oldObject": nil, "request": map[string]any{
		"operation": "CREATE", "namespace": namespace, "dryRun": false,
		"kind": kind, "requestKind": kind, "resource": resource, "requestResource": resource,
		"userInfo": map[string]any{
			"username": serviceaccount.MakeUsername(systemNamespace, "replicaset-controller"),
			"groups":   append(serviceaccount.MakeGroupNames(systemNamespace), user.AllAuthenticated),
		},
	}}
}
