package capture

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

// apiClient sends requests to the API server as an administrator. It remembers the objects that it
// created.
type apiClient struct {
	target    runner.Target
	base      *url.URL
	http      *http.Client
	discovery discovery.DiscoveryInterface
	resources []apiResource // what discover found
	user      *config.User  // see impersonate
	// created are the paths of the objects that the client has created and not deleted.
	created []string
	// configurations are the paths of the webhook configurations that exist now.
	configurations []string
	// problems are the results of validate, by the hash of the object.
	problems map[[sha256.Size]byte]string
}

// apiResource is a resource or subresource that the API server serves.
type apiResource struct {
	schema.GroupVersionResource
	// kind is the kind of the objects. The group and version of a subresource's objects may differ
	// from those of the resource.
	kind       schema.GroupVersionKind
	namespaced bool
}

// parent returns the resource without the subresource.
func (r apiResource) parent() string { parent, _, _ := strings.Cut(r.Resource, "/"); return parent }

// subresource returns the subresource, or "".
func (r apiResource) subresource() string { _, sub, _ := strings.Cut(r.Resource, "/"); return sub }

// path returns the URL path of the resource, or of one object if name is not "".
func (r apiResource) path(namespace, name string) string {
	path := "/apis/" + r.Group + "/" + r.Version
	if r.Group == "" {
		path = "/api/" + r.Version
	}
	if r.namespaced {
		path += "/namespaces/" + url.PathEscape(namespace)
	}
	path += "/" + r.parent()
	if name != "" {
		path += "/" + url.PathEscape(name)
		if sub := r.subresource(); sub != "" {
			path += "/" + sub
		}
	}
	return path
}

func newAPIClient(t runner.Target) (*apiClient, error) {
	config := t.RESTConfig()
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("the address of the API server: %w", err)
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("make an HTTP client: %w", err)
	}
	discoveryClient, err := discovery.NewDiscoveryClientForConfigAndClient(config, client)
	if err != nil {
		return nil, fmt.Errorf("make a discovery client: %w", err)
	}
	return &apiClient{
		target: t, base: base, http: client, discovery: discoveryClient, problems: map[[sha256.Size]byte]string{},
	}, nil
}

// discover reads which resources the API server serves.
func (a *apiClient) discover() error {
	_, lists, err := a.discovery.ServerGroupsAndResources()
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) {
		return fmt.Errorf("discovery: %w", err)
	}
	a.resources = nil
	for _, list := range lists {
		gv, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return fmt.Errorf("discovery: %w", err)
		}
		for _, r := range list.APIResources {
			kind := schema.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: r.Kind}
			if kind.Version == "" {
				kind.Group, kind.Version = gv.Group, gv.Version
			}
			a.resources = append(a.resources, apiResource{
				GroupVersionResource: gv.WithResource(r.Name), kind: kind, namespaced: r.Namespaced,
			})
		}
	}
	return nil
}

// findResource returns the resource of a kind, or false if the API server does not serve it.
func (a *apiClient) findResource(kind schema.GroupVersionKind) (apiResource, bool) {
	i := slices.IndexFunc(a.resources, func(r apiResource) bool {
		return r.kind == kind && r.subresource() == "" && r.GroupVersion() == kind.GroupVersion()
	})
	if i < 0 {
		return apiResource{}, false
	}
	return a.resources[i], true
}

// apiResponse is an answer of the API server.
type apiResponse struct {
	code   int
	body   []byte
	object *unstructured.Unstructured // nil if the body is not an object
	took   time.Duration
}

// err returns the error in the answer, or nil if the request succeeded.
func (r apiResponse) err() error {
	if isSuccess(r.code) || r.code == http.StatusSwitchingProtocols {
		return nil
	}
	status := metav1.Status{}
	if json.Unmarshal(r.body, &status) == nil && status.Status != "" {
		return &apierrors.StatusError{ErrStatus: status}
	}
	return fmt.Errorf("status %d: %s", r.code, bytes.TrimSpace(r.body))
}

// invalid returns the error in the answer if the API server considers the object invalid or fails to handle it, or "".
func (r apiResponse) invalid() string {
	switch r.code {
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		message, _, _ := strings.Cut(r.err().Error(), "\n@@") // a long diff follows
		return message
	}
	return ""
}

func isSuccess(code int) bool { return code >= http.StatusOK && code < http.StatusMultipleChoices }

// do sends a request. It returns an error only if there is no answer.
func (a *apiClient) do(ctx context.Context, method, path string, object any) (apiResponse, error) {
	if method == http.MethodPatch {
		return a.doAs(ctx, method, path, string(types.MergePatchType), object)
	}
	return a.doAs(ctx, method, path, "application/json", object)
}

// doAs is like do, but with the content type of the body.
func (a *apiClient) doAs(ctx context.Context, method, path, contentType string, object any) (apiResponse, error) {
	var body io.Reader
	if object != nil {
		data, err := json.Marshal(object)
		if err != nil {
			return apiResponse{}, fmt.Errorf("%s %s: %w", method, path, err)
		}
		body = bytes.NewReader(data)
	}
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(a.base.String(), "/")+path, body)
	if err != nil {
		return apiResponse{}, fmt.Errorf("%s %s: %w", method, path, err)
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", contentType)
	if a.user != nil {
		request.Header.Set(transport.ImpersonateUserHeader, a.user.Username)
		request.Header[transport.ImpersonateGroupHeader] = a.user.Groups
	}
	start := time.Now()
	response, err := a.http.Do(request)
	if err != nil {
		return apiResponse{}, fmt.Errorf("%s %s: %w", method, path, err)
	}
	defer response.Body.Close()
	answer := apiResponse{code: response.StatusCode}
	if answer.code == http.StatusSwitchingProtocols {
		return answer, nil
	}
	if answer.body, err = bounded.ReadAll(response.Body, bounded.MaxBody); err != nil {
		return apiResponse{}, fmt.Errorf("%s %s: read the answer: %w", method, path, err)
	}
	answer.took = time.Since(start)
	if u := (&unstructured.Unstructured{}); u.UnmarshalJSON(answer.body) == nil {
		answer.object = u
	}
	return answer, nil
}

// doOK is like do, but also returns an error if the request fails.
func (a *apiClient) doOK(ctx context.Context, method, path string, object any) (apiResponse, error) {
	answer, err := a.do(ctx, method, path, object)
	if err == nil {
		err = answer.err()
	}
	return answer, err
}

// dryRunCreate sends a CREATE request that stores nothing.
func (a *apiClient) dryRunCreate(
	ctx context.Context, r apiResource, namespace string, object *unstructured.Unstructured,
) (apiResponse, error) {
	return a.do(ctx, http.MethodPost, r.path(namespace, "")+"?dryRun=All", object)
}

// install creates an object as the administrator. It keeps an object that already exists.
func (a *apiClient) install(ctx context.Context, object *unstructured.Unstructured) error {
	defer a.impersonate(nil)()
	kind := object.GroupVersionKind()
	resource, found := a.findResource(kind)
	if !found {
		if err := a.discover(); err != nil {
			return err
		}
		if resource, found = a.findResource(kind); !found {
			return fmt.Errorf("the API server does not serve %s", kind)
		}
	}
	namespace := object.GetNamespace()
	if resource.namespaced {
		if namespace == "" {
			namespace = metav1.NamespaceDefault
		}
		if err := a.ensureNamespace(ctx, namespace, nil); err != nil {
			return err
		}
	}
	answer, err := a.doOK(ctx, http.MethodPost, resource.path(namespace, ""), object)
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err != nil {
		return err
	}
	a.addCreated(resource.path(namespace, answer.object.GetName()))
	return nil
}

// setStatus writes the status of an object, because API servers ignore it in CREATE requests.
func (a *apiClient) setStatus(ctx context.Context, object *unstructured.Unstructured) error {
	status, found := object.Object["status"]
	if !found {
		return nil
	}
	resource, _ := a.findResource(object.GroupVersionKind())
	namespace := cmp.Or(object.GetNamespace(), metav1.NamespaceDefault)
	_, err := a.doOK(ctx, http.MethodPatch, resource.path(namespace, object.GetName())+"/status",
		map[string]any{"status": status})
	if apierrors.IsNotFound(err) {
		return nil // the kind has no status subresource, so the CREATE request stored the status
	}
	return err
}

// ensureNamespace creates a namespace if it does not exist.
func (a *apiClient) ensureNamespace(ctx context.Context, name string, labels map[string]string) error {
	_, err := a.doOK(ctx, http.MethodPost, "/api/v1/namespaces", map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": name, "labels": labels},
	})
	if err == nil {
		a.addCreated("/api/v1/namespaces/" + name)
	} else if !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("namespace %s: %w", name, err)
	}
	_, err = a.doOK(ctx, http.MethodPost, "/api/v1/namespaces/"+name+"/serviceaccounts", map[string]any{
		"apiVersion": "v1", "kind": "ServiceAccount", "metadata": map[string]any{"name": "default"},
	})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("service account %s/default: %w", name, err)
	}
	return nil
}

// addLabels adds the labels of a Namespace in samples.setup to the one that exists: the manifests may have created it
// without labels that a user or a controller adds.
func (a *apiClient) addLabels(ctx context.Context, namespace *unstructured.Unstructured) error {
	if len(namespace.GetLabels()) == 0 {
		return nil
	}
	_, err := a.doOK(ctx, http.MethodPatch, "/api/v1/namespaces/"+namespace.GetName(),
		map[string]any{"metadata": map[string]any{"labels": namespace.GetLabels()}})
	return err
}

// waitUntilInEffect waits until everything that was created affects new requests.
func (a *apiClient) waitUntilInEffect(ctx context.Context) error {
	return a.target.WaitUntilEffective(ctx,
		schema.GroupResource{Group: "admissionregistration.k8s.io", Resource: "mutatingwebhookconfigurations"},
		schema.GroupResource{Group: "admissionregistration.k8s.io", Resource: "validatingwebhookconfigurations"},
		schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"},
		schema.GroupResource{Group: "rbac.authorization.k8s.io", Resource: "clusterrolebindings"},
		schema.GroupResource{Resource: "namespaces"},
	)
}

// addCreated records that the client has created the object at path.
func (a *apiClient) addCreated(path string) { a.created = append(a.created, path) }

// delete deletes an object now.
func (a *apiClient) delete(ctx context.Context, path string) (apiResponse, error) {
	answer, err := a.do(ctx, http.MethodDelete, path, map[string]any{
		"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "propagationPolicy": "Background",
	})
	if err == nil && (isSuccess(answer.code) || answer.code == http.StatusNotFound) {
		a.created = slices.DeleteFunc(a.created, func(created string) bool { return created == path })
	}
	return answer, err
}

// removeFinalizers removes the finalizers of an object that is being deleted, because no controller does. The
// answer is that to the DELETE request. It ignores requests that a webhook denies.
func (a *apiClient) removeFinalizers(ctx context.Context, path string, answer apiResponse) error {
	if answer.object == nil || answer.object.GetDeletionTimestamp() == nil {
		return nil
	}
	isNamespace := answer.object.GroupVersionKind() == corev1.SchemeGroupVersion.WithKind("Namespace")
	if isNamespace && !a.target.Abilities().Has(fixtures.NeedControllers) {
		delete(answer.object.Object, "spec") // with the finalizer of the namespace controller
		if _, err := a.do(ctx, http.MethodPut, path+"/finalize", answer.object); err != nil {
			return err
		}
	}
	if len(answer.object.GetFinalizers()) == 0 {
		return nil
	}
	_, err := a.do(ctx, http.MethodPatch, path, map[string]any{"metadata": map[string]any{"finalizers": nil}})
	return err
}

// registerAsDeployed registers a webhook as in its manifests, but at the address of a test server
// and with additional match conditions. See register.
func (a *apiClient) registerAsDeployed(
	ctx context.Context, name string, h *manifests.Webhook, server webhookserver.ClientConfig,
	conditions ...admissionregistrationv1.MatchCondition,
) ([]Rejection, error) {
	entry := h.MutatingWebhook.DeepCopy()
	entry.ClientConfig = admissionregistrationv1.WebhookClientConfig{URL: &server.URL, CABundle: server.CABundle}
	entry.MatchConditions = append(entry.MatchConditions, conditions...)
	return a.register(ctx, name, h, entry)
}

// register creates a configuration with one entry for the webhook h. If the API server does not
// accept the entry, it returns a Rejection instead of an error.
func (a *apiClient) register(
	ctx context.Context, name string, h *manifests.Webhook, entry *admissionregistrationv1.MutatingWebhook,
) ([]Rejection, error) {
	kind := "ValidatingWebhookConfiguration"
	if h.Mutating {
		kind = "MutatingWebhookConfiguration"
	}
	name = "gatehouse-" + name
	path := "/apis/admissionregistration.k8s.io/v1/" + strings.ToLower(kind) + "s"
	_, err := a.doOK(ctx, http.MethodPost, path, map[string]any{
		"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind,
		"metadata": map[string]any{"name": name}, "webhooks": []any{entry},
	})
	if err == nil {
		a.configurations = append(a.configurations, path+"/"+name)
		return nil, nil
	}
	status := apierrors.APIStatus(nil)
	if !errors.As(err, &status) || !apierrors.IsInvalid(err) {
		return nil, err
	}
	rejection := Rejection{Webhook: h, Message: err.Error()}
	if details := status.Status().Details; details != nil && len(details.Causes) > 0 {
		rejection.Field, rejection.Message = details.Causes[0].Field, details.Causes[0].Message
	}
	rejection.Field = strings.Replace(rejection.Field, "webhooks[0]", h.Field(), 1)
	return []Rejection{rejection}, nil
}

// unregister deletes all configurations that register created, and waits until this is in effect.
func (a *apiClient) unregister(ctx context.Context) error {
	for _, path := range a.configurations {
		answer, err := a.delete(ctx, path)
		if err == nil {
			err = answer.err()
		}
		if err != nil {
			return fmt.Errorf("delete the webhook configuration %s: %w", path, err)
		}
	}
	a.configurations = nil
	return a.waitUntilInEffect(ctx)
}
