package capture

import (
	"context"
	"fmt"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// impersonate makes all requests as a user until stop is called. A nil user is the administrator.
func (a *apiClient) impersonate(user *config.User) (stop func()) {
	previous := a.user
	a.user = user
	return func() { a.user = previous }
}

// authorizeUser lets samples.user read and write the resources of the samples and of the webhooks'
// rules. It grants nothing else, because webhooks may ask what the user can do.
func authorizeUser(ctx context.Context, api *apiClient, in Input) error {
	user := in.Config.Samples.User
	if user == nil {
		return nil
	}
	if user.Username == accountUser(in.Manifests.WebhookAccount())["username"] {
		return &UsageError{fmt.Errorf("%s: samples.user.username: %q is the service account of the webhook, "+
			"whose requests the check ignores: use another user", in.Config.Path, user.Username)}
	}
	isUsed := map[schema.GroupResource]bool{}
	for _, r := range api.resources {
		isMatched := func(h *manifests.Webhook) bool { return h.MatchesResource(r.GroupVersionResource) }
		isSample := func(s *Sample) bool { return !s.Setup && s.Object.GroupVersionKind() == r.kind }
		if slices.ContainsFunc(in.Manifests.Webhooks, isMatched) || slices.ContainsFunc(in.Samples, isSample) {
			isUsed[schema.GroupResource{Group: r.Group, Resource: r.parent()}] = true
		}
	}
	var rules []rbacv1.PolicyRule
	for _, r := range api.resources {
		if isUsed[schema.GroupResource{Group: r.Group, Resource: r.parent()}] {
			rules = append(rules, rbacv1.PolicyRule{
				APIGroups: []string{r.Group}, Resources: []string{r.Resource},
				Verbs: []string{"get", "create", "update", "patch", "delete", "deletecollection"},
			})
		}
	}
	if slices.ContainsFunc(rules, func(r rbacv1.PolicyRule) bool { return r.APIGroups[0] == rbacv1.GroupName }) {
		rules = append(rules, rbacv1.PolicyRule{ // otherwise users can grant only their own permissions
			APIGroups: []string{rbacv1.GroupName}, Resources: []string{"roles", "clusterroles"},
			Verbs: []string{"bind", "escalate"},
		})
	}
	const name = "gatehouse-samples-user"
	for _, fields := range []map[string]any{
		{"kind": "ClusterRole", "rules": rules},
		{
			"kind": "ClusterRoleBinding", "roleRef": rbacv1.RoleRef{Kind: "ClusterRole", Name: name},
			"subjects": []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user.Username}},
		},
	} {
		object := &unstructured.Unstructured{Object: fields}
		object.SetAPIVersion(rbacv1.SchemeGroupVersion.String())
		object.SetName(name)
		if err := api.install(ctx, object); err != nil {
			return fmt.Errorf("create the %s for samples.user: %w", object.GetKind(), err)
		}
	}
	return nil
}

// protectsFromUsers reports whether a webhook denied an update only because of the user. It must
// let the garbage collector make the update. It must also let other controllers make it, unless it
// allows no request of the user for this resource.
func (s *sender) protectsFromUsers(ctx context.Context, denied *Call) bool {
	allows := func(user map[string]any) bool {
		unrecorded := &sender{env: s.env}
		return unrecorded.send(ctx, change{edit: setUser(user)}.apply(denied)).Allowed()
	}
	isOpen := denied.Base.Allowed() || slices.ContainsFunc(s.calls, func(c *Call) bool {
		return c.Webhook == denied.Webhook && c.Resource() == denied.Resource() && c.IsFromAPIServer() && c.Allowed()
	})
	return allows(controllerUser("generic-garbage-collector")) &&
		(!isOpen || allows(accountUser(manifests.Account{Namespace: plainNamespace, Name: "controller"})))
}
