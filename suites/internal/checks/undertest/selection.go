package undertest

import (
	"cmp"
	"maps"
	"path"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

type operation = admissionregistrationv1.OperationType

// Selection says which requests a webhook, a policy with its binding, or a CRD is for.
type Selection struct {
	Rules []admissionregistrationv1.RuleWithOperations
	// IsExact means that the rules match only the versions that they name.
	IsExact                           bool
	NamespaceSelector, ObjectSelector *metav1.LabelSelector
}

func selectionOf(h *manifests.Webhook) Selection {
	return Selection{h.Rules, !h.MatchesEquivalent(), h.NamespaceSelector, h.ObjectSelector}
}

// Matches reports whether the rules name a resource or a subresource, with one of the operations.
func (s Selection) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	resource := r.GroupVersion().WithResource(path.Join(r.Resource, subresource))
	return manifests.MatchesRules(s.Rules, s.IsExact, resource, operations...)
}

// Names reports whether the rules name a resource or one of its subresources.
func (s Selection) Names(r *check.Resource) bool {
	isMatched := func(subresource string) bool { return s.Matches(r, subresource) }
	return isMatched("") || slices.ContainsFunc(r.Subresources, isMatched)
}

// namespace returns the name that the selector asks for, or else check.Namespace.
func (s Selection) namespace() string {
	name, _ := RequiredLabels(s.NamespaceSelector)[corev1.LabelMetadataName].(string)
	return cmp.Or(name, check.Namespace)
}

// labels returns the labels with which an object of a resource matches the selectors.
func (s Selection) labels(r *check.Resource) Object {
	labels := RequiredLabels(s.ObjectSelector)
	if r.Resource == "namespaces" {
		maps.Copy(labels, RequiredLabels(s.NamespaceSelector))
	}
	return labels
}

// RequiredLabels returns labels with which an object matches a selector.
func RequiredLabels(selector *metav1.LabelSelector) Object {
	labels := Object{}
	if selector == nil {
		return labels
	}
	for key, value := range selector.MatchLabels {
		labels[key] = value
	}
	for _, requirement := range selector.MatchExpressions {
		if requirement.Operator == metav1.LabelSelectorOpIn || requirement.Operator == metav1.LabelSelectorOpExists {
			labels[requirement.Key] = append(slices.Clone(requirement.Values), "true")[0]
		}
	}
	return labels
}

// Selections returns what each webhook, policy or CRD selects.
func (c *cluster) Selections() []Selection { return c.selections() }

// Matches reports whether any rule names a resource or a subresource, with one of the operations.
func (c *cluster) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	return slices.ContainsFunc(c.selections(), func(s Selection) bool { return s.Matches(r, subresource, operations...) })
}

// Names reports whether any rule names a resource or one of its subresources.
func (c *cluster) Names(r *check.Resource) bool {
	return slices.ContainsFunc(c.selections(), func(s Selection) bool { return s.Names(r) })
}

// NewNamespace returns a namespace that matches the selectors.
func (c *cluster) NewNamespace(name string) Object {
	labels := Object{}
	for _, s := range c.selections() {
		maps.Copy(labels, RequiredLabels(s.NamespaceSelector))
	}
	return newNamespace(name, labels)
}

// NewSample returns a plain object of a resource, with the labels that the selectors ask for.
func (c *cluster) NewSample(r *check.Resource, name string) Object {
	var object Object
	builtin := generate.Builtin()
	isOfResource := func(o *unstructured.Unstructured) bool { return c.ResourceOf(o.Object) == r }
	if i := slices.IndexFunc(builtin, isOfResource); i >= 0 {
		object = builtin[i].Object
	} else {
		object = generate.MinimalObject(r.GroupVersion().String(), r.Kind, c.SchemaOf(r.Empty()))
	}
	for _, s := range c.selections() {
		for key, value := range s.labels(r) {
			if s.Names(r) {
				object = edit.With(object, value, "metadata", "labels", key)
			}
		}
	}
	return edit.With(object, name, "metadata", "name")
}
