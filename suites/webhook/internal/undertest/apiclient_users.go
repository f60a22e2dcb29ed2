package undertest

import (
	"context"
	"net/http"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// setupUser returns the user that prepares the API server for steps. No webhook is called for it.
func setupUser() check.User {
	return check.User{Username: "gatehouse-setup", Groups: []string{"system:masters"}}
}

// unobserved is a target whose administrator no webhook sees. The runner prepares and cleans up with it.
type unobserved struct {
	target.Target
	writes *writeTimes
}

func (t unobserved) RESTConfig() *rest.Config {
	config := t.writes.record(t.Target.RESTConfig())
	config.Impersonate = rest.ImpersonationConfig{UserName: setupUser().Username, Groups: setupUser().Groups}
	return config
}

// allows reports whether a service account may make a request.
func (a *api) allows(
	ctx context.Context, account manifests.Account, request authorizationv1.ResourceAttributes,
) (bool, error) {
	const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
	user := workloads.Account(account.Namespace, account.Name)
	spec := Object{
		"user": user.Username, "groups": append(user.Groups, "system:authenticated"), "resourceAttributes": request,
	}
	answer := a.prepare(ctx, http.MethodPost, path, Object{"spec": spec})
	return edit.Get(answer.Fields(), "status", "allowed") == true, answer.Err()
}

func newBinding(role string, subjects ...Object) Object {
	return Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
		"metadata": Object{"name": "gatehouse:" + role}, "roleRef": Object{"kind": "ClusterRole", "name": role},
		"subjects": subjects}
}
