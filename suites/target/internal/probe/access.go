package probe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// clusterRoleProbe waits for cluster roles and their bindings.
func clusterRoleProbe(s *sentinels) probe {
	return accessProbe(s, clusterRoles, "ClusterRole", clusterRoleBindings, "")
}

// roleProbe waits for roles and their bindings.
func roleProbe(s *sentinels) probe { return accessProbe(s, roles, "Role", roleBindings, s.name) }

// accessProbe waits for roles and bindings. In each round, the role allows access to a ConfigMap named like the
// token, and the binding grants the role to a new user.
func accessProbe(
	s *sentinels, roles schema.GroupVersionResource, role string, bindings schema.GroupVersionResource, namespace string,
) probe {
	return probe{
		name: roles.Resource,
		write: func(ctx context.Context, worker, token string) error {
			err := s.write(ctx, roles, role, namespace, s.sentinel(worker), map[string]any{
				"rules": []any{map[string]any{
					"apiGroups": []any{""}, "resources": []any{configMaps.Resource}, "resourceNames": []any{token},
					"verbs": []any{"get"},
				}},
			})
			if err != nil {
				return err
			}
			return s.write(ctx, bindings, role+"Binding", namespace, s.sentinel(worker), map[string]any{
				"roleRef": map[string]any{"apiGroup": rbacv1.GroupName, "kind": role, "name": s.sentinel(worker)},
				"subjects": []any{
					map[string]any{"apiGroup": rbacv1.GroupName, "kind": "User", "name": s.user(worker, token)},
				},
			})
		},
		check: func(ctx context.Context, worker, token string) (bool, string) {
			err := s.readAsUser(ctx, worker, token)
			return apierrors.IsNotFound(err), fmt.Sprint(err)
		},
		discard: func(ctx context.Context, worker string) error {
			return s.delete(ctx, namespace, worker, roles, bindings)
		},
	}
}

func (s *sentinels) user(worker, token string) string { return s.sentinel(worker) + ":" + token }

// readAsUser gets a ConfigMap as the user of a round, by impersonation, which cases use too. The
// ConfigMap does not exist, so NotFound means that the user is authorized.
func (s *sentinels) readAsUser(ctx context.Context, worker, token string) error {
	return s.asCase.Send(ctx, &client.Request{
		Method: http.MethodGet, Path: "/api/v1/namespaces/" + s.name + "/configmaps/" + token,
		User: &client.User{Username: s.user(worker, token)},
	}).Err()
}

// TryUsers finds out whether cases can impersonate users. It grants a role to a new user, and
// returns the error message if that user's requests stay forbidden. Otherwise it returns "", even
// if the role cannot be created: the cases report that error.
func (p *Prober) TryUsers(ctx context.Context) (denial string) {
	tried := clusterRoleProbe(p.sentinels)
	tried.check = func(ctx context.Context, worker, token string) (bool, string) {
		err := p.sentinels.readAsUser(ctx, worker, token)
		if apierrors.IsForbidden(err) {
			denial = err.Error()
		}
		return apierrors.IsNotFound(err), denial
	}
	if errors.Is(p.tryProbe(ctx, tried, setupTimeout), errOtherResponse) {
		return denial
	}
	return ""
}

// priorityProbe waits for priority classes. The value of a class cannot change, so each round
// creates a new class. The Priority plugin finds classes only in its cache.
func priorityProbe(s *sentinels) probe {
	last := "" // rounds do not run in parallel
	return probe{
		name: "priorityclasses",
		write: func(ctx context.Context, worker, token string) error {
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
		check: func(ctx context.Context, worker, token string) (bool, string) {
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
