package lint

import (
	"slices"
	"strings"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
)

// defaultNames are the names that controller-gen gives to configurations.
var defaultNames = []string{"mutating-webhook-configuration", "validating-webhook-configuration"}

// name requires a configuration with a name of its own.
func (c *checker) name() {
	if c.webhook.Index == 0 && slices.Contains(defaultNames, c.webhook.Configuration) {
		c.report("names-unique", "", "the configuration has the default name %s: another project with this name replaces it, "+
			"or is replaced", c.webhook.Configuration)
	}
}

func (c *checker) reviewVersions() {
	if versions := c.webhook.AdmissionReviewVersions; slices.Contains(versions, "v1beta1") && !slices.Contains(versions, "v1") {
		c.report("review-version-v1", "admissionReviewVersions",
			"admissionReviewVersions contains only v1beta1, which API servers may stop supporting: add v1 before it")
	}
}

// maxTimeout is the longest timeout that a webhook should have. It is also the default.
const maxTimeout = 10 * time.Second

func (c *checker) timeout() {
	if timeout := c.webhook.Timeout(); timeout > maxTimeout {
		c.report("timeout-small", "timeoutSeconds",
			"a request may wait %s for this webhook; the default is %s, and mutating webhooks are called one after another",
			timeout, maxTimeout)
	}
}

// objectSelector reports validating webhooks that fail closed and have an objectSelector: users can
// avoid them by setting or omitting a label. It ignores selectors for objects that have a label with
// a domain: a controller sets it on the objects that it makes.
func (c *checker) objectSelector() {
	selector := c.webhook.ObjectSelector
	if selector == nil || c.webhook.Mutating || !c.webhook.FailsClosed() ||
		len(selector.MatchLabels)+len(selector.MatchExpressions) == 0 || selectsControllerLabel(selector) {
		return
	}
	c.report("object-selector-opt-in-only", "objectSelector",
		"users choose the labels of their objects, so they can avoid the webhook")
}

// selectsControllerLabel reports whether a selector requires a label whose key has a domain.
func selectsControllerLabel(selector *metav1.LabelSelector) bool {
	for key := range selector.MatchLabels {
		if strings.Contains(key, "/") {
			return true
		}
	}
	return slices.ContainsFunc(selector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
		return strings.Contains(r.Key, "/") &&
			(r.Operator == metav1.LabelSelectorOpExists || r.Operator == metav1.LabelSelectorOpIn)
	})
}

// injectsCABundle reports whether another program sets the caBundle of a webhook: because an annotation
// asks for it, or because a role in the manifests lets a program change webhook configurations.
func (c *checker) injectsCABundle(h *manifests.Webhook) bool {
	hasPlaceholder := func(o manifest.Object) bool { return o.Position == h.Position && o.GetName() == h.Configuration }
	if slices.ContainsFunc(c.set.Placeholders, hasPlaceholder) {
		return true
	}
	return h.InjectsCABundle() || slices.ContainsFunc(c.set.Roles, func(role *rbacv1.ClusterRole) bool {
		return slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool {
			return contains(rule.APIGroups, "admissionregistration.k8s.io") &&
				(contains(rule.Verbs, "update") || contains(rule.Verbs, "patch"))
		})
	})
}
