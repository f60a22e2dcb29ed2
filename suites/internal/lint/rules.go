package lint

import (
	"fmt"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// webhookRule is an entry in the field rules of a webhook.
type webhookRule = admissionregistrationv1.RuleWithOperations

// busyResources are resources that are written very often or that keep the cluster running.
var busyResources = []struct{ group, resource, reason string }{
	{"coordination.k8s.io", "leases", "every node and every elected leader renews a lease every few seconds"},
	{"", "nodes", "while the webhook is down, no node can register, and controllers cannot mark nodes as ready"},
	{"discovery.k8s.io", "endpointslices", "they change each time a pod of a Service starts or ends, even the webhook's own"},
	{"", "endpoints", "they change each time a pod of a Service starts or ends, even the webhook's own"},
	{"events.k8s.io", "events", "the cluster writes events all the time"},
	{"", "events", "the cluster writes events all the time"},
}

// leaderTimeout is how long the components of Kubernetes wait for the renewal of their leases: half of their default
// renewDeadline.
const leaderTimeout = 5 * time.Second

// busyResources reports webhook rules that match resources which keep the cluster running, such as
// leases and nodes. If such a webhook fails closed, its outage can take down the node that it needs
// to start again.
func (c *checker) busyResources() {
	for i, rule := range c.webhook.Rules {
		for _, busy := range busyResources {
			scope, isExcluded := admissionregistrationv1.NamespacedScope, false
			switch busy.resource {
			case "nodes":
				scope = admissionregistrationv1.ClusterScope
			case "leases":
				isExcluded = !c.matchesNamespace(corev1.NamespaceNodeLease) && !c.matchesNamespace(systemNamespace)
			case "endpointslices", "endpoints":
				isExcluded = !c.matchesNamespace(c.ownNamespace())
			}
			if isExcluded || !installation.Includes(rule.APIGroups, busy.group) ||
				!matchesResource(rule, busy.resource) ||
				!matchesScope(rule, scope) || c.webhook.RequiresLabels() ||
				!includes(rule, admissionregistrationv1.Create, admissionregistrationv1.Update) {
				continue
			}
			name, reason, fix := "hot-resources", busy.reason, ""
			isInCluster := c.ownNamespace() != "" && len(c.webhook.MatchConditions) == 0
			switch {
			case isInCluster && c.webhook.FailsClosed() && busy.resource != "events":
				name = "does-not-block-itself"
				fix = map[string]string{"nodes": fixForNodes, "leases": fixForLeases}[busy.resource]
			case isInCluster && c.webhook.Timeout() >= leaderTimeout && busy.resource == "leases" &&
				c.matchesNamespace(systemNamespace):
				name = "namespace-exclusion"
				reason = fmt.Sprintf("while the webhook does not answer, each renewal of a lease takes %s, but "+
					"kube-controller-manager and kube-scheduler stop if it takes %s, so timeoutSeconds must be smaller",
					c.webhook.Timeout(), leaderTimeout)
			case busy.resource == "nodes":
				fix = "Remove nodes from the webhook rules. Or set a short timeout and failurePolicy: Ignore."
			}
			c.report(name, fmt.Sprintf("rules[%d].resources", i), "the webhook rule matches %s: %s",
				busy.resource, reason).Fix = fix
			break
		}
	}
}

// webhookConfigurations reports webhook rules that name webhook configurations as a resource: API
// servers never call webhooks for them.
func (c *checker) webhookConfigurations() {
	for i, rule := range c.webhook.Rules {
		if !slices.Contains(rule.APIGroups, "admissionregistration.k8s.io") {
			continue
		}
		for _, resource := range []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations"} {
			if slices.Contains(rule.Resources, resource) {
				c.reportDead(i, resource, "resources",
					"the webhook rule names %s, but API servers never call webhooks for them", resource)
			}
		}
	}
}

// connectResources are the subresources whose only operation is CONNECT.
var connectResources = []string{
	"pods/exec", "pods/attach", "pods/portforward", "pods/proxy", "services/proxy", "nodes/proxy",
}

func (c *checker) connectOperation() {
	for i, rule := range c.webhook.Rules {
		if slices.Contains(rule.Operations, admissionregistrationv1.Connect) ||
			slices.Contains(rule.Operations, admissionregistrationv1.OperationAll) {
			continue
		}
		for _, resource := range rule.Resources {
			if slices.Contains(connectResources, resource) {
				c.report("connect-operation", fmt.Sprintf("rules[%d].operations", i),
					"the only operation of %s is CONNECT, but the webhook rule has %v: the webhook is never called for it",
					resource, rule.Operations)
			}
		}
	}
}

// MatchableResources returns the resources in a webhook rule of h, except those for which API
// servers never call the webhook, such as pods/log, or pods/exec without the operation CONNECT.
// Their groups and names may contain wildcards.
func MatchableResources(
	set *installation.Installation, h *installation.Webhook, rule webhookRule,
) []schema.GroupResource {
	return slices.DeleteFunc(installation.ResourcesIn(rule), func(named schema.GroupResource) bool {
		alone := *h
		rule.APIGroups, rule.Resources = []string{named.Group}, []string{named.Resource}
		alone.Rules = []webhookRule{rule}
		c := &checker{set: set, webhook: &alone, dead: sets.New[ruleEntry]()}
		c.resourceVersions()
		c.webhookConfigurations()
		return len(c.dead) > 0 || len(MatchableOperations(rule, named)) == 0
	})
}

// MatchableOperations returns the operations of a webhook rule that can occur for one of its
// resources. For example, "*" yields only UPDATE for pods/status.
func MatchableOperations(rule webhookRule, named schema.GroupResource) []admissionregistrationv1.OperationType {
	return slices.DeleteFunc(operationsOf(named), func(operation admissionregistrationv1.OperationType) bool {
		return !includes(rule, operation)
	})
}

// operationsOf returns the operations that admission requests for a resource can have, such as only
// CONNECT for pods/exec.
func operationsOf(named schema.GroupResource) []admissionregistrationv1.OperationType {
	type operations = []admissionregistrationv1.OperationType
	isCore := func(names ...string) bool { // an aggregated API server can have any subresource
		return (named.Group == "" || named.Group == "*") && slices.Contains(names, named.Resource)
	}
	switch _, subresource, _ := strings.Cut(named.Resource, "/"); {
	case subresource == "":
		return operations{"CREATE", "UPDATE", "DELETE"}
	case subresource == "status", subresource == "scale",
		isCore("pods/ephemeralcontainers", "pods/resize", "namespaces/finalize"):
		return operations{"UPDATE"}
	case isCore("pods/binding", "pods/eviction", "serviceaccounts/token"):
		return operations{"CREATE"}
	case isCore(connectResources...):
		return operations{"CONNECT"}
	case isCore("pods/log"):
		return nil
	}
	return operations{"CREATE", "UPDATE", "DELETE", "CONNECT"}
}

// otherOperations reports resources that the webhook rules list only with operations that never
// occur for them, such as pods/status with CREATE. It leaves pods/exec and the like to
// connectOperation.
func (c *checker) otherOperations() {
	const isExact = false
	for i, rule := range c.webhook.Rules {
		for _, named := range installation.ResourcesIn(rule) {
			operations := operationsOf(named)
			if operations == nil || slices.Contains(connectResources, named.Resource) ||
				installation.MatchesRules(c.webhook.Rules, isExact, named.WithVersion(""), operations...) {
				continue
			}
			f := c.report("rules-match", fmt.Sprintf("rules[%d].operations", i),
				"the operations of %s are %v, but the webhook rule has %v: the webhook is never called for it",
				named.Resource, operations, rule.Operations)
			f.Level = reports.LevelWarning
		}
	}
}

// matches reports whether the current webhook matches one of the operations on a namespaced
// resource.
func (c *checker) matches(group, resource string, operations ...admissionregistrationv1.OperationType) bool {
	return slices.ContainsFunc(c.webhook.Rules, func(rule webhookRule) bool {
		return includes(rule, operations...) && installation.Includes(rule.APIGroups, group) &&
			!isClusterScoped(rule) && matchesResource(rule, resource)
	})
}

func matchesScope(rule webhookRule, scope admissionregistrationv1.ScopeType) bool {
	return rule.Scope == nil || *rule.Scope == admissionregistrationv1.AllScopes || *rule.Scope == scope
}

// matchesResource reports whether a webhook rule matches a resource.
func matchesResource(rule webhookRule, resource string) bool {
	return slices.ContainsFunc(rule.Resources, func(r string) bool { return installation.MatchesPattern(r, resource) })
}

// includes reports whether a webhook rule matches one of the operations.
func includes(rule webhookRule, operations ...admissionregistrationv1.OperationType) bool {
	return slices.ContainsFunc(rule.Operations, func(o admissionregistrationv1.OperationType) bool {
		return o == admissionregistrationv1.OperationAll || slices.Contains(operations, o)
	})
}

// clusterResources are the cluster-scoped resources in systemGroups.
var clusterResources = []string{"namespaces", "nodes", "persistentvolumes", "clusterroles", "clusterrolebindings"}

// isClusterScoped reports whether a webhook rule matches only cluster-scoped resources.
func isClusterScoped(rule webhookRule) bool {
	if rule.Scope != nil && *rule.Scope == admissionregistrationv1.ClusterScope {
		return true
	}
	return !slices.ContainsFunc(rule.Resources, func(r string) bool {
		parent, _, _ := strings.Cut(r, "/")
		return !slices.Contains(clusterResources, parent)
	})
}
