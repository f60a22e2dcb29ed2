package footprint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

func typeOf(h *manifests.Webhook) string {
	switch {
	case h.IsConversion:
		return "conversion webhook"
	case h.Mutating:
		return "mutating webhook"
	}
	return "validating webhook"
}

// setting is what webhooks must have in common to share a topic.
type setting struct{ noun, where, onlyIf, outage, servers string }

// webhookTopics returns a topic for each group of webhooks that differ only in their rules.
func webhookTopics(run Run) (topics []reports.Topic) {
	var settings []setting
	groups := map[setting][]*manifests.Webhook{}
	for _, h := range run.Manifests.AllWebhooks() {
		if h.Origin == manifests.Deleted {
			continue
		}
		namespaces := run.Redactor.ServerText(where(run.Manifests, h))
		s := setting{typeOf(h), namespaces, onlyIf(h, run.Redactor), outage(h), servers(run.Manifests, h)}
		if groups[s] == nil {
			settings = append(settings, s)
		}
		groups[s] = append(groups[s], h)
	}
	for _, s := range settings {
		topics = append(topics, webhookTopic(s, groups[s], run))
	}
	return topics
}

func webhookTopic(s setting, webhooks []*manifests.Webhook, run Run) reports.Topic {
	const maxInTitle = 2
	var names []string
	for _, h := range webhooks {
		names = append(names, h.QualifiedName())
	}
	topic := reports.Topic{Title: reports.Count(len(names), s.noun) + ": " + reports.Some(names, maxInTitle)}
	if webhooks[0].IsConversion {
		topic.Add("while down", s.outage, s.servers)
		return topic
	}
	topic.Add("sees", linesOr(requestsOf(run.Manifests, webhooks), "nothing: no rule can match a request")...)
	topic.Add("where", s.where)
	topic.Add("only for", s.onlyIf)
	topic.Add("while down", s.outage, s.servers)
	denied, changed := run.Answers.denied(webhooks), run.Answers.changed(webhooks)
	if !slices.ContainsFunc(webhooks, func(h *manifests.Webhook) bool { return run.Answers[h] != nil }) {
		denied = []string{"not known: no request of this run got an answer"}
	} else if webhooks[0].Mutating {
		topic.Add("changed", linesOr(changed, "nothing")...)
	}
	topic.Add("denied", linesOr(denied, "nothing")...)
	return topic
}

// linesOr returns the lines, or the fallback if the list is empty.
func linesOr(lines []string, fallback string) []string {
	if len(lines) == 0 {
		return []string{fallback}
	}
	return lines
}

// requestsOf returns a line for each set of operations in the rules of some webhooks.
func requestsOf(set *manifests.Installation, webhooks []*manifests.Webhook) (lines []string) {
	byOperations := map[string]map[string]sets.Set[string]{}
	add := func(h *manifests.Webhook, rules []admissionregistrationv1.RuleWithOperations, condition string) {
		for _, rule := range rules {
			operations := condition + operationsOf(rule)
			for _, named := range lint.MatchableResources(set, h, rule) {
				if byOperations[operations] == nil {
					byOperations[operations] = map[string]sets.Set[string]{}
				}
				insert(byOperations[operations], named.Group, named.Resource)
			}
		}
	}
	for _, h := range webhooks {
		if h.IsStored() {
			add(h, h.Rules, "")
		}
		add(h, h.SetupRules, "while your setup exists: ")
	}
	for _, operations := range slices.Sorted(maps.Keys(byOperations)) {
		lines = append(lines, operations+" "+byGroup(byOperations[operations]))
	}
	return lines
}

// operationsOf returns the beginning of the line for a rule, such as "CREATE, UPDATE of".
func operationsOf(rule admissionregistrationv1.RuleWithOperations) string {
	var names []string
	for _, operation := range sets.List(sets.New(rule.Operations...)) {
		names = append(names, string(operation))
	}
	if slices.Contains(names, "*") {
		names = []string{"all operations"}
	}
	text := strings.Join(names, ", ") + " of"
	if rule.Scope != nil && *rule.Scope != admissionregistrationv1.AllScopes {
		text += " (scope " + string(*rule.Scope) + ")"
	}
	return text
}

// where says in which namespaces a webhook is called.
func where(set *manifests.Installation, h *manifests.Webhook) string {
	if h.IsConversion {
		return ""
	}
	text := "all namespaces"
	if selector := selectorText(h.NamespaceSelector); selector != "" {
		text = "namespaces " + selector
	}
	add := func(namespace, name string) {
		if lint.CoversNamespace(set, h, namespace) {
			text += "; INCLUDING " + name
		} else {
			text += "; not " + name
		}
	}
	add(metav1.NamespaceSystem, metav1.NamespaceSystem)
	if ref := h.ClientConfig.Service; ref != nil && ref.Namespace != metav1.NamespaceSystem {
		add(ref.Namespace, "its own, "+ref.Namespace)
	}
	return text
}

// selectorText returns a selector in words, such as "with the label a=b and without the label c", or "" if it selects
// everything.
func selectorText(selector *metav1.LabelSelector) string {
	selector = cmp.Or(selector, &metav1.LabelSelector{})
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(selector.MatchLabels)) {
		parts = append(parts, "with the label "+key+"="+selector.MatchLabels[key])
	}
	for _, r := range selector.MatchExpressions {
		text := "with the label " + r.Key
		if r.Operator == metav1.LabelSelectorOpNotIn || r.Operator == metav1.LabelSelectorOpDoesNotExist {
			text = "without the label " + r.Key
		}
		if len(r.Values) > 0 {
			text += "=" + reports.JoinOr(r.Values)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " and ")
}

// onlyIf says what else a request needs to reach a webhook, or returns "".
func onlyIf(h *manifests.Webhook, redactor secrets.Redactor) string {
	var conditions []string
	if selector := selectorText(h.ObjectSelector); selector != "" {
		conditions = append(conditions, "an object "+redactor.ServerText(selector))
	}
	for _, condition := range h.MatchConditions {
		conditions = append(conditions, "requests with "+cut(redactor.Text(condition.Expression)))
	}
	return strings.Join(conditions, ", and ")
}

// outage says what happens to the requests of a webhook that does not answer.
func outage(h *manifests.Webhook) string {
	switch {
	case h.IsConversion:
		return "each read and write of these resources that needs another version FAILS"
	case h.FailsClosed():
		return fmt.Sprintf("these requests FAIL, after up to %s", h.Timeout())
	}
	return fmt.Sprintf("these requests pass without the webhook (failurePolicy Ignore), after up to %s", h.Timeout())
}

// servers says how many pods serve a webhook, and what protects them from evictions.
func servers(set *manifests.Installation, h *manifests.Webhook) string {
	if h.ClientConfig.Service == nil {
		return "its server is at a URL: " + h.ServerName()
	}
	var parts []string
	for _, w := range set.WorkloadsOf(h.ClientConfig.Service) {
		parts = append(parts, fmt.Sprintf("%s %s has %s and %s", w.Kind, w.Name, replicas(set, w), budget(set, w)))
	}
	return cmp.Or(strings.Join(parts, "; "), "the manifests have no workload for its Service")
}

func replicas(set *manifests.Installation, w manifests.Workload) string {
	if w.Kind == "DaemonSet" {
		return "a pod on each node"
	}
	for _, o := range set.Installed {
		spec := func(path ...string) any { return edit.Path{"spec"}.Child(path...).Get(o.Object) }
		isTarget := spec("scaleTargetRef", "kind") == w.Kind && spec("scaleTargetRef", "name") == w.Name
		if o.GetKind() == "HorizontalPodAutoscaler" && isTarget && set.NamespaceOf(o) == w.Namespace {
			return fmt.Sprintf("%v to %v replicas", cmp.Or[any](spec("minReplicas"), 1), spec("maxReplicas"))
		}
	}
	count, isSet := edit.Path{"spec", "replicas"}.Get(w.Object.Object).(int64)
	if !isSet {
		count = 1
	}
	return reports.Count(int(count), "replica")
}

func budget(set *manifests.Installation, w manifests.Workload) string {
	for _, o := range set.Installed {
		var b policyv1.PodDisruptionBudget
		if o.GetKind() != "PodDisruptionBudget" || set.NamespaceOf(o) != w.Namespace ||
			runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &b) != nil { // a finding says so
			continue
		}
		switch {
		case b.Spec.Selector == nil || !manifests.Selects(b.Spec.Selector, w.Template.Labels):
		case b.Spec.MinAvailable != nil:
			return "a disruption budget with minAvailable " + b.Spec.MinAvailable.String()
		case b.Spec.MaxUnavailable != nil:
			return "a disruption budget with maxUnavailable " + b.Spec.MaxUnavailable.String()
		}
	}
	return "no disruption budget"
}
