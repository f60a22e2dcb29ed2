package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/gatehouse-dev/gatehouse/fixtures"
)

// users grants the users of a case their rights.
type users struct {
	server   *Server
	caseName string
	left     *leftovers
	known    []fixtures.User
}

// grant grants a user its rights and waits until they are in effect. It does nothing if the user
// already has them.
func (u *users) grant(ctx context.Context, who *fixtures.User) error {
	if who == nil || slices.Contains(who.Groups, user.SystemPrivilegedGroup) {
		return nil
	}
	sameRights := func(k fixtures.User) bool { return k.Name == who.Name && reflect.DeepEqual(k.Allow, who.Allow) }
	if slices.ContainsFunc(u.known, sameRights) {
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
func policyRules(allow []fixtures.Object) ([]rbacv1.PolicyRule, error) {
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
		Labels: u.server.target.Labels()}
	version := rbacv1.SchemeGroupVersion
	role := rbacv1.ClusterRole{TypeMeta: metav1.TypeMeta{APIVersion: version.String(), Kind: "ClusterRole"},
		ObjectMeta: meta, Rules: rules}
	binding := rbacv1.ClusterRoleBinding{
		TypeMeta: metav1.TypeMeta{APIVersion: version.String(), Kind: "ClusterRoleBinding"}, ObjectMeta: meta,
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: name}},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: meta.Name},
	}
	roles := resource{GroupVersionResource: version.WithResource("clusterroles")}
	bindings := resource{GroupVersionResource: version.WithResource("clusterrolebindings")}
	for _, made := range []struct {
		resource
		object any
	}{{roles, role}, {bindings, binding}} {
		u.left.addExpected(made.path("", meta.Name, ""))
		if _, err := u.server.client.post(ctx, made.path("", "", ""), made.object); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	if err := u.server.target.WaitUntilEffective(ctx, roles.GroupResource(), bindings.GroupResource()); err != nil {
		return fmt.Errorf("wait until its rights take effect: %w", err)
	}
	return nil
}

// post creates an object as the administrator.
func (c *client) post(ctx context.Context, path string, object any) (*answer, error) {
	body, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	a, err := c.do(ctx, &request{method: http.MethodPost, path: path, contentType: runtime.ContentTypeJSON, body: body})
	if err != nil {
		return nil, err
	}
	if !a.succeeded() {
		return nil, fmt.Errorf("POST %s: code %d: %s", path, a.code, a.problem())
	}
	return a, nil
}
