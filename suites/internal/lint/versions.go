package lint

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// builtinVersions reports the built-in resources of which a webhook with matchPolicy Exact matches no stable
// version, although they have one.
func (c *checker) builtinVersions() {
	if c.webhook.MatchesEquivalent() {
		return
	}
	isMatched := func(r schema.GroupVersionResource) bool { return c.webhook.MatchesResource(r) }
	for i, rule := range c.webhook.Rules {
		for _, name := range rule.Resources {
			if stable := stableVersions(rule.APIGroups, name); stable != nil && !slices.ContainsFunc(stable, isMatched) {
				c.reportDead(i, name, "apiVersions", "matchPolicy is Exact, and rules[%d] matches no stable "+
					"version of %s: by default, API servers serve only stable versions", i, name)
			}
		}
	}
}

// stableVersions returns the stable versions of a built-in resource or subresource in some groups.
func stableVersions(groups []string, name string) (found []schema.GroupVersionResource) {
	parent, _, _ := strings.Cut(name, "/")
	for kind := range scheme.Scheme.AllKnownTypes() {
		resource, _ := meta.UnsafeGuessKindToResource(kind)
		isStable := !strings.Contains(kind.Version, "alpha") && !strings.Contains(kind.Version, "beta")
		if isStable && resource.Resource == parent && slices.Contains(groups, kind.Group) {
			found = append(found, kind.GroupVersion().WithResource(name))
		}
	}
	return found
}

// ruleEntry is a resource in the rule with an index.
type ruleEntry struct {
	rule     int
	resource string
}

func entryOf(rule int, name string) ruleEntry {
	resource, _, _ := strings.Cut(name, "/")
	return ruleEntry{rule, resource}
}

// reportDead reports a field of a rule because of which the webhook is never called for a resource.
func (c *checker) reportDead(rule int, resource, field, format string, args ...any) {
	c.dead.Insert(entryOf(rule, resource))
	c.report("rules-match", fmt.Sprintf("rules[%d].%s", rule, field), format, args...)
}

// weighDeadEntries makes warnings of the dead entries of a webhook that also has live ones: it still works.
func (c *checker) weighDeadEntries() {
	hasLive := false
	for i, rule := range c.webhook.Rules {
		for _, name := range rule.Resources {
			hasLive = hasLive || !c.dead.Has(entryOf(i, name))
		}
	}
	for i, f := range c.findings {
		if hasLive && f.Webhook == c.webhook && f.Rule == prefix+"rules-match" {
			c.findings[i].Level = reports.LevelWarning
		}
	}
}

// resourceVersions reports rules that name only versions that a custom resource does not have, or another scope. Such
// a rule never matches. With matchPolicy Equivalent, API servers also convert requests to versions
// that they do not serve.
func (c *checker) resourceVersions() {
	for i, rule := range c.webhook.Rules {
		crds := c.customResources(rule)
		for _, crd := range crds {
			versions, adjective := servedVersions(crd), "served"
			if c.webhook.MatchesEquivalent() {
				versions, adjective = allVersions(crd), "defined"
			}
			if !slices.ContainsFunc(versions, func(version string) bool {
				return contains(rule.APIVersions, version)
			}) {
				c.reportDead(i, crd.Spec.Names.Plural, "apiVersions",
					"rules[%d] matches version %s, but the %s versions of %s are %s: the webhook is never called for this resource",
					i, strings.Join(rule.APIVersions, ", "), adjective, crd.Name, strings.Join(versions, ", "))
			}
			if !matchesScope(rule, admissionregistrationv1.ScopeType(crd.Spec.Scope)) {
				c.reportDead(i, crd.Spec.Names.Plural, "scope",
					"rules[%d] matches only objects with the scope %s, but the scope of %s is %s: the webhook is never called for "+
						"this resource", i, *rule.Scope, crd.Name, crd.Spec.Scope)
			}
		}
	}
}

func hasWildcard(resource string) bool { return strings.HasPrefix(resource, "*") }

// resourceNames reports webhooks that API servers never call: the manifests define resources of the groups in their
// rules, but not the resources in their rules.
func (c *checker) resourceNames() {
	var defined []string
	for _, rule := range c.webhook.Rules {
		if crds := c.customResources(rule); len(crds) > 0 || slices.ContainsFunc(rule.Resources, hasWildcard) {
			return
		}
		for _, group := range rule.APIGroups {
			before := len(defined)
			for _, crd := range c.set.CRDs {
				if crd.Spec.Group == group {
					defined = append(defined, crd.Spec.Names.Plural)
				}
			}
			if len(defined) == before {
				return // the group is defined elsewhere
			}
		}
	}
	if len(defined) > 0 {
		for i, rule := range c.webhook.Rules {
			for _, name := range rule.Resources {
				c.dead.Insert(entryOf(i, name))
			}
		}
		c.report("rules-match", "rules[0].resources",
			"no CRD has the resource %s, so the webhook is never called: the resources of its group are %s",
			strings.Join(c.webhook.Rules[0].Resources, ", "), strings.Join(defined, ", "))
	}
}

// builtinGroups returns the API groups of each built-in resource.
var builtinGroups = sync.OnceValue(func() map[string][]string {
	groups := map[string][]string{}
	for gvk := range scheme.Scheme.AllKnownTypes() {
		resource, _ := meta.UnsafeGuessKindToResource(gvk)
		if !slices.Contains(groups[resource.Resource], gvk.Group) {
			groups[resource.Resource] = append(groups[resource.Resource], gvk.Group)
		}
	}
	return groups
})

const wrongGroup = "rules[%d] matches %s in the API group %q, but they are in the group %q: " +
	"the webhook is never called for them"

// resourceGroups reports rules with a resource that none of their API groups has.
func (c *checker) resourceGroups() {
	for i, rule := range c.webhook.Rules {
		for _, name := range rule.Resources {
			resource, _, _ := strings.Cut(name, "/")
			groups := builtinGroups()[resource]
			if plural := builtinPlural(rule, resource); plural != "" &&
				!slices.Contains(rule.Resources, plural+strings.TrimPrefix(name, resource)) {
				c.reportDead(i, resource, "resources",
					"rules[%d] matches %s, but the name of the resource is %s: the webhook is never called for it",
					i, name, plural)
			}
			if intended := c.misspelledGroup(rule, resource); intended != "" {
				c.reportDead(i, resource, "apiGroups", wrongGroup,
					i, resource, rule.APIGroups[0], intended)
			}
			if len(groups) > 0 && !slices.ContainsFunc(rule.APIGroups, func(group string) bool {
				return group == "*" || slices.Contains(groups, group) || !c.lacks(group, resource)
			}) {
				c.reportDead(i, resource, "apiGroups", wrongGroup,
					i, resource, strings.Join(rule.APIGroups, ", "), slices.Min(groups))
			}
		}
	}
}

// builtinPlural returns the name of a built-in resource if the rule spells it in the singular or
// with capital letters. Otherwise it returns "".
func builtinPlural(rule admissionRule, resource string) string {
	guessed, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Kind: resource})
	hasGroup := func(group string) bool { return slices.Contains(rule.APIGroups, group) }
	for _, plural := range []string{strings.ToLower(resource), guessed.Resource} {
		if plural != resource && slices.ContainsFunc(builtinGroups()[plural], hasGroup) {
			return plural
		}
	}
	return ""
}

// misspelledGroup returns the group of a custom resource if the rule appends something to it, or
// has another top-level domain. Otherwise it returns "". Generated rules sometimes have the domain
// twice.
func (c *checker) misspelledGroup(rule admissionRule, resource string) string {
	if crds := c.customResources(rule); len(crds) > 0 || len(rule.APIGroups) != 1 {
		return ""
	}
	withoutTopLevel := func(group string) string { return strings.TrimSuffix(group, path.Ext(group)) }
	for _, crd := range c.set.CRDs {
		isSimilar := strings.HasPrefix(rule.APIGroups[0], crd.Spec.Group+".") ||
			withoutTopLevel(rule.APIGroups[0]) == withoutTopLevel(crd.Spec.Group)
		if crd.Spec.Names.Plural == resource && isSimilar {
			return crd.Spec.Group
		}
	}
	return ""
}

// lacks reports whether it is certain that an API group does not have a resource.
func (c *checker) lacks(group, resource string) bool {
	if scheme.Scheme.IsGroupRegistered(group) {
		return true // builtinGroups has its resources
	}
	isDefined := false
	for _, crd := range c.set.CRDs {
		isDefined = isDefined || crd.Spec.Group == group
		if crd.Spec.Group == group && crd.Spec.Names.Plural == resource {
			return false
		}
	}
	return isDefined
}

// customResources returns the custom resources of the manifests that a rule names, and whether the
// rule also names other resources.
func (c *checker) customResources(
	rule admissionregistrationv1.RuleWithOperations,
) (crds []*apiextensionsv1.CustomResourceDefinition) {
	for _, group := range rule.APIGroups {
		for _, resource := range rule.Resources {
			parent, _, _ := strings.Cut(resource, "/")
			i := slices.IndexFunc(c.set.CRDs, func(crd *apiextensionsv1.CustomResourceDefinition) bool {
				return crd.Spec.Group == group && crd.Spec.Names.Plural == parent
			})
			if i >= 0 && !slices.Contains(crds, c.set.CRDs[i]) {
				crds = append(crds, c.set.CRDs[i])
			}
		}
	}
	return crds
}

func servedVersions(crd *apiextensionsv1.CustomResourceDefinition) []string {
	var versions []string
	for _, version := range crd.Spec.Versions {
		if version.Served {
			versions = append(versions, version.Name)
		}
	}
	return versions
}

func allVersions(crd *apiextensionsv1.CustomResourceDefinition) []string {
	var versions []string
	for _, version := range crd.Spec.Versions {
		versions = append(versions, version.Name)
	}
	return versions
}
