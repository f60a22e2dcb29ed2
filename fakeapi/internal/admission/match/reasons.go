package match

import (
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// maxListedMismatches is the number of rules for which Outcome.Reason explains why they do not
// match. For any further rules, the reason gives only their number.
const maxListedMismatches = 3

// mismatch explains for each rule why it does not match the request.
func (c *Criteria) mismatch(r request, equivalents *equivalents) string {
	if len(c.rules) == 0 {
		return "it has no rules, so it matches nothing"
	}
	text := c.rules[0].mismatch(r)
	for i := 1; i < len(c.rules); i++ {
		if i == maxListedMismatches {
			text += "; " + strconv.Itoa(len(c.rules)-i) + " more rules do not match either"
			break
		}
		text += "; " + c.rules[i].mismatch(r)
	}
	if !c.equivalent && c.anyMatchesEquivalent(r, equivalents) {
		text += "; a rule matches an equivalent resource, but matchPolicy Exact ignores equivalent resources"
	}
	return text
}

// anyMatchesEquivalent reports whether a rule would match with matchPolicy Equivalent.
func (c *Criteria) anyMatchesEquivalent(r request, equivalents *equivalents) bool {
	for i := range c.rules {
		for _, resource := range equivalents.resources() {
			if resource != r.resource && c.rules[i].matchesExceptName(r, resource) && c.rules[i].matchesName(r) {
				return true
			}
		}
	}
	return false
}

// requirements holds the beginnings of the sentences that explain a mismatch, one for each part of
// a rule. They are built when the rule is compiled, because most rules do not match most requests.
type requirements struct {
	resource, group, version, operation, scope, name string
}

func newRequirements(u *rule) requirements {
	requires := func(part string, alternatives []string) string {
		return u.path + " requires " + part + " " + joinOr(alternatives) + ", but the request "
	}
	return requirements{
		resource:  requires("resource", u.resourceNames()),
		group:     requires("group", groupNames(u.groups)),
		version:   requires("version", u.versions),
		operation: requires("operation", u.operations),
		scope:     requires("scope", []string{string(u.scope)}),
		name:      requires("resource name", u.names),
	}
}

// mismatch explains why the rule does not match the request. It names only the first field that
// differs, and checks the most informative fields, such as the resource, first.
func (u *rule) mismatch(r request) string {
	cluster := r.clusterScoped(r.resource)
	switch {
	case !u.matchesResource(r.resource.Resource, r.subresource):
		return u.requirements.resource + "is for " + withSubresource(r.resource.Resource, r.subresource)
	case !includes(u.groups, r.resource.Group):
		return u.requirements.group + "is for " + groupNames([]string{r.resource.Group})[0]
	case !includes(u.versions, r.resource.Version):
		return u.requirements.version + "is for " + r.resource.Version
	case !includes(u.operations, r.operation):
		return u.requirements.operation + "has operation " + r.operation
	case !u.matchesScope(cluster) && cluster:
		return u.requirements.scope + "is for a cluster-scoped object"
	case !u.matchesScope(cluster):
		return u.requirements.scope + "is for a namespaced object"
	case r.name == "":
		return u.requirements.name + "has no name"
	default:
		return u.requirements.name + "is for " + r.name
	}
}

func (u *rule) resourceNames() []string {
	names := make([]string, len(u.resources))
	for i, pattern := range u.resources {
		names[i] = withSubresource(pattern.resource, pattern.subresource)
	}
	return names
}

func withSubresource(resource, subresource string) string {
	if subresource == "" {
		return resource
	}
	return resource + "/" + subresource
}

func joinOr(items []string) string {
	if len(items) == 0 {
		return "(none)"
	}
	return strings.Join(items, " or ")
}

// groupNames returns the groups with a visible name for the core group, which is an empty string in
// the API.
func groupNames(groups []string) []string {
	quoted := make([]string, len(groups))
	for i, group := range groups {
		quoted[i] = group
		if group == "" {
			quoted[i] = `"" (core)`
		}
	}
	return quoted
}

// resourceName formats a resource like this: apps/v1 deployments/scale.
func resourceName(resource schema.GroupVersionResource, subresource string) string {
	return resource.GroupVersion().String() + " " + withSubresource(resource.Resource, subresource)
}
