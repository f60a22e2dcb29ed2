package registry

import (
	"context"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/apiserver/pkg/authorization/union"
	"k8s.io/kubernetes/pkg/apis/rbac"
	"k8s.io/kubernetes/pkg/registry/rbac/validation"
	rbacauthorizer "k8s.io/kubernetes/plugin/pkg/auth/authorizer/rbac"
)

// Authorizer decides whether a user may make a request, and lists a user's permissions.
type Authorizer interface {
	authorizer.Authorizer
	authorizer.RuleResolver
}

// Authorizer returns an authorizer that uses the stored roles and bindings. It allows members of
// system:masters to do everything.
func (r *Registry) Authorizer() Authorizer {
	stored := storedRoles{r}
	roles := rbacauthorizer.New(stored, stored, stored, stored)
	either, err := union.New(
		union.NamedAuthorizer{AuthorizerName: "privileged",
			Authorizer: authorizerfactory.NewPrivilegedGroups(user.SystemPrivilegedGroup)},
		union.NamedAuthorizer{AuthorizerName: "rbac", Authorizer: roles},
	)
	if err != nil {
		panic(err) // New fails only for duplicate names
	}
	return struct {
		authorizer.Authorizer
		authorizer.RuleResolver
	}{either, roles}
}

// storedRoles gives the RBAC authorizer the roles and bindings in the store.
type storedRoles struct{ registry *Registry }

var (
	_ validation.RoleGetter               = storedRoles{}
	_ validation.RoleBindingLister        = storedRoles{}
	_ validation.ClusterRoleGetter        = storedRoles{}
	_ validation.ClusterRoleBindingLister = storedRoles{}
)

func (s storedRoles) GetRole(ctx context.Context, namespace, name string) (*rbacv1.Role, error) {
	role, err := storedObject[*rbacv1.Role](ctx, s.registry.Sources(), rbacv1.SchemeGroupVersion, "Role", namespace,
		name)
	return role, asListed(err, "role", name)
}

func (s storedRoles) GetClusterRole(ctx context.Context, name string) (*rbacv1.ClusterRole, error) {
	role, err := storedObject[*rbacv1.ClusterRole](ctx, s.registry.Sources(), rbacv1.SchemeGroupVersion, "ClusterRole",
		"", name)
	return role, asListed(err, "clusterrole", name)
}

// asListed changes a not-found error so that it names the role in the singular, as the listers of a
// kube-apiserver do. Access reviews show this message to users.
func asListed(err error, singular, name string) error {
	if apierrors.IsNotFound(err) {
		return apierrors.NewNotFound(rbacv1.Resource(singular), name)
	}
	return err
}

func (s storedRoles) ListRoleBindings(ctx context.Context, namespace string) ([]*rbacv1.RoleBinding, error) {
	stored, err := s.registry.Sources().ListObjects(ctx, rbacv1.SchemeGroupVersion.WithKind("RoleBinding"), namespace,
		labels.Everything())
	if err != nil {
		return nil, err
	}
	bindings := make([]*rbacv1.RoleBinding, len(stored))
	for i, object := range stored {
		bindings[i] = object.(*rbacv1.RoleBinding)
	}
	return bindings, nil
}

func (s storedRoles) ListClusterRoleBindings(context.Context) ([]*rbacv1.ClusterRoleBinding, error) {
	return s.registry.lists.clusterRoleBindings.of(s.registry, rbacv1.Resource("clusterrolebindings"),
		&rbac.ClusterRoleBinding{})
}

// AggregatedRules returns the RBAC rules that a ClusterRole should have. With an aggregationRule,
// these are the rules of the roles that it selects, without duplicates.
func AggregatedRules(role *rbacv1.ClusterRole, roles []*rbacv1.ClusterRole) []rbacv1.PolicyRule {
	if role.AggregationRule == nil {
		return role.Rules
	}
	var rules []rbacv1.PolicyRule
	for i := range role.AggregationRule.ClusterRoleSelectors {
		selector, err := metav1.LabelSelectorAsSelector(&role.AggregationRule.ClusterRoleSelectors[i])
		if err != nil {
			return role.Rules // the role was stored without validation
		}
		for _, from := range roles {
			if from.Name == role.Name || !selector.Matches(labels.Set(from.Labels)) {
				continue
			}
			for _, rule := range from.Rules {
				if !slices.ContainsFunc(rules, func(known rbacv1.PolicyRule) bool { return SameRule(known, rule) }) {
					rules = append(rules, rule)
				}
			}
		}
	}
	return rules
}

// SameRule reports whether two RBAC rules are equal.
func SameRule(a, b rbacv1.PolicyRule) bool {
	return slices.Equal(a.Verbs, b.Verbs) && slices.Equal(a.APIGroups, b.APIGroups) &&
		slices.Equal(a.Resources, b.Resources) &&
		slices.Equal(a.ResourceNames, b.ResourceNames) && slices.Equal(a.NonResourceURLs, b.NonResourceURLs)
}
