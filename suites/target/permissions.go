package target

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"
)

// permission is a set of verbs for resources in all namespaces.
type permission struct {
	verbs     []string
	resources []string // as RESOURCE.GROUP, or paths that begin with a slash
}

// permissions returns the permissions that the conformance suite needs. The wildcards at the end
// are necessary because cases define resources in new API groups and grant their users all
// permissions. The other entries only let the error name specific missing permissions.
func permissions() []permission {
	const admission, rbac = ".admissionregistration.k8s.io", ".rbac.authorization.k8s.io"
	return []permission{
		{verbs: []string{"get", "list", "create", "update", "patch", "delete"}, resources: []string{
			"validatingwebhookconfigurations" + admission, "mutatingwebhookconfigurations" + admission,
			"validatingadmissionpolicies" + admission, "validatingadmissionpolicybindings" + admission,
			"mutatingadmissionpolicies" + admission, "mutatingadmissionpolicybindings" + admission,
			"clusterroles" + rbac, "clusterrolebindings" + rbac, "customresourcedefinitions.apiextensions.k8s.io",
			"namespaces", "nodes", "configmaps", "secrets", "pods", "leases.coordination.k8s.io",
		}},
		{verbs: []string{"bind", "escalate"}, resources: []string{"clusterroles" + rbac}},
		{verbs: []string{"impersonate"}, resources: []string{"users", "groups", "serviceaccounts"}},
		{verbs: []string{"*"}, resources: []string{"*.*", "/*"}},
	}
}

// checkPermissions returns an error that lists the permissions that the user lacks. Without them,
// cases would fail although the server is conformant.
func checkPermissions(ctx context.Context, client kubernetes.Interface) error {
	wildcards := map[string]string{"*.*": "all resources", "/*": "all non-resource URLs"}
	var missing []string
	for _, p := range permissions() {
		for _, resource := range p.resources {
			var verbs []string
			for _, verb := range p.verbs {
				allowed, err := isAllowed(ctx, client, verb, resource)
				if apierrors.IsNotFound(err) { // SelfSubjectAccessReview is not served, so skip the check
					return nil
				} else if err != nil {
					return fmt.Errorf("check the user's permissions: %w", err)
				}
				if !allowed {
					verbs = append(verbs, verb)
				}
			}
			if len(verbs) > 0 {
				missing = append(missing, cmp.Or(wildcards[resource], resource)+": "+strings.Join(verbs, ", "))
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("permissions are missing: the suite needs the role cluster-admin\n  %s",
		strings.Join(missing, "\n  "))
}

func isAllowed(ctx context.Context, client kubernetes.Interface, verb, resource string) (bool, error) {
	review := &authorizationv1.SelfSubjectAccessReview{}
	if strings.HasPrefix(resource, "/") {
		review.Spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Verb: verb, Path: resource}
	} else {
		gr := schema.ParseGroupResource(resource)
		review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
			Verb: verb, Group: gr.Group, Resource: gr.Resource,
		}
	}
	review, err := client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	return err == nil && review.Status.Allowed, err
}
