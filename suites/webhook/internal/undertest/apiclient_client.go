package undertest

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// api is a client of the API server.
type api struct {
	target target.Target
	// err is the first error of the environment.
	err       error
	client    *client.Client
	resources map[schema.GroupVersionKind]*check.Resource
	schemas   client.Schemas
	writes    *writeTimes
	// user makes the requests that name none.
	user *check.User
	// defaults has the default objects of namespaces by their paths, and replaced those that a user's object replaces.
	defaults, replaced map[string]Object
	// unconverted are the names of the CRDs whose conversion webhooks are not under test.
	unconverted []string
}

func newAPI(t target.Target) (*api, error) {
	writes := &writeTimes{}
	c, err := client.New(writes.record(t.RESTConfig()))
	return &api{target: t, client: c, writes: writes, defaults: map[string]Object{}, replaced: map[string]Object{}}, err
}

// send sends a request as a user.
func (a *api) send(ctx context.Context, user check.User, method, path string, body any) *client.Response {
	return a.client.Send(ctx, newRequest(user, method, path, body))
}

// newRequest returns a request of a user. The body of a PATCH request is a merge patch, unless the URL has a
// field manager.
func newRequest(user check.User, method, path string, body any) *client.Request {
	var data []byte
	if fields, isObject := body.(Object); body != nil && (!isObject || fields != nil) {
		data, _ = json.Marshal(body) // no error for API types
	}
	contentType := "application/json"
	if strings.Contains(path, "fieldManager=") {
		contentType = string(types.ApplyYAMLPatchType)
	} else if method == http.MethodPatch {
		contentType = string(types.MergePatchType)
	}
	return &client.Request{Method: method, Path: path, ContentType: contentType, Body: data, User: &user}
}

// prepare sends a request that no webhook sees.
func (a *api) prepare(ctx context.Context, method, path string, body any) *client.Response {
	return a.send(ctx, setupUser(), method, path, body)
}

// waitUntilInEffect waits until all that was installed affects new requests.
func (a *api) waitUntilInEffect(ctx context.Context) error {
	var resources []schema.GroupResource
	for _, name := range []string{
		"mutatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingadmissionpolicybindings.admissionregistration.k8s.io",
		"customresourcedefinitions.apiextensions.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io", "namespaces",
	} {
		resources = append(resources, schema.ParseGroupResource(name))
	}
	return a.target.WaitUntilEffective(ctx, resources...)
}
