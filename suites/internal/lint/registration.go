package lint

import (
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// defaultNames are the names that controller-gen gives to configurations.
var defaultNames = []string{"mutating-webhook-configuration", "validating-webhook-configuration"}

// name reports a webhook configuration that still has controller-gen's default name.
func (c *checker) name() {
	if c.webhook.Index == 0 && slices.Contains(defaultNames, c.webhook.Configuration) {
		c.report("names-unique", "", "the configuration has the default name %s: two projects that use this name "+
			"overwrite each other's configuration", c.webhook.Configuration)
	}
}

// injectsCABundle reports whether some program is expected to set the caBundle of a webhook: the
// caBundle is a dummy value, an annotation asks for its injection, or a role in the manifests
// allows changing the object that has the caBundle.
func (c *checker) injectsCABundle(h *installation.Webhook) bool {
	hasPlaceholder := func(o manifest.Object) bool { return o.Position == h.Position && o.GetName() == h.Configuration }
	if slices.ContainsFunc(c.set.Placeholders, hasPlaceholder) {
		return true
	}
	return h.InjectsCABundle() || slices.ContainsFunc(c.set.Roles, func(role *rbacv1.ClusterRole) bool {
		return slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return allowsChanging(rule, h) })
	})
}

// allowsChanging reports whether an RBAC rule allows changing webhook configurations or, for a
// conversion webhook, its CRD.
func allowsChanging(rule rbacv1.PolicyRule, h *installation.Webhook) bool {
	isWrite := contains(rule.Verbs, "update") || contains(rule.Verbs, "patch")
	if !h.IsConversion {
		return isWrite && contains(rule.APIGroups, "admissionregistration.k8s.io")
	}
	hasName := len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, h.Configuration)
	return isWrite && hasName && contains(rule.APIGroups, "apiextensions.k8s.io") &&
		contains(rule.Resources, "customresourcedefinitions")
}
