package match

import (
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
)

// HasRuleFor reports whether any webhook rule, or any resource rule of a policy, includes an API
// group.
func HasRuleFor(configurations lookup.Configurations, group string) bool {
	var rules []admissionregistrationv1.RuleWithOperations
	for _, configuration := range configurations.MutatingWebhooks() {
		for _, webhook := range configuration.Webhooks {
			rules = append(rules, webhook.Rules...)
		}
	}
	for _, configuration := range configurations.ValidatingWebhooks() {
		for _, webhook := range configuration.Webhooks {
			rules = append(rules, webhook.Rules...)
		}
	}
	addConstraints := func(constraints *admissionregistrationv1.MatchResources) {
		if constraints != nil {
			for _, rule := range constraints.ResourceRules {
				rules = append(rules, rule.RuleWithOperations)
			}
		}
	}
	for _, policy := range configurations.MutatingPolicies() {
		addConstraints(policy.Spec.MatchConstraints)
	}
	for _, policy := range configurations.ValidatingPolicies() {
		addConstraints(policy.Spec.MatchConstraints)
	}
	return slices.ContainsFunc(rules, func(rule admissionregistrationv1.RuleWithOperations) bool {
		return slices.Contains(rule.APIGroups, group) || slices.Contains(rule.APIGroups, "*")
	})
}
