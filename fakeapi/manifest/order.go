package manifest

import (
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// The stages in which objects are created.
const (
	stageCRDs = iota
	stageParams
	stagePolicies
	stageBindings
	stageLimits
	stageReferenced
	stageOthers
	stageWebhooks
)

func stageOf(kind schema.GroupKind) int {
	const admission = "." + admissionregistrationv1.GroupName
	switch kind.String() {
	case "Namespace", "CustomResourceDefinition.apiextensions.k8s.io":
		return stageCRDs
	case "ValidatingAdmissionPolicy" + admission, "MutatingAdmissionPolicy" + admission:
		return stagePolicies
	case "ValidatingAdmissionPolicyBinding" + admission, "MutatingAdmissionPolicyBinding" + admission:
		return stageBindings
	case "LimitRange", "ResourceQuota":
		return stageLimits
	case "ServiceAccount", "PriorityClass.scheduling.k8s.io", "RuntimeClass.node.k8s.io", "StorageClass.storage.k8s.io",
		"IngressClass.networking.k8s.io", "Role.rbac.authorization.k8s.io", "ClusterRole.rbac.authorization.k8s.io":
		return stageReferenced
	case "ValidatingWebhookConfiguration" + admission, "MutatingWebhookConfiguration" + admission:
		return stageWebhooks
	}
	return stageOthers
}

// HoldsObjects reports whether the deletion of the object deletes others: it is a namespace or a CRD.
func (o Object) HoldsObjects() bool { return stageOf(o.ID().GroupKind) == stageCRDs }

// Sort puts objects into an order in which an API server can create them, so that the order of
// files does not matter: namespaces and CRDs, policies with their params, limit ranges and quotas,
// the service accounts, roles and classes that other objects refer to, and then the rest in its
// present order. Webhook configurations are last, because their webhooks may not run yet.
//
// existing lists the objects that are already on the server. Sort needs them to recognize the
// params of existing policies, which it also creates early.
func Sort(objects []Object, existing ...Object) {
	params := ParamsOf(slices.Concat(existing, objects))
	var stages [stageWebhooks + 1][]Object
	for _, o := range objects {
		stage := stageOf(o.GroupVersionKind().GroupKind())
		if params.Has(o) {
			stage = min(stage, stageParams)
		}
		stages[stage] = append(stages[stage], o)
	}
	copy(objects, slices.Concat(stages[:]...))
}

// Params identifies the objects that admission policies use as params. It maps each paramKind to
// the bindings that have a paramRef for that kind.
type Params map[schema.GroupKind][]Object

// ParamsOf returns the params of the policies and bindings among the objects.
func ParamsOf(objects []Object) Params {
	kinds := map[[2]string]schema.GroupKind{} // by the kind of the binding and the name of the policy
	for _, o := range objects {
		if paramKind, ok := field(o, "spec", "paramKind").(map[string]any); ok {
			kind := (&unstructured.Unstructured{Object: paramKind}).GroupVersionKind()
			kinds[[2]string{o.GetKind() + "Binding", o.GetName()}] = kind.GroupKind()
		}
	}
	params := Params{}
	for _, o := range objects {
		policy, _ := field(o, "spec", "policyName").(string)
		if kind, ok := kinds[[2]string{o.GetKind(), policy}]; ok && field(o, "spec", "paramRef") != nil {
			params[kind] = append(params[kind], o)
		}
	}
	return params
}

// Has reports whether a binding selects an object as a param.
func (p Params) Has(o Object) bool {
	return slices.ContainsFunc(p[o.GroupVersionKind().GroupKind()], func(binding Object) bool {
		var ref admissionregistrationv1.ParamRef
		fields, _ := field(binding, "spec", "paramRef").(map[string]any)
		if runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &ref) != nil ||
			(ref.Namespace != "" && o.GetNamespace() != "" && ref.Namespace != o.GetNamespace()) {
			return false
		}
		selector, err := metav1.LabelSelectorAsSelector(ref.Selector)
		return ref.Name == o.GetName() || (err == nil && selector.Matches(labels.Set(o.GetLabels())))
	})
}

func field(o Object, path ...string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	return value
}

// MissingNamespaces returns a Namespace for each namespace that the objects use but do not contain. It
// has the position of the first object that uses it.
func MissingNamespaces(objects []Object) []Object {
	known := sets.New("", metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic, "kube-node-lease")
	for _, o := range objects {
		if o.GetAPIVersion() == "v1" && o.GetKind() == "Namespace" {
			known.Insert(o.GetName())
		}
	}
	var missing []Object
	for _, o := range objects {
		if name := o.GetNamespace(); !known.Has(name) {
			known.Insert(name)
			o.Unstructured = &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": name},
			}}
			missing = append(missing, o)
		}
	}
	return missing
}
