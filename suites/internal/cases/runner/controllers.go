package runner

import (
	"context"
	"net/http"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// isFromController reports whether a review is for a request that a component of a cluster
// sent, and not the step's user. Controllers, the scheduler and kubelets write objects of a case at
// any time, and the case's webhooks are called for that too.
func (s *Runner) isFromController(ctx context.Context, review map[string]any, sender *format.User) (bool, error) {
	name, _, _ := unstructured.NestedString(review, "request", "userInfo", "username")
	switch {
	case !strings.HasPrefix(name, "system:"), name == user.APIServerUser, name == user.Anonymous:
		return false, nil
	case sender != nil && name == sender.Name:
		return false, nil
	}
	own, err := s.username(ctx) // the suite's own user can start with "system:" too
	return own != "" && name != own, err
}

// findUsername returns the name of the suite's own user, or "" if the server rejects or does not
// serve SelfSubjectReviews.
func (s *Runner) findUsername(ctx context.Context) (string, error) {
	reviews := client.Resource{GroupVersionResource: authenticationv1.SchemeGroupVersion.WithResource("selfsubjectreviews")}
	got, err := s.client.Do(ctx, &client.Request{
		Method: http.MethodPost, Path: reviews.Path("", "", ""), ContentType: runtime.ContentTypeJSON, Body: []byte("{}"),
	})
	if err != nil {
		return "", err
	}
	return got.Field("status", "userInfo", "username"), nil
}
