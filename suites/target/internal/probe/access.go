package probe

import (
	"context"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// clusterRoleProbe waits for cluster roles and their bindings.
func clusterRoleProbe(s *sentinels) probe {
	return accessProbe(s, "clusterroles", clusterRoles, "ClusterRole", clusterRoleBindings, "ClusterRoleBinding", "")
}

// roleProbe waits for roles and their bindings.
func roleProbe(s *sentinels) probe {
	return accessProbe(s, "roles", roles, "Role", roleBindings, "RoleBinding", s.name)
}

// accessProbe waits for roles and bindings. In each round, the role allows access to a resource
// named like the token, and the binding grants the role to a user of that name.
func accessProbe(
	s *sentinels, name string, roles schema.GroupVersionResource, role string,
	bindings schema.GroupVersionResource, binding, namespace string,
) probe {
	const group = "settle.gatehouse.dev"
	return probe{
		name: name,
		write: func(ctx context.Context, lane, token string) error {
			err := s.write(ctx, roles, role, namespace, s.sentinel(lane), map[string]any{
				"rules": []any{map[string]any{
					"apiGroups": []any{group}, "resources": []any{name}, "resourceNames": []any{token},
					"verbs": []any{"get"},
				}},
			})
			if err != nil {
				return err
			}
			return s.write(ctx, bindings, binding, namespace, s.sentinel(lane), map[string]any{
				"roleRef": map[string]any{"apiGroup": rbacv1.GroupName, "kind": role, "name": s.sentinel(lane)},
				"subjects": []any{map[string]any{"apiGroup": rbacv1.GroupName, "kind": "User",
					"name": group + ":" + token}},
			})
		},
		check: func(ctx context.Context, lane, token string) (bool, string) {
			attributes := map[string]any{"group": group, "resource": name, "name": token, "verb": "get"}
			if namespace != "" {
				attributes["namespace"] = namespace
			}
			review := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": accessReviews.GroupVersion().String(), "kind": "SubjectAccessReview",
				"spec": map[string]any{"user": group + ":" + token, "resourceAttributes": attributes},
			}}
			answer, err := s.client.Resource(accessReviews).Create(ctx, review, metav1.CreateOptions{})
			if err != nil {
				return false, err.Error()
			}
			allowed, _, _ := unstructured.NestedBool(answer.Object, "status", "allowed")
			return allowed, "access is not allowed"
		},
	}
}

// priorityProbe waits for priority classes. The value of a class cannot change, so each round
// creates a new class. The Priority plugin finds classes only in its cache.
func priorityProbe(s *sentinels) probe {
	last := "" // rounds do not run in parallel
	return probe{
		name: "priorityclasses",
		write: func(ctx context.Context, lane, token string) error {
			name := s.sentinel(token)
			if err := s.write(ctx, priorityClasses, "PriorityClass", "",
				name, map[string]any{"value": int64(1)}); err != nil {
				return err
			}
			if last != "" {
				// If this fails, the class is deleted at the end of the run.
				_ = s.client.Resource(priorityClasses).Delete(ctx, last, metav1.DeleteOptions{})
			}
			last = name
			return nil
		},
		check: func(ctx context.Context, lane, token string) (bool, string) {
			pod := s.object("v1", "Pod", s.name, s.name, map[string]any{"spec": map[string]any{
				"priorityClassName": s.sentinel(token),
				"containers":        []any{map[string]any{"name": "none", "image": "none"}},
			}})
			_, err := s.client.Resource(pods).Namespace(s.name).Create(ctx, pod, dryRun)
			if err == nil {
				return true, ""
			}
			// Any other error comes from a later plugin or has nothing to do with the class.
			return !strings.Contains(err.Error(), s.sentinel(token)), err.Error()
		},
	}
}
