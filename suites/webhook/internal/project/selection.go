package project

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

// Selection says which requests a webhook is for.
type Selection struct{ *manifests.Webhook }

// Matches reports whether the rules name a resource or a subresource, with one of the operations.
func (s Selection) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	resource := r.GroupVersion().WithResource(path.Join(r.Resource, subresource))
	return s.MatchesResource(resource, operations...)
}

// Names reports whether the rules name a resource or one of its subresources.
func (s Selection) Names(r *check.Resource) bool {
	isMatched := func(subresource string) bool { return s.Matches(r, subresource) }
	return isMatched("") || slices.ContainsFunc(r.Subresources, isMatched)
}

// Namespace returns the name that the selector asks for, or else check.Namespace.
func (s Selection) Namespace() string {
	name, _ := requiredLabels(s.NamespaceSelector)[corev1.LabelMetadataName].(string)
	return cmp.Or(name, check.Namespace)
}

// Labels returns the labels with which an object of a resource matches the selectors.
func (s Selection) Labels(r *check.Resource) Object {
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
func (p *Project) selections() (all []Selection) {
	for _, h := range p.Manifests.Webhooks {
		all = append(all, Selection{h})
	}
	return all
}

// Matches reports whether any rule names a resource or a subresource, with one of the operations.
func (p *Project) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	matches := func(s Selection) bool { return s.Matches(r, subresource, operations...) }
	return slices.ContainsFunc(p.selections(), matches)
}

// Mutates reports whether a mutating webhook names a resource or one of its subresources.
func (p *Project) Mutates(r *check.Resource) bool {
	return slices.ContainsFunc(p.selections(), func(s Selection) bool { return s.Mutating && s.Names(r) })
}

// Names reports whether any rule names a resource or one of its subresources.
func (p *Project) Names(r *check.Resource) bool {
	return slices.ContainsFunc(p.selections(), func(s Selection) bool { return s.Names(r) })
}

// NewNamespace returns a namespace that matches the selectors.
func (p *Project) NewNamespace(name string) Object {
	labels := Object{}
	for _, s := range p.selections() {
		maps.Copy(labels, requiredLabels(s.NamespaceSelector))
	}
	return edit.NewNamespace(name, labels)
}

// NotServed returns the gap for a webhook that does not lead to the program. It has no reason for
// the others.
func (p *Project) NotServed(h *manifests.Webhook) reports.Gap {
	if p.Config.Run == nil {
		return reports.Gap{}
	}
	if other := p.Manifests.OtherServer(h); other != "" {
		return reports.Gap{
			Reason: "another container serves the webhook: " + other,
			Remedy: "Check it in another run, with --workload " + other + ".",
		}
	}
	if p.Config.Run.Image && !p.Manifests.LeadsToServer(h) {
		return reports.Gap{
			Reason: "the address of the webhook does not lead to the image, so Gatehouse does not connect to it",
			Remedy: "Add the Service that selects its pods. If it runs elsewhere, check it with url in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// Serves reports whether a webhook leads to the program.
func (p *Project) Serves(h *manifests.Webhook) bool { return p.NotServed(h).Reason == "" }

// Served returns the webhooks that the program serves.
func (p *Project) Served() []*manifests.Webhook {
	return slices.DeleteFunc(p.Manifests.AllWebhooks(), func(h *manifests.Webhook) bool { return !p.Serves(h) })
}

// OtherWebhookFor returns a webhook for a resource that the program does not serve, or nil.
func (p *Project) OtherWebhookFor(r *check.Resource) *manifests.Webhook {
	for _, h := range p.Manifests.AllWebhooks() {
		if (Selection{h}.Names(r) || r.IsConvertedBy(h)) && !p.Serves(h) {
			return h
		}
	}
	return nil
}

// NamespaceFor returns the namespace for a sample of a resource that names none. It is
// check.Namespace, unless the webhooks for the resource select others by their names.
func (p *Project) NamespaceFor(r *check.Resource) string {
	name := check.Namespace
	for _, s := range p.selections() {
		if s.Names(r) && s.Namespace() == check.Namespace {
			return check.Namespace
		} else if s.Names(r) && name == check.Namespace {
			name = s.Namespace()
		}
	}
	return name
}
