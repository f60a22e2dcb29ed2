package lint

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file finds resources in webhook rules that have a wrong name or a wrong API group.

func hasWildcard(resource string) bool { return strings.HasPrefix(resource, "*") }

// resourceNames reports a webhook that is never called because its resource names are wrong: the
// manifests contain CRDs for all API groups in its webhook rules, but for none of the resources.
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
	for gvk := range manifest.BuiltInTypes().AllKnownTypes() {
		resource, _ := meta.UnsafeGuessKindToResource(gvk)
		if !slices.Contains(groups[resource.Resource], gvk.Group) {
			groups[resource.Resource] = append(groups[resource.Resource], gvk.Group)
		}
	}
	return groups
})

const wrongGroup = "rules[%d] matches %s in the API group %q, but they are in the group %q: " +
	"the webhook is never called for them"

// resourceGroups reports webhook rules with a misspelled resource, or with a resource in the wrong
// API group, such as deployments in the core group.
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

// unknownResources warns of the other resources that no API group of their webhook rule has. It does not
// count them as dead, because the program may create their CRDs.
func (c *checker) unknownResources() {
	for i, rule := range c.webhook.Rules {
		var unknown []string
		for _, name := range rule.Resources {
			resource, _, _ := strings.Cut(name, "/")
			mayHave := func(group string) bool {
				isBuiltIn := servedResources().Has(schema.GroupResource{Group: group, Resource: resource})
				return isBuiltIn || !c.lacks(group, resource)
			}
			if !hasWildcard(name) && !c.dead.Has(entryOf(i, name)) && !slices.ContainsFunc(rule.APIGroups, mayHave) {
				unknown = append(unknown, name)
			}
		}
		if len(unknown) > 0 && len(rule.APIGroups) > 0 {
			c.report("rules-match", fmt.Sprintf("rules[%d]", i), "the API groups %q have no resource %s: the webhook "+
				"is never called for it", rule.APIGroups, reports.JoinOr(unknown)).Level = reports.LevelWarning
		}
	}
}

// servedResources returns the built-in resources, except those of the removed API group extensions.
var servedResources = sync.OnceValue(func() sets.Set[schema.GroupResource] {
	served := sets.New(
		schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"},
		schema.GroupResource{Group: "apiregistration.k8s.io", Resource: "apiservices"})
	for kind := range manifest.BuiltInTypes().AllKnownTypes() {
		if resource, _ := meta.UnsafeGuessKindToResource(kind); kind.Group != "extensions" {
			served.Insert(resource.GroupResource())
		}
	}
	return served
})

// builtinPlural returns the correct name of a built-in resource that a webhook rule spells in the
// singular or with capital letters, such as "pods" for "Pod". Otherwise it returns "".
func builtinPlural(rule webhookRule, resource string) string {
	guessed, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Kind: resource})
	hasGroup := func(group string) bool { return slices.Contains(rule.APIGroups, group) }
	for _, plural := range []string{strings.ToLower(resource), guessed.Resource} {
		if plural != resource && slices.ContainsFunc(builtinGroups()[plural], hasGroup) {
			return plural
		}
	}
	return ""
}

// misspelledGroup returns the correct API group of a custom resource if a webhook rule has that
// group with a suffix or with another top-level domain. Otherwise it returns "". Generated webhook
// rules sometimes repeat the domain, as in shop.example.com.example.com.
func (c *checker) misspelledGroup(rule webhookRule, resource string) string {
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

// lacks reports whether an API group certainly does not contain a resource. For a built-in group,
// the caller must already have looked for the resource among the built-in ones.
func (c *checker) lacks(group, resource string) bool {
	if manifest.IsBuiltIn(group) {
		return true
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
