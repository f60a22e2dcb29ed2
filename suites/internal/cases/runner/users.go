package runner

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// GrantAll binds a user or a group to cluster-admin, for as long as the server runs. The binding
// has a fixed name, so only the first call on a server grants anything.
func (s *Runner) GrantAll(ctx context.Context, subject rbacv1.Subject) error {
	bindings := client.Resource{GroupVersionResource: rbacv1.SchemeGroupVersion.WithResource("clusterrolebindings")}
	_, err := s.client.Post(ctx, bindings.Path("", "", ""), rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: format.DefaultUser},
		Subjects:   []rbacv1.Subject{subject},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
	})
	if err != nil && cluster.CodeOf(err) != http.StatusConflict {
		return fmt.Errorf("give all permissions to %s: %w", subject.Name, err)
	}
	return s.waitUntilEffective(ctx, bindings.GroupResource())
}

// users grants RBAC permissions to the users that the steps of a case impersonate.
type users struct {
	runner   *Runner
	caseName string
	left     *leftovers
	effects  *pendingEffects
	known    []format.User
}

// grant gives a user the permissions that the step lists, and waits until they are in effect. It
// does nothing if the user already has them.
func (u *users) grant(ctx context.Context, who *format.User) error {
	if who == nil || slices.Contains(who.Groups, user.SystemPrivilegedGroup) {
		return nil
	}
	samePermissions := func(k format.User) bool { return k.Name == who.Name && reflect.DeepEqual(k.Allow, who.Allow) }
	if slices.ContainsFunc(u.known, samePermissions) {
		return nil
	}
	rules, err := policyRules(who.Allow)
	if err == nil && len(rules) > 0 {
		err = u.bind(ctx, who.Name, rules)
	}
	if err != nil {
		return fmt.Errorf("user %s: %w", who.Name, err)
	}
	u.known = append(u.known, *who)
	return nil
}

// policyRules returns the RBAC rules of a user. If the fixture does not list any, the user may do
// everything.
func policyRules(allow []format.Object) ([]rbacv1.PolicyRule, error) {
	if allow == nil {
		return []rbacv1.PolicyRule{
			{Verbs: []string{rbacv1.VerbAll}, APIGroups: []string{rbacv1.APIGroupAll},
				Resources: []string{rbacv1.ResourceAll}},
			{Verbs: []string{rbacv1.VerbAll}, NonResourceURLs: []string{rbacv1.NonResourceAll}},
		}, nil
	}
	rules := make([]rbacv1.PolicyRule, len(allow))
	for i, rule := range allow {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(rule, &rules[i],
			true); err != nil {
			return nil, fmt.Errorf("allow[%d]: %w", i, err)
		}
	}
	return rules, nil
}

// bind creates a cluster role for a user and binds it.
func (u *users) bind(ctx context.Context, name string, rules []rbacv1.PolicyRule) error {
	meta := metav1.ObjectMeta{Name: fmt.Sprintf("%s-user-%d", u.caseName, len(u.known)+1),
		Labels: u.runner.target.Labels()}
	version := rbacv1.SchemeGroupVersion
	role := rbacv1.ClusterRole{TypeMeta: metav1.TypeMeta{APIVersion: version.String(), Kind: "ClusterRole"},
		ObjectMeta: meta, Rules: rules}
	binding := rbacv1.ClusterRoleBinding{
		TypeMeta: metav1.TypeMeta{APIVersion: version.String(), Kind: "ClusterRoleBinding"}, ObjectMeta: meta,
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: name}},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: meta.Name},
	}
	if err := u.runner.checkDeletable(role.Kind, binding.Kind); err != nil {
		return err
	}
	roles := client.Resource{GroupVersionResource: version.WithResource("clusterroles")}
	bindings := client.Resource{GroupVersionResource: version.WithResource("clusterrolebindings")}
	for _, made := range []struct {
		client.Resource
		object runtime.Object
	}{{roles, &role}, {bindings, &binding}} {
		if _, err := u.runner.client.ResourceOf(ctx, made.object.GetObjectKind().GroupVersionKind()); err != nil {
			return err
		}
		u.left.addExpected(made.Path("", meta.Name, ""))
		if _, err := u.runner.client.Post(ctx, made.Path("", "", ""), made.object); err != nil {
			return err
		}
	}
	if err := u.effects.waitFor(ctx, roles.GroupResource(), bindings.GroupResource()); err != nil {
		return fmt.Errorf("wait until its permissions take effect: %w", err)
	}
	return nil
}
