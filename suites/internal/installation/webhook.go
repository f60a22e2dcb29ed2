package installation

import (
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Webhook is one webhook of a webhook configuration, or a conversion webhook.
type Webhook struct {
	// MutatingWebhook holds the fields of the webhook as they are written. A validating webhook has
	// no reinvocationPolicy.
	admissionregistrationv1.MutatingWebhook
	// Configuration is the name of the webhook configuration.
	Configuration string
	// Index is the index of the webhook in the configuration.
	Index int
	// Mutating is true for a mutating webhook and false for a validating one.
	Mutating bool
	// Version is the version of admissionregistration.k8s.io in which the configuration is written.
	Version string
	// Annotations are those of the configuration.
	Annotations map[string]string
	// Object is the manifest of the configuration or the CRD.
	Object manifest.Object
	// Position is the position of the webhook in that manifest.
	Position manifest.Position
	// IsConversion is true for a conversion webhook, which has only a name and a clientConfig.
	IsConversion bool
	// Origin says whether the manifests or the running program defined the webhook, and whether it
	// still exists.
	Origin Origin
	// Rewritten lists the fields, except caBundle, that the running program changed in the stored
	// webhook configuration, such as namespaceSelector.
	Rewritten []string
	// SetupRules are the webhook rules that the running program added while the setup objects of a
	// case or a sample existed, as a policy engine does for each policy. In contrast, the field
	// Rules holds only the webhook rules that are stored now.
	SetupRules []admissionregistrationv1.RuleWithOperations

	// namesakes are the other webhooks with the same name, which is unique only in a configuration.
	namesakes []*Webhook
}

// Origin says who defined a webhook, and whether it still exists. Some programs create, change or
// delete their own webhook configurations while they run.
type Origin int

const (
	// FromManifests means that the manifests define the webhook.
	FromManifests Origin = iota
	// FromProgram means that the running program registered the webhook, or filled in webhook rules
	// that the manifests left empty.
	FromProgram
	// Deleted means that the running program removed the webhook from the API server.
	Deleted
	// AwaitsSetup means that the running program registers the webhook only while certain setup
	// objects of a case or a sample exist, such as a policy, and that they do not exist now.
	AwaitsSetup
)

// IsStored reports whether the webhook is currently registered on the API server.
func (h *Webhook) IsStored() bool { return h.Origin != Deleted && h.Origin != AwaitsSetup }

// AllRules returns Rules and SetupRules, which may overlap.
func (h *Webhook) AllRules() []admissionregistrationv1.RuleWithOperations {
	return slices.Concat(h.Rules, h.SetupRules)
}

// String identifies the webhook. It is its name, or its Title if another webhook has that name.
func (h *Webhook) String() string {
	if len(h.namesakes) > 0 {
		return h.Title()
	}
	return h.Name
}

// Title returns the QualifiedName and the type of the webhook, such as "a.example.com (mutating)".
func (h *Webhook) Title() string {
	switch {
	case h.IsConversion:
		return h.QualifiedName() + " (conversion)"
	case h.Mutating:
		return h.QualifiedName() + " (mutating)"
	}
	return h.QualifiedName() + " (validating)"
}

// QualifiedName returns the name of the webhook, or CONFIGURATION/NAME if another one has the same
// name and type. For a conversion webhook, it is the name of the CRD.
func (h *Webhook) QualifiedName() string {
	switch {
	case h.IsConversion:
		return h.Configuration
	case slices.ContainsFunc(h.namesakes, func(other *Webhook) bool { return other.Mutating == h.Mutating }):
		return h.Configuration + "/" + h.Name
	}
	return h.Name
}

// DistinguishFrom records which of the other webhooks have the same name as h, so that String and
// Title can add the type or the configuration to keep them apart.
func (h *Webhook) DistinguishFrom(others ...*Webhook) {
	for _, other := range others {
		if other != h && other.Name == h.Name {
			h.namesakes = append(h.namesakes, other)
		}
	}
}

// Field returns the path of the webhook in its configuration or its CRD, such as webhooks[0].
func (h *Webhook) Field() string {
	if h.IsConversion {
		return "spec.conversion.webhook"
	}
	return fmt.Sprintf("webhooks[%d]", h.Index)
}

// IsIn reports whether o is the manifest that defines the webhook.
func (h *Webhook) IsIn(o manifest.Object) bool {
	return o.Position == h.Object.Position && o.ID() == h.Object.ID()
}

// Locate returns the position of a field of the webhook, such as rules[0].apiGroups. If the running
// program rewrote the field, the manifest has another value, so it returns that of the webhook.
func (h *Webhook) Locate(field string) manifest.Position {
	if steps := manifest.SplitField(field); len(steps) == 0 || slices.Contains(h.Rewritten, steps[0]) {
		return h.Position
	}
	return Locate(h.Object, h.Field()+"."+field)
}

// Timeout returns timeoutSeconds or its default, which depends on the version.
func (h *Webhook) Timeout() time.Duration {
	seconds := int32(10)
	if h.Version == "v1beta1" {
		seconds = 30
	}
	if h.TimeoutSeconds != nil && *h.TimeoutSeconds > 0 {
		seconds = *h.TimeoutSeconds
	}
	return time.Duration(seconds) * time.Second
}

// FailsClosed reports whether failurePolicy is Fail, explicitly or by default.
func (h *Webhook) FailsClosed() bool {
	if h.FailurePolicy == nil {
		return h.Version != "v1beta1"
	}
	return *h.FailurePolicy == admissionregistrationv1.Fail
}

// MatchesEquivalent reports whether matchPolicy is Equivalent, explicitly or by default.
func (h *Webhook) MatchesEquivalent() bool {
	if h.MatchPolicy == nil {
		return h.Version != "v1beta1"
	}
	return *h.MatchPolicy == admissionregistrationv1.Equivalent
}

// MatchesResource reports whether a webhook rule of h matches a resource or a subresource, such as
// pods/exec. With matchPolicy Equivalent, the version is ignored. If operations are given, the
// webhook rule must match one of them.
func (h *Webhook) MatchesResource(
	r schema.GroupVersionResource, operations ...admissionregistrationv1.OperationType,
) bool {
	return MatchesRules(h.Rules, !h.MatchesEquivalent(), r, operations...)
}

// MatchesRules is like MatchesResource, for a list of webhook rules. isExact means that the version
// must match too.
func MatchesRules(
	rules []admissionregistrationv1.RuleWithOperations, isExact bool, r schema.GroupVersionResource,
	operations ...admissionregistrationv1.OperationType,
) bool {
	return slices.ContainsFunc(rules, func(rule admissionregistrationv1.RuleWithOperations) bool {
		hasOperation := len(operations) == 0 || HasOperation(rule, operations...)
		return hasOperation && Includes(rule.APIGroups, r.Group) &&
			(!isExact || Includes(rule.APIVersions, r.Version)) &&
			slices.ContainsFunc(rule.Resources, func(pattern string) bool { return MatchesPattern(pattern, r.Resource) })
	})
}

// HasOperation reports whether a webhook rule matches one of some operations.
func HasOperation(
	rule admissionregistrationv1.RuleWithOperations, operations ...admissionregistrationv1.OperationType,
) bool {
	return slices.ContainsFunc(rule.Operations, func(o admissionregistrationv1.OperationType) bool {
		return o == admissionregistrationv1.OperationAll || slices.Contains(operations, o)
	})
}

// Includes reports whether a list in a webhook rule or an RBAC rule has a word or the wildcard *.
func Includes(list []string, word string) bool {
	return slices.Contains(list, "*") || slices.Contains(list, word)
}

// MatchesEntry reports whether a result of ResourcesIn matches a resource or subresource.
func MatchesEntry(entry, r schema.GroupResource) bool {
	return Includes([]string{entry.Group}, r.Group) && MatchesPattern(entry.Resource, r.Resource)
}

// MatchesPattern reports whether a pattern in rules[].resources matches a resource or subresource. The pattern pods/*
// matches pods too.
func MatchesPattern(pattern, resource string) bool {
	wantParent, wantSub, _ := strings.Cut(pattern, "/")
	parent, sub, _ := strings.Cut(resource, "/")
	return (wantParent == "*" || wantParent == parent) && (wantSub == "*" || wantSub == sub)
}

// ResourcesIn returns the resources that webhook rules name, without duplicates. The group and the
// name may contain wildcards, as in pods/*.
func ResourcesIn(rules ...admissionregistrationv1.RuleWithOperations) (resources []schema.GroupResource) {
	seen := sets.New[schema.GroupResource]()
	for _, r := range rules {
		for _, group := range r.APIGroups {
			for _, name := range r.Resources {
				if named := (schema.GroupResource{Group: group, Resource: name}); !seen.Has(named) {
					seen.Insert(named)
					resources = append(resources, named)
				}
			}
		}
	}
	return resources
}

// RequiresLabels reports whether objectSelector matches only objects that have some label.
func (h *Webhook) RequiresLabels() bool {
	return h.ObjectSelector != nil && (len(h.ObjectSelector.MatchLabels) > 0 ||
		slices.ContainsFunc(h.ObjectSelector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
			return r.Operator == metav1.LabelSelectorOpIn || r.Operator == metav1.LabelSelectorOpExists
		}))
}

// Selects reports whether a selector matches labels. A selector that is nil or invalid matches everything.
func Selects(selector *metav1.LabelSelector, set labels.Set) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return selector == nil || err != nil || parsed.Matches(set)
}

// HasSideEffects reports whether sideEffects allows side effects of requests that are not dry runs.
func (h *Webhook) HasSideEffects() bool {
	return h.SideEffects == nil || *h.SideEffects != admissionregistrationv1.SideEffectClassNone
}

// Path returns the path of the URL to which API servers send reviews.
func (h *Webhook) Path() string { return URLPath(h.ClientConfig) }

// Handler returns a string that is equal for webhooks whose reviews the same code answers, such as
// those that differ only in their selectors. They have the same type, server, path and resources.
func (h *Webhook) Handler() string {
	if h.IsConversion { // one path often converts all kinds, with separate code for each
		return h.Name
	}
	address := ptr.Deref(h.ClientConfig.URL, "")
	if service := h.ClientConfig.Service; service != nil {
		address = fmt.Sprint(h.ServerName(), ":", ptr.Deref(service.Port, 443), h.Path())
	}
	return fmt.Sprintf("%s mutating=%t %v", address, h.Mutating, ResourcesIn(h.Rules...))
}

// ServerName returns the name for which the certificate of the webhook's server must be valid.
func (h *Webhook) ServerName() string { return ServerName(h.ClientConfig) }

// ReviewVersions returns the entries of admissionReviewVersions that Kubernetes supports (v1 and
// v1beta1), in order. If there is no such entry, it returns v1.
func (h *Webhook) ReviewVersions() []string {
	var known []string
	for _, version := range h.AdmissionReviewVersions {
		if version == "v1" || version == "v1beta1" {
			known = append(known, version)
		}
	}
	if len(known) == 0 {
		return []string{"v1"}
	}
	return known
}

// InjectsCABundle reports whether an annotation asks another program, such as cert-manager, to fill
// in caBundle.
func (h *Webhook) InjectsCABundle() bool {
	for name := range h.Annotations {
		if strings.Contains(name, "inject-ca") || strings.Contains(name, "inject-cabundle") {
			return true
		}
	}
	return false
}

// URLPath returns the escaped path of the URL to which API servers send requests. Their client
// cleans the configured path, which removes a trailing slash, and escapes that of a url once more.
func URLPath(config admissionregistrationv1.WebhookClientConfig) string {
	var configured string
	switch {
	case config.URL != nil:
		if u, err := url.Parse(*config.URL); err == nil {
			configured = u.EscapedPath()
		}
	case config.Service != nil:
		configured = ptr.Deref(config.Service.Path, "")
	}
	sent := url.URL{Path: path.Join("/", configured)}
	return sent.EscapedPath()
}

// ServerName returns the name for which the server's certificate must be valid, or "" if config
// names no server.
func ServerName(config admissionregistrationv1.WebhookClientConfig) string {
	if service := config.Service; service != nil {
		return ServiceHost(service.Name, service.Namespace)
	}
	if config.URL == nil {
		return ""
	}
	u, err := url.Parse(*config.URL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// ServiceHost returns the name by which API servers call a Service.
func ServiceHost(name, namespace string) string { return name + "." + namespace + ".svc" }

// IsLoopback reports whether a host is localhost or a loopback address.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// conversionWebhook returns the conversion webhook of a custom resource, or nil.
func conversionWebhook(crd *apiextensionsv1.CustomResourceDefinition) *Webhook {
	conversion := crd.Spec.Conversion
	if len(crd.Spec.Versions) < 2 || conversion == nil || conversion.Strategy != apiextensionsv1.WebhookConverter ||
		conversion.Webhook == nil || conversion.Webhook.ClientConfig == nil {
		return nil
	}
	from := conversion.Webhook.ClientConfig
	config := admissionregistrationv1.WebhookClientConfig{URL: from.URL, CABundle: from.CABundle}
	if service := from.Service; service != nil {
		config.Service = &admissionregistrationv1.ServiceReference{
			Namespace: service.Namespace, Name: service.Name, Path: service.Path, Port: service.Port,
		}
	}
	return &Webhook{
		MutatingWebhook: admissionregistrationv1.MutatingWebhook{Name: "conversion." + crd.Name, ClientConfig: config},
		Configuration:   crd.Name, Annotations: crd.Annotations, IsConversion: true,
	}
}

// NamesResource reports whether a webhook rule has a resource or one of its subresources, in any version.
func (h *Webhook) NamesResource(r schema.GroupResource) bool {
	return slices.ContainsFunc(ResourcesIn(h.Rules...), func(entry schema.GroupResource) bool {
		entry.Resource, _, _ = strings.Cut(entry.Resource, "/")
		return MatchesEntry(entry, r)
	})
}

// OLMOwnerLabel is the label in which the Operator Lifecycle Manager has the kind of an object's owner.
const OLMOwnerLabel = "olm.owner.kind"

// IsOfOLM reports whether the Operator Lifecycle Manager creates the webhook for a ClusterServiceVersion.
func (h *Webhook) IsOfOLM() bool {
	return h.Object.Unstructured != nil && h.Object.GetLabels()[OLMOwnerLabel] == "ClusterServiceVersion"
}
