package preflight

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	quota "k8s.io/apiserver/pkg/quota/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// api is the API server of a check, with its clients. They send one request at a time.
type api struct {
	server     *fakeapi.Server
	client     *client.Client
	loader     *manifest.Loader
	evaluators quota.Registry
	// serviceAddresses has the addresses of the webhooks that the server calls.
	serviceAddresses map[string]string

	// transport carries the loader's requests; see RoundTrip.
	transport http.RoundTripper
	// user is impersonated in the loader's requests. The zero value means the administrator.
	user transport.ImpersonationConfig
	// auditID is the Audit-ID of the loader's last write request.
	auditID string
}

func startAPI(ctx context.Context, options fakeapi.Options) (*api, error) {
	server, err := fakeapi.Start(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("start the API server: %w", err)
	}
	a := &api{server: server, serviceAddresses: options.ServiceAddresses}
	if err := a.connect(); err != nil {
		server.Stop()
		return nil, fmt.Errorf("create a client: %w", err)
	}
	return a, nil
}

func (a *api) connect() (err error) {
	config := a.server.RESTConfig()
	config.NextProtos = []string{"http/1.1"} // for one request at a time, it is faster than HTTP/2
	if a.transport, err = rest.TransportFor(config); err != nil {
		return err
	}
	var errs [3]error
	a.client, errs[0] = client.New(config)
	a.loader, errs[1] = manifest.NewLoader(config, &http.Client{Transport: a})
	a.evaluators, errs[2] = newEvaluators()
	return errors.Join(errs[:]...)
}

func (a *api) stop() {
	utilnet.CloseIdleConnectionsFor(a.transport)
	a.client.Close()
	a.server.Stop()
}

// RoundTrip implements http.RoundTripper.
func (a *api) RoundTrip(req *http.Request) (*http.Response, error) {
	next := a.transport
	if a.user.UserName != "" {
		next = transport.NewImpersonatingRoundTripper(a.user, next)
	}
	response, err := next.RoundTrip(req)
	if err == nil && req.Method != http.MethodGet {
		a.auditID = response.Header.Get(auditv1.HeaderAuditID)
	}
	return response, err
}

// response is the API server's response to a write request, with its admission decision.
type response struct {
	err      error
	warnings []string
	// record is zero if the request did not reach admission.
	record decision.Record
}

// environmentError returns a.err if the request timed out or got no response, and otherwise nil.
// Such an error is not caused by the manifest.
func (a response) environmentError() error {
	_, hasNoResponse := errors.AsType[*url.Error](a.err)
	if hasNoResponse || apierrors.IsTimeout(a.err) || apierrors.IsServerTimeout(a.err) {
		return a.err
	}
	return nil
}

// load applies an object with a method.
func (a *api) load(ctx context.Context, o manifest.Object, method manifest.Method) (manifest.Result, error) {
	a.loader.Method = method
	return a.loader.Load(ctx, o)
}

// as calls send while the loader impersonates user. It returns the result of send, and the response
// to its last write request.
func (a *api) as(
	user transport.ImpersonationConfig, send func() (manifest.Result, error),
) (manifest.Result, response) {
	a.user, a.auditID = user, ""
	defer func() { a.user = transport.ImpersonationConfig{} }()
	result, err := send()
	return result, response{err: err, warnings: result.Warnings, record: a.recordOf(a.auditID)}
}

// create sends a dry-run request to create a child, such as a pod, as the service account of its
// controller. It returns the admitted object, or a copy of the child if the request fails.
func (a *api) create(ctx context.Context, c workloads.Child) (workloads.Object, response) {
	object := c.Object.DeepCopyObject().(workloads.Object)
	encoder := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme)
	body, err := runtime.Encode(scheme.Codecs.EncoderForVersion(encoder, c.Resource.GroupVersion()), c.Object)
	if err != nil {
		return object, response{err: err}
	}
	resource := client.Resource{GroupVersionResource: c.Resource, IsNamespaced: true}
	received, err := a.client.Do(ctx, &client.Request{
		Method: http.MethodPost, Path: resource.Path(object.GetNamespace(), "", ""),
		Query:       url.Values{"dryRun": {metav1.DryRunAll}, "fieldManager": {"kube-controller-manager"}},
		ContentType: runtime.ContentTypeProtobuf, Headers: map[string]string{"Accept": runtime.ContentTypeProtobuf},
		Body: body, User: workloads.ServiceAccount(metav1.NamespaceSystem, c.Controller),
	})
	if err != nil {
		return object, response{err: err}
	}
	result := response{err: received.Err(), warnings: received.Warnings, record: a.recordOf(received.AuditID)}
	if result.err == nil {
		_, _, result.err = encoder.Decode(received.Body, nil, object)
	}
	if apierrors.IsAlreadyExists(result.err) { // the server checks this after admission
		result.err = nil
	}
	return object, result
}

// recordOf returns the decision on a request. It is zero if the request did not reach admission.
func (a *api) recordOf(auditID string) decision.Record {
	if records := a.server.Decisions(auditID); len(records) > 0 {
		return records[0]
	}
	return decision.Record{}
}

// store stores an object without validation and admission.
func (a *api) store(ctx context.Context, object any) error {
	data, err := json.Marshal(object)
	if err != nil {
		return err
	}
	return a.server.StoreRaw(ctx, data)
}

// storeUnchecked is like store for a manifest, and returns a result as load does.
func (a *api) storeUnchecked(ctx context.Context, o manifest.Object) (result manifest.Result, err error) {
	if result.Resource, err = a.loader.Locate(ctx, o); err != nil {
		return result, err
	}
	content := o.DeepCopy()
	content.SetResourceVersion("")
	if o.GetKind() == "ResourceQuota" {
		delete(content.Object, "status") // so the quota cannot deny existing objects; see startBudgets
	}
	if result.JSON, err = json.Marshal(content); err != nil {
		return result, err
	}
	return result, a.server.StoreRaw(ctx, result.JSON)
}

// bind marks a PersistentVolumeClaim as bound, because only a bound claim can be resized.
func (a *api) bind(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	claim.ResourceVersion = ""
	claim.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"))
	claim.Status = corev1.PersistentVolumeClaimStatus{
		Phase: corev1.ClaimBound, Capacity: claim.Spec.Resources.Requests,
	}
	return a.store(ctx, claim)
}

func (a *api) isMissing(ctx context.Context, ref reference) bool {
	resource := client.Resource{
		GroupVersionResource: ref.WithVersion("v1").GroupVersion().WithResource(ref.resource), IsNamespaced: true,
	}
	response, err := a.client.Do(ctx,
		&client.Request{Method: http.MethodGet, Path: resource.Path(ref.Namespace, ref.Name, "")})
	return err == nil && response.Code == http.StatusNotFound
}

func (a *api) hasAddress(config *apiextensionsv1.WebhookClientConfig) bool {
	if config == nil {
		return false
	}
	if service := config.Service; service != nil {
		name := service.Namespace + "/" + service.Name
		port := strconv.Itoa(int(ptr.Deref(service.Port, 443)))
		return a.serviceAddresses[name] != "" || a.serviceAddresses[name+":"+port] != ""
	}
	u, err := url.Parse(ptr.Deref(config.URL, ""))
	return err == nil && a.serviceAddresses[u.Hostname()+":"+cmp.Or(u.Port(), "443")] != ""
}

// newObject returns an object in the version v1 of its group.
func newObject(id manifest.ID, fields map[string]any) manifest.Object {
	o := manifest.Object{Unstructured: &unstructured.Unstructured{Object: fields}}
	o.SetGroupVersionKind(id.WithVersion("v1"))
	o.SetNamespace(id.Namespace)
	o.SetName(id.Name)
	return o
}

func coreID(kind, namespace, name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Kind: kind}, Namespace: namespace, Name: name}
}

func clusterID(group, kind, name string) manifest.ID {
	return manifest.ID{GroupKind: schema.GroupKind{Group: group, Kind: kind}, Name: name}
}
