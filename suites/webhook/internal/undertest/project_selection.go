package undertest

import (
	"cmp"
	"maps"
	"path"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

type operation = admissionregistrationv1.OperationType

// selection says which requests a webhook is for.
type selection struct{ *manifests.Webhook }

// Matches reports whether the rules name a resource or a subresource, with one of the operations.
func (s selection) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	resource := r.GroupVersion().WithResource(path.Join(r.Resource, subresource))
	return s.MatchesResource(resource, operations...)
}

// Names reports whether the rules name a resource or one of its subresources.
func (s selection) Names(r *check.Resource) bool {
	isMatched := func(subresource string) bool { return s.Matches(r, subresource) }
	return isMatched("") || slices.ContainsFunc(r.Subresources, isMatched)
}

// namespace returns the name that the selector asks for, or else check.Namespace.
func (s selection) namespace() string {
	name, _ := requiredLabels(s.NamespaceSelector)[corev1.LabelMetadataName].(string)
	return cmp.Or(name, check.Namespace)
}

// labels returns the labels with which an object of a resource matches the selectors.
func (s selection) labels(r *check.Resource) Object {
	labels := requiredLabels(s.ObjectSelector)
	if r.Resource == "namespaces" {
		maps.Copy(labels, requiredLabels(s.NamespaceSelector))
	}
	return labels
}

// requiredLabels returns labels with which an object matches a selector.
func requiredLabels(selector *metav1.LabelSelector) Object {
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

// selections returns what each webhook selects now. The process may change that.
func (o *Options) selections() (all []selection) {
	for _, h := range o.Manifests.Webhooks {
		all = append(all, selection{h})
	}
	return all
}

// Matches reports whether any rule names a resource or a subresource, with one of the operations.
func (o *Options) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	return slices.ContainsFunc(o.selections(), func(s selection) bool { return s.Matches(r, subresource, operations...) })
}

// Names reports whether any rule names a resource or one of its subresources.
func (o *Options) Names(r *check.Resource) bool {
	return slices.ContainsFunc(o.selections(), func(s selection) bool { return s.Names(r) })
}

// NewNamespace returns a namespace that matches the selectors.
func (o *Options) NewNamespace(name string) Object {
	labels := Object{}
	for _, s := range o.selections() {
		maps.Copy(labels, requiredLabels(s.NamespaceSelector))
	}
	return edit.NewNamespace(name, labels)
}

// notServed returns the gap for a webhook that does not lead to the program. It has no reason for the others.
func (o *Options) notServed(h *manifests.Webhook) reports.Gap {
	if o.Config.Run == nil {
		return reports.Gap{}
	}
	if other := o.Manifests.OtherServer(h); other != "" {
		return reports.Gap{
			Reason: "another container serves the webhook: " + other,
			Remedy: "Check it in another run, with --workload " + other + ".",
		}
	}
	if o.Config.Run.Image && !o.Manifests.LeadsToServer(h) {
		return reports.Gap{
			Reason: "the address of the webhook does not lead to the image, so Gatehouse does not connect to it",
			Remedy: "Add the Service that selects its pods. If it runs elsewhere, check it with url in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// serves reports whether a webhook leads to the program.
func (o *Options) serves(h *manifests.Webhook) bool { return o.notServed(h).Reason == "" }

// Served returns the webhooks that the program serves.
func (o *Options) Served() []*manifests.Webhook {
	return slices.DeleteFunc(o.Manifests.AllWebhooks(), func(h *manifests.Webhook) bool { return !o.serves(h) })
}

// otherWebhookFor returns a webhook for a resource that the program does not serve, or nil.
func (o *Options) otherWebhookFor(r *check.Resource) *manifests.Webhook {
	for _, h := range o.Manifests.AllWebhooks() {
		if (selection{h}.Names(r) || r.IsConvertedBy(h)) && !o.serves(h) {
			return h
		}
	}
	return nil
}

// namespaceFor returns the namespace for a sample of a resource that names none. It is check.Namespace, unless the
// webhooks for the resource select others by their names.
func (o *Options) namespaceFor(r *check.Resource) string {
	name := check.Namespace
	for _, s := range o.selections() {
		if s.Names(r) && s.namespace() == check.Namespace {
			return check.Namespace
		} else if s.Names(r) && name == check.Namespace {
			name = s.namespace()
		}
	}
	return name
}
