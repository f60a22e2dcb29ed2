package tables

import (
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// neededManifests filters a set of manifests, such as a rendered chart, down to what the tables
// need: the CRDs with Options.CRDs, and otherwise the policies and the objects that they depend on.
func (l *loader) neededManifests(all []*manifest.Object) []*manifest.Object {
	if !l.options.CRDs {
		return neededByPolicies(all)
	}
	return slices.DeleteFunc(slices.Clone(all), func(m *manifest.Object) bool { return !m.IsCRD() })
}

// neededByPolicies returns the policies among the manifests and what they need: bindings, params,
// namespaces, roles, and the CRDs of the custom resources that they match or use as params.
// It returns all manifests if there are no policies.
func neededByPolicies(all []*manifest.Object) []*manifest.Object {
	if !slices.ContainsFunc(all, (*manifest.Object).IsPolicy) {
		return all
	}
	groups, params := map[string]bool{}, map[schema.GroupKind]bool{}
	for _, m := range all {
		if !m.IsPolicy() {
			continue
		}
		rules, _, _ := unstructured.NestedSlice(m.Object, "spec", "matchConstraints", "resourceRules")
		for _, rule := range rules {
			fields, _ := rule.(map[string]any)
			names, _, _ := unstructured.NestedStringSlice(fields, "apiGroups")
			for _, name := range names {
				groups[name] = true
			}
		}
		param := paramKind(m)
		groups[param.Group], params[param.GroupKind()] = true, true
	}
	return slices.DeleteFunc(slices.Clone(all), func(m *manifest.Object) bool {
		kind := m.ID().GroupKind
		switch kind.Group {
		case admissionregistrationv1.GroupName:
			return !strings.Contains(kind.Kind, "AdmissionPolicy")
		case "apiextensions.k8s.io":
			group, _, _ := unstructured.NestedString(m.Object, "spec", "group")
			return !groups[group] && !groups["*"]
		case "rbac.authorization.k8s.io":
			return false
		}
		return kind.Kind != "Namespace" && !params[kind]
	})
}

// paramKind returns the kind of a policy's params. It is empty if the policy has no params.
func paramKind(policy *manifest.Object) schema.GroupVersionKind {
	kind, _, _ := unstructured.NestedStringMap(policy.Object, "spec", "paramKind")
	return schema.FromAPIVersionAndKind(kind["apiVersion"], kind["kind"])
}

// missingCRDs returns CRDs for the params of policies whose kinds the manifests do
// not define. Gatekeeper, for example, generates these CRDs. The params can have any fields.
func missingCRDs(manifests []*manifest.Object) []*manifest.Object {
	defined := map[schema.GroupKind]bool{}
	for _, m := range manifests {
		if m.IsCRD() {
			group, _, _ := unstructured.NestedString(m.Object, "spec", "group")
			kind, _, _ := unstructured.NestedString(m.Object, "spec", "names", "kind")
			defined[schema.GroupKind{Group: group, Kind: kind}] = true
		}
	}
	var missing []*manifest.Object
	for _, policy := range manifests {
		param := paramKind(policy)
		isCustom := manifest.CanHaveCRDs(param.Group) && !apihelpers.IsProtectedCommunityGroup(param.Group)
		if !policy.IsPolicy() || !isCustom || defined[param.GroupKind()] {
			continue
		}
		defined[param.GroupKind()] = true
		scope := "Cluster"
		for _, m := range manifests {
			if m.ID().GroupKind == param.GroupKind() && m.GetNamespace() != "" {
				scope = "Namespaced"
			}
		}
		plural := strings.ToLower(param.Kind)
		fields := format.Object{
			"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
			"metadata": map[string]any{"name": plural + "." + param.Group},
			"spec": map[string]any{
				"group": param.Group, "scope": scope,
				"names": map[string]any{"kind": param.Kind, "plural": plural},
				"versions": []any{map[string]any{"name": param.Version, "served": true, "storage": true,
					"schema": map[string]any{"openAPIV3Schema": map[string]any{"type": "object",
						"x-kubernetes-preserve-unknown-fields": true}}}},
			},
		}
		missing = append(missing, policy.WithFields(fields))
	}
	return missing
}

// missingBindings generates bindings for the policies that have none, if --bind or the table's
// field bind asks for that. If neither is set, such a policy is an error, because it has no effect.
func (l *loader) missingBindings(bind *tree.Node, manifests []*manifest.Object,
	cases []*format.LoadedCase) []*manifest.Object {
	bound := map[string]bool{}
	addBinding := func(object format.Object) {
		kind, isBinding := strings.CutSuffix(object.Unstructured().GetKind(), "Binding")
		if isBinding {
			name, _, _ := unstructured.NestedString(object, "spec", "policyName")
			bound[kind+" "+name] = true
		}
	}
	for _, m := range manifests {
		addBinding(m.Object)
	}
	for _, c := range cases {
		for _, object := range c.Created {
			addBinding(object)
		}
	}
	var bindings []*manifest.Object
	for _, m := range manifests {
		kind, name := m.GetKind(), m.GetName()
		switch {
		case !m.IsPolicy() || bound[kind+" "+name]:
		case bind == nil && !l.options.Bind:
			l.errs = append(l.errs, fmt.Errorf("%s: the policy %s has no binding, so it has no effect: add a %sBinding, "+
				"or let Gatehouse bind it with --bind or, in the table, bind: true", m.Position, name, kind))
		case bind == nil || bind.Value == true:
			bindings = append(bindings, newBindings(m, manifests)...)
		}
	}
	return bindings
}

// newBindings returns a binding that applies a policy to all requests. If the policy has params, it
// returns a binding for each of them.
func newBindings(policy *manifest.Object, manifests []*manifest.Object) []*manifest.Object {
	object := policy.Unstructured
	binding := func(name string, param map[string]any) *manifest.Object {
		spec := map[string]any{"policyName": object.GetName()}
		if object.GetKind() == "ValidatingAdmissionPolicy" {
			spec["validationActions"] = []any{"Deny"}
		}
		if param != nil {
			param["parameterNotFoundAction"] = "Deny"
			spec["paramRef"] = param
		}
		fields := format.Object{"apiVersion": object.GetAPIVersion(), "kind": object.GetKind() + "Binding",
			"metadata": map[string]any{"name": name}, "spec": spec}
		return policy.WithFields(fields)
	}
	kind := paramKind(policy)
	if kind.Empty() {
		return []*manifest.Object{binding(object.GetName(), nil)}
	}
	var bindings []*manifest.Object
	for _, m := range manifests {
		param := m.Unstructured
		if param.GroupVersionKind() != kind {
			continue
		}
		ref := map[string]any{"name": param.GetName()}
		if param.GetNamespace() != "" {
			ref["namespace"] = param.GetNamespace()
		}
		bindings = append(bindings, binding(fmt.Sprintf("%s-%d", object.GetName(), len(bindings)+1), ref))
	}
	if bindings == nil {
		bindings = append(bindings, binding(object.GetName(), map[string]any{"selector": map[string]any{}}))
	}
	return bindings
}
