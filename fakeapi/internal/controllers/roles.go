package controllers

import (
	"context"
	"errors"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applyrbacv1 "k8s.io/client-go/applyconfigurations/rbac/v1"
	rbacv1client "k8s.io/client-go/kubernetes/typed/rbac/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// aggregateRoles sets the rules of all ClusterRoles that have an aggregationRule, as
// k8s.io/kubernetes/pkg/controller/clusterroleaggregation does. One task handles all roles, so that
// their resource versions are the same in each run.
func (b *Builtin) aggregateRoles(ctx context.Context, _ task) error {
	const serviceAccount = "clusterrole-aggregation-controller"
	roles, err := list[rbacv1.ClusterRole](ctx, b, "")
	if err != nil {
		return err
	}
	client, err := rbacv1client.NewForConfigAndClient(b.as(serviceAccount))
	if err != nil {
		return err
	}
	var failures []error
	var isWritten bool
	for _, role := range roles {
		rules := registry.AggregatedRules(role, roles)
		if slices.EqualFunc(rules, role.Rules, registry.SameRule) {
			continue
		}
		configuration := applyrbacv1.ClusterRole(role.Name)
		for _, rule := range rules {
			configuration.WithRules(&applyrbacv1.PolicyRuleApplyConfiguration{
				Verbs: rule.Verbs, APIGroups: rule.APIGroups, Resources: rule.Resources,
				ResourceNames: rule.ResourceNames, NonResourceURLs: rule.NonResourceURLs,
			})
		}
		applied, err := client.ClusterRoles().Apply(ctx, configuration,
			metav1.ApplyOptions{FieldManager: serviceAccount, Force: true})
		failures = append(failures, err)
		isWritten = isWritten || (err == nil && applied.ResourceVersion != role.ResourceVersion)
	}
	if isWritten {
		return nil // a write starts another round, which also repeats the writes that failed
	}
	return errors.Join(failures...)
}
