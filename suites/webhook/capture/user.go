package capture

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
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
// rules. It grants nothing else, because webhooks may ask what the user can do. It grants nothing on
// a shared cluster, where a real person may have this name.
func authorizeUser(ctx context.Context, api *apiClient, in Input) error {
	user := in.Config.Samples.User
	if user == nil || in.IsSharedCluster {
		return nil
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

// retryAsControllers sends an update that the webhook denied again, as those who remove finalizers:
// the garbage collector, and the project's service account if it can update the resource. If the
// webhook allows them, it only protects the object from users, and their call replaces the denied one.
func (s *sender) retryAsControllers(ctx context.Context, denied *Call) {
	users := []map[string]any{controllerUser("generic-garbage-collector")}
	if own := accountUser(s.manifests.WebhookAccount()); s.env.api.canUpdate(ctx, own, denied) {
		users = append(users, own)
	}
	var retry *Call
	for _, user := range users {
		unrecorded := &sender{env: s.env}
		if retry = unrecorded.send(ctx, change{edit: setUser(user)}.apply(denied)); !retry.Allowed() {
			return
		}
	}
	denied.Review, denied.Exchange = retry.Review, retry.Exchange
}

// canUpdate reports whether the API server lets a user update or patch the objects of a call.
func (a *apiClient) canUpdate(ctx context.Context, user map[string]any, c *Call) bool {
	return slices.ContainsFunc([]string{"update", "patch"}, func(verb string) bool {
		attributes := authorizationv1.ResourceAttributes{
			Verb: verb, Group: c.Resource().Group, Resource: c.Resource().Resource, Namespace: namespaceOf(c.Review),
		}
		spec := map[string]any{"user": user["username"], "groups": user["groups"], "resourceAttributes": attributes}
		answer, err := a.doOK(ctx, http.MethodPost, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
			map[string]any{"spec": spec})
		if err != nil {
			return false
		}
		isAllowed, _, _ := unstructured.NestedBool(answer.object.Object, "status", "allowed")
		return isAllowed
	})
}
