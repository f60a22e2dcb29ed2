package project

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

type (
	operation   = admissionregistrationv1.OperationType
	webhookRule = admissionregistrationv1.RuleWithOperations
)

// Selection wraps a webhook with methods that evaluate its webhook rules and selectors.
type Selection struct{ *installation.Webhook }

// Matches reports whether the webhook rules match a resource or a subresource, with one of the
// operations.
func (s Selection) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	resource := r.GroupVersion().WithResource(path.Join(r.Resource, subresource))
	return s.MatchesResource(resource, operations...)
}

// Names reports whether the webhook rules match a resource or one of its subresources.
func (s Selection) Names(r *check.Resource) bool {
	isMatched := func(subresource string) bool { return s.Matches(r, subresource) }
	return isMatched("") || slices.ContainsFunc(r.Subresources, isMatched)
}

// listedIn returns the selection of only those resources that the given webhook rules list by name.
func (s Selection) listedIn(rules []webhookRule) Selection {
	h := new(*s.Webhook)
	h.Rules = slices.Clone(rules)
	isWildcard := func(resource string) bool { return strings.HasPrefix(resource, "*") }
	for i, rule := range h.Rules {
		h.Rules[i].Resources = slices.DeleteFunc(slices.Clone(rule.Resources), isWildcard)
	}
	return Selection{h}
}

// Namespace returns the name that namespaceSelector requires through the label
// kubernetes.io/metadata.name, or else check.Namespace.
func (s Selection) Namespace() string {
	return cmp.Or(requiredLabels(s.NamespaceSelector)[corev1.LabelMetadataName], check.Namespace)
}

// OwnNamespace returns the name of a namespace just for this webhook's namespaceSelector. It is
// needed if the selectors of several webhooks exclude each other, so that the shared
// check.Namespace cannot match them all.
func (s Selection) OwnNamespace() string {
	if name := s.Namespace(); name != check.Namespace {
		return name
	}
	hash := sha256.Sum256([]byte(metav1.FormatLabelSelector(s.NamespaceSelector)))
	return fmt.Sprintf("%s-%x", check.Namespace, hash[:3])
}

// Selects reports whether the selectors match an object in a Namespace, which is nil for a
// cluster-scoped object.
func (s Selection) Selects(object, namespace Object) bool {
	if object["apiVersion"] == "v1" && object["kind"] == "Namespace" {
		namespace = object
	}
	return installation.Selects(s.ObjectSelector, labelsOf(object)) && (namespace == nil || s.SelectsNamespace(namespace))
}

// SelectsNamespace reports whether namespaceSelector matches a Namespace.
func (s Selection) SelectsNamespace(namespace Object) bool {
	name := labels.Set{corev1.LabelMetadataName: edit.NameOf(namespace)}
	return installation.Selects(s.NamespaceSelector, labels.Merge(labelsOf(namespace), name))
}

func labelsOf(object Object) labels.Set {
	return (&unstructured.Unstructured{Object: object}).GetLabels()
}

// WithLabels returns an object of a resource with the labels that the selectors ask for.
func (s Selection) WithLabels(object Object, r *check.Resource) Object {
	if r.Resource == "namespaces" {
		object = withLabelsFor(s.NamespaceSelector, object)
	}
	return withLabelsFor(s.ObjectSelector, object)
}

func withLabelsFor(selector *metav1.LabelSelector, object Object) Object {
	for key, value := range requiredLabels(selector) {
		object = edit.With(object, value, "metadata", "labels", key)
	}
	return object
}

// requiredLabels returns labels with which an object matches a selector.
func requiredLabels(selector *metav1.LabelSelector) labels.Set {
	required := labels.Set{}
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil { // a check reports that
		return required
	}
	all, _ := parsed.Requirements()
	for _, requirement := range all {
		key := requirement.Key()
		fits := func(value string) bool {
			return !slices.ContainsFunc(all, func(other labels.Requirement) bool {
				return other.Key() == key && !other.Matches(labels.Set{key: value})
			})
		}
		values := append(requirement.ValuesUnsorted(), "true", generate.Word)
		if i := slices.IndexFunc(values, fits); i >= 0 && !requirement.Matches(required) {
			required[key] = values[i]
		}
	}
	return required
}

// selections returns a Selection for each admission webhook. It includes the webhook rules that the
// program stores only while certain objects exist. The result is not cached, because the program
// may change its webhooks.
func (p *Project) selections() (all []Selection) {
	for _, h := range p.Manifests.Webhooks {
		if len(h.SetupRules) > 0 {
			h = new(*h)
			h.Rules = h.AllRules()
		}
		all = append(all, Selection{h})
	}
	return all
}

// ServedSelections returns a Selection for each admission webhook that the program serves,
// including the webhook rules that it stores only while certain objects exist.
func (p *Project) ServedSelections() []Selection {
	return slices.DeleteFunc(p.selections(), func(s Selection) bool { return !p.Serves(s.Webhook) })
}

// Matches reports whether any webhook matches a resource or a subresource, with one of the
// operations.
func (p *Project) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	matches := func(s Selection) bool { return s.Matches(r, subresource, operations...) }
	return slices.ContainsFunc(p.selections(), matches)
}

// Mutates reports whether a mutating webhook names a resource or one of its subresources.
func (p *Project) Mutates(r *check.Resource) bool {
	return slices.ContainsFunc(p.selections(), func(s Selection) bool { return s.Mutating && s.Names(r) })
}

// Names reports whether any webhook matches a resource or one of its subresources.
func (p *Project) Names(r *check.Resource) bool {
	return slices.ContainsFunc(p.selections(), func(s Selection) bool { return s.Names(r) })
}

// Lists reports whether a webhook of the program lists a resource by name. A wildcard counts for the
// CRDs of the manifests, if the webhook rule names their group.
func (p *Project) Lists(r *check.Resource) bool {
	return slices.ContainsFunc(p.ServedSelections(), func(s Selection) bool {
		return s.listedIn(p.Manifests.SpellOut(s.Rules...)).Names(r)
	})
}

// ListsExactly is like Lists, but the webhook rule must match the version of the resource.
func (p *Project) ListsExactly(r *check.Resource) bool {
	return slices.ContainsFunc(p.ServedSelections(), func(s Selection) bool {
		exact := s.listedIn(p.Manifests.SpellOut(s.Rules...))
		exact.MatchPolicy = new(admissionregistrationv1.Exact)
		return exact.Names(r)
	})
}

// ListsVersion reports whether a webhook of the program lists both a resource and its version,
// without any wildcard for them.
func (p *Project) ListsVersion(r *check.Resource) bool {
	lacksVersion := func(rule webhookRule) bool { return !slices.Contains(rule.APIVersions, r.Version) }
	return slices.ContainsFunc(p.ServedSelections(), func(s Selection) bool {
		return s.listedIn(slices.DeleteFunc(slices.Clone(s.Rules), lacksVersion)).Names(r)
	})
}

// GetsOnlyPodsOf reports whether a resource is a workload, such as a Deployment, that no webhook of
// the program names, while one of them gets new pods.
func (p *Project) GetsOnlyPodsOf(r *check.Resource) bool {
	isNamed := slices.ContainsFunc(p.ServedSelections(), func(s Selection) bool { return s.Names(r) })
	return workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) && !isNamed && p.GetsNewPods()
}

// GetsNewPods reports whether a webhook of the program matches the creation of pods.
func (p *Project) GetsNewPods() bool {
	pods := corev1.SchemeGroupVersion.WithResource("pods")
	return slices.ContainsFunc(p.ServedSelections(), func(s Selection) bool { return s.MatchesResource(pods, "CREATE") })
}

// NewNamespace returns a namespace with the labels that the selectors ask for. If they exclude each
// other, it prefers the selector whose OwnNamespace has this name, and then the earlier ones.
func (p *Project) NewNamespace(name string) Object {
	namespace, all := edit.NewNamespace(name, Object{}), p.ServedSelections()
	owners := slices.DeleteFunc(slices.Clone(all), func(s Selection) bool { return s.OwnNamespace() != name })
	others := slices.DeleteFunc(all, func(s Selection) bool { return len(requiredLabels(s.NamespaceSelector)) == 0 })
	var matched []Selection
	for _, s := range slices.Concat(owners, others) {
		extended, wanted := withLabelsFor(s.NamespaceSelector, namespace), append(matched, s)
		if s.SelectsNamespace(namespace) {
			extended = namespace
		}
		if !slices.ContainsFunc(wanted, func(other Selection) bool { return !other.SelectsNamespace(extended) }) {
			namespace, matched = extended, wanted
		}
	}
	return namespace
}

// NotServed returns a gap if the program under test does not serve a webhook, for example because
// another container does. Otherwise it returns the zero Gap.
func (p *Project) NotServed(h *installation.Webhook) reports.Gap {
	if p.Config.Run == nil {
		return reports.Gap{}
	}
	if other := p.Manifests.OtherServer(h); other != "" {
		return reports.Gap{
			Reason: "another container serves the webhook: " + other,
			Fix:    "Check each server in its own run, this one with --workload " + other + ".",
			IsNote: p.Config.Run.Workload != "",
		}
	}
	if p.Config.Run.Image && !p.Manifests.LeadsToServer(h) {
		return reports.Gap{
			Reason: "the webhook's clientConfig does not point to the pod that --image runs, so Gatehouse does " +
				"not call the webhook",
			Fix: "Add the Service that selects its pods. If it runs elsewhere, check it with --url.",
		}
	}
	return reports.Gap{}
}

// Serves reports whether the program under test serves a webhook.
func (p *Project) Serves(h *installation.Webhook) bool { return p.NotServed(h).Reason == "" }

// Served returns the webhooks that the program serves.
func (p *Project) Served() []*installation.Webhook {
	return slices.DeleteFunc(p.Manifests.AllWebhooks(), func(h *installation.Webhook) bool { return !p.Serves(h) })
}

// OtherWebhookFor returns a webhook that matches or converts a resource but is not served by the
// program under test, or nil.
func (p *Project) OtherWebhookFor(r *check.Resource) *installation.Webhook {
	for _, h := range p.Manifests.AllWebhooks() {
		if (Selection{h}.Names(r) || r.IsConvertedBy(h)) && !p.Serves(h) {
			return h
		}
	}
	return nil
}

// NamespaceFor returns the namespace for a sample that specifies none. It is check.Namespace,
// unless the webhooks that match the object all select only other namespaces.
func (p *Project) NamespaceFor(r *check.Resource, object Object) string {
	usual, other := p.NewNamespace(check.Namespace), ""
	for _, s := range p.ServedSelections() {
		switch {
		case !s.Names(r) || !s.Selects(object, nil):
		case s.SelectsNamespace(usual):
			return check.Namespace
		default:
			other = cmp.Or(other, s.OwnNamespace())
		}
	}
	return cmp.Or(other, check.Namespace)
}
