package apiclient

import (
	"context"
	"net/http"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// SetupUser returns the user as which Gatehouse creates and removes the objects that its test
// requests need. A match condition excludes this user from the admission webhooks under test.
func SetupUser() check.User {
	return check.User{Username: "gatehouse-setup", Groups: []string{"system:masters"}}
}

// Unobserved returns the target with a RESTConfig that impersonates SetupUser, so that the
// admission webhooks do not see its requests. LastWrite includes its writes.
func (c *Client) Unobserved() target.Target { return unobserved{c.target, c.writes} }

type unobserved struct {
	target.Target
	writes *writeTimes
}

func (t unobserved) RESTConfig() *rest.Config {
	config := t.writes.record(t.Target.RESTConfig())
	config.Impersonate = rest.ImpersonationConfig{UserName: SetupUser().Username, Groups: SetupUser().Groups}
	return config
}

// Allows reports whether a service account may make a request.
func (c *Client) Allows(
	ctx context.Context, serviceAccount installation.ServiceAccount, request authorizationv1.ResourceAttributes,
) (bool, error) {
	const path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
	user := workloads.ServiceAccount(serviceAccount.Namespace, serviceAccount.Name)
	spec := Object{
		"user": user.Username, "groups": append(user.Groups, "system:authenticated"), "resourceAttributes": request,
	}
	response := c.Do(ctx, http.MethodPost, path, Object{"spec": spec})
	return edit.Get(response.Fields(), "status", "allowed") == true, response.Err()
}

// NewBinding returns a ClusterRoleBinding for a ClusterRole.
func NewBinding(role string, subjects ...Object) Object {
	return Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
		"metadata": Object{"name": "gatehouse:" + role}, "roleRef": Object{"kind": "ClusterRole", "name": role},
		"subjects": subjects}
}
