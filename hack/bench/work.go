package main

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
)

func startTime(_ context.Context, s *server) (float64, error) { return s.start.Seconds() * 1e3, nil }

func idleMemory(_ context.Context, s *server) (float64, error) {
	used, err := s.usage()
	return used.memory, err
}

// repeat runs an operation count times. It returns the server's average CPU time per operation, and
// the median duration that the client saw.
func (s *server) repeat(count int, operation func() error) (cpu, median time.Duration, err error) {
	for range count / 10 { // warm up the server
		if err := operation(); err != nil {
			return 0, 0, err
		}
	}
	before, err := s.usage()
	if err != nil {
		return 0, 0, err
	}
	times := make([]time.Duration, count)
	for i := range times {
		begin := time.Now()
		if err := operation(); err != nil {
			return 0, 0, err
		}
		times[i] = time.Since(begin)
	}
	after, err := s.usage()
	slices.Sort(times)
	return (after.cpu - before.cpu) / time.Duration(count), times[count/2], err
}

func microseconds(d time.Duration) float64 { return d.Seconds() * 1e6 }

// The number of ConfigMaps that one measurement creates. With fewer, the result would depend on
// whether the garbage collector happens to run. kube-apiserver needs fewer, because it allocates
// several times as much memory per request.
const (
	createsOnFake = 3000
	createsOnReal = 1000
)

func (s *server) create(ctx context.Context, namespace string) (cpu, median time.Duration, err error) {
	return s.repeat(s.creates, func() error {
		_, err := s.client.CoreV1().ConfigMaps(namespace).Create(ctx, configMap(), metav1.CreateOptions{})
		return err
	})
}

func configMap() *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "small-"}, Data: map[string]string{"key": "value"}}
}

// createNamespace returns the name of a new namespace.
func (s *server) createNamespace(ctx context.Context) (string, error) {
	created, err := s.client.CoreV1().Namespaces().Create(ctx,
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "bench-"}}, metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	return created.Name, nil
}

func createConfigMaps(ctx context.Context, s *server) (float64, error) {
	namespace, err := s.createNamespace(ctx)
	if err != nil {
		return 0, err
	}
	cpu, _, err := s.create(ctx, namespace)
	return microseconds(cpu), err
}

func addNamespaces(ctx context.Context, s *server) error {
	for range 1000 {
		if _, err := s.createNamespace(ctx); err != nil {
			return err
		}
	}
	return nil
}

// selecting returns a selector for one namespace.
func selecting(namespace string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}}
}

// createRule matches requests that create ConfigMaps.
var createRule = admissionregistrationv1.RuleWithOperations{
	Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
	Rule: admissionregistrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"},
		Resources: []string{"configmaps"}},
}

// configMapWebhook returns a webhook for the ConfigMaps of a namespace, without a name.
func configMapWebhook(namespace, url string, authority []byte) admissionregistrationv1.MutatingWebhook {
	return admissionregistrationv1.MutatingWebhook{
		ClientConfig:            admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: authority},
		SideEffects:             new(admissionregistrationv1.SideEffectClassNone),
		AdmissionReviewVersions: []string{"v1"},
		NamespaceSelector:       selecting(namespace),
		Rules:                   []admissionregistrationv1.RuleWithOperations{createRule},
	}
}

// createWebhooks creates a configuration with copies of a webhook.
func (s *server) createWebhooks(
	ctx context.Context, name string, count int, template admissionregistrationv1.MutatingWebhook,
) error {
	configuration := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for i := range count {
		template.Name = fmt.Sprintf("w%d.example.com", i)
		configuration.Webhooks = append(configuration.Webhooks, template)
	}
	_, err := s.client.AdmissionregistrationV1().MutatingWebhookConfigurations().Create(ctx, configuration,
		metav1.CreateOptions{})
	return err
}

// unusedURL is the URL of webhooks that match no request.
const unusedURL = "https://127.0.0.1:9/"

func addWebhooks(ctx context.Context, s *server) error {
	return s.createWebhooks(ctx, "other", 500, configMapWebhook("other", unusedURL, nil))
}

func addPodWebhooks(ctx context.Context, s *server) error {
	template := configMapWebhook("", unusedURL, nil)
	template.NamespaceSelector, template.Rules[0].Resources = nil, []string{"pods"}
	return s.createWebhooks(ctx, "pods", 100, template)
}

// webhook is a webhook that adds a label. It keeps the latest review.
type webhook struct{ review []byte }

func (h *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var err error
	var review admissionv1.AdmissionReview
	if h.review, err = io.ReadAll(r.Body); err == nil {
		err = json.Unmarshal(h.review, &review)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true,
		PatchType: new(admissionv1.PatchTypeJSONPatch),
		Patch:     []byte(`[{"op":"add","path":"/metadata/labels","value":{"checked":"yes"}}]`)}
	review.Request = nil
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review) // the server reports an incomplete response
}

// measureWebhook creates ConfigMaps with a mutating webhook. It returns the CPU time of the server, the median time
// of a request, and the median time of a request to the webhook alone.
func measureWebhook(ctx context.Context, s *server) (cpu, median, bare time.Duration, err error) {
	handler := &webhook{}
	running := httptest.NewUnstartedServer(handler)
	running.EnableHTTP2 = true
	running.StartTLS()
	defer running.Close()
	namespace, err := s.createNamespace(ctx)
	if err != nil {
		return 0, 0, 0, err
	}
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: running.Certificate().Raw})
	if err := s.createWebhooks(ctx, namespace, 1, configMapWebhook(namespace, running.URL, authority)); err != nil {
		return 0, 0, 0, err
	}
	err = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		created, err := s.client.CoreV1().ConfigMaps(namespace).Create(ctx, configMap(), metav1.CreateOptions{})
		return err == nil && created.Labels["checked"] == "yes", err
	})
	if err != nil {
		return 0, 0, 0, fmt.Errorf("wait for the webhook: %w", err)
	}
	if cpu, median, err = s.create(ctx, namespace); err != nil {
		return 0, 0, 0, err
	}
	client, review := running.Client(), handler.review
	_, bare, err = s.repeat(s.creates, func() error {
		response, err := client.Post(running.URL, "application/json", bytes.NewReader(review))
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, response.Body)
		return errors.Join(err, response.Body.Close())
	})
	return cpu, median, bare, errors.Join(err,
		s.client.AdmissionregistrationV1().MutatingWebhookConfigurations().Delete(ctx, namespace, metav1.DeleteOptions{}))
}

func createWithWebhook(ctx context.Context, s *server) (float64, error) {
	cpu, _, _, err := measureWebhook(ctx, s)
	return microseconds(cpu), err
}

func webhookLatency(ctx context.Context, s *server) (float64, error) {
	_, without, err := s.create(ctx, metav1.NamespaceDefault)
	if err != nil {
		return 0, err
	}
	_, with, bare, err := measureWebhook(ctx, s)
	return float64(with-without) / float64(bare), err
}

// createPolicies creates policies for the ConfigMaps of a namespace. Policy number 5 denies the
// name denied-5. Half of the policies select the namespace themselves, the others by their binding.
func (s *server) createPolicies(ctx context.Context, count int, namespace string) error {
	api := s.client.AdmissionregistrationV1()
	for i := range count {
		ofPolicy, ofBinding := selecting(namespace), &metav1.LabelSelector{}
		if i%2 == 0 {
			ofPolicy, ofBinding = ofBinding, ofPolicy
		}
		name := metav1.ObjectMeta{Name: fmt.Sprintf("%s-%d", namespace, i), Labels: map[string]string{"for": namespace}}
		_, err := api.ValidatingAdmissionPolicies().Create(ctx, &admissionregistrationv1.ValidatingAdmissionPolicy{
			ObjectMeta: name,
			Spec: admissionregistrationv1.ValidatingAdmissionPolicySpec{
				MatchConstraints: &admissionregistrationv1.MatchResources{
					NamespaceSelector: ofPolicy,
					ResourceRules:     []admissionregistrationv1.NamedRuleWithOperations{{RuleWithOperations: createRule}},
				},
				Variables: []admissionregistrationv1.Variable{
					{Name: "size", Expression: "object.data.map(key, object.data[key].size()).sum()"},
				},
				Validations: []admissionregistrationv1.Validation{{Expression: fmt.Sprintf(
					"variables.size < %d && object.metadata.name != 'denied-%d'", 1000+i, i)}},
			}}, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		if err := s.bind(ctx, name, name.Name, ofBinding); err != nil {
			return err
		}
	}
	return nil
}

// bind creates a binding of a policy for some namespaces.
func (s *server) bind(
	ctx context.Context, name metav1.ObjectMeta, policy string, namespaces *metav1.LabelSelector,
) error {
	binding := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: name,
		Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName:        policy,
			MatchResources:    &admissionregistrationv1.MatchResources{NamespaceSelector: namespaces},
			ValidationActions: []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny},
		},
	}
	_, err := s.client.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Create(ctx, binding,
		metav1.CreateOptions{})
	return err
}

func addBindings(ctx context.Context, s *server) error {
	if err := s.createPolicies(ctx, 1, "tenant"); err != nil {
		return err
	}
	for i := 1; i < 500; i++ {
		name := fmt.Sprint("tenant-", i)
		if err := s.bind(ctx, metav1.ObjectMeta{Name: name}, "tenant-0", selecting(name)); err != nil {
			return err
		}
	}
	return nil
}

func addPolicies(ctx context.Context, s *server) error { return s.createPolicies(ctx, 500, "other") }

func createWithPolicies(ctx context.Context, s *server) (float64, error) {
	namespace, err := s.createNamespace(ctx)
	if err != nil {
		return 0, err
	}
	if err := s.createPolicies(ctx, 50, namespace); err != nil {
		return 0, err
	}
	denied := configMap()
	denied.Name = "denied-49" // when the last policy is in effect, the others are too
	err = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		_, err := s.client.CoreV1().ConfigMaps(namespace).Create(ctx, denied,
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return apierrors.IsInvalid(err), nil
	})
	if err != nil {
		return 0, fmt.Errorf("wait for the policies: %w", err)
	}
	cpu, _, err := s.create(ctx, namespace)
	api, created := s.client.AdmissionregistrationV1(), metav1.ListOptions{LabelSelector: "for=" + namespace}
	return microseconds(cpu), errors.Join(err,
		api.ValidatingAdmissionPolicyBindings().DeleteCollection(ctx, metav1.DeleteOptions{}, created),
		api.ValidatingAdmissionPolicies().DeleteCollection(ctx, metav1.DeleteOptions{}, created))
}

// crowded is the namespace with many ConfigMaps.
const crowded = "crowded"

func addConfigMaps(ctx context.Context, s *server) error {
	_, err := s.client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: crowded}},
		metav1.CreateOptions{})
	if err != nil {
		return ignoreExisting(err)
	}
	client := s.client.CoreV1().ConfigMaps(crowded)
	var writing errgroup.Group
	for range 8 {
		writing.Go(func() error {
			for range 12_000 / 8 {
				if _, err := client.Create(ctx, configMap(), metav1.CreateOptions{}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return writing.Wait()
}

// ignoreExisting returns nil for an AlreadyExists error, which means that an earlier measurement
// created the namespace.
func ignoreExisting(err error) error {
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

func listConfigMaps(ctx context.Context, s *server) (float64, error) {
	if err := addConfigMaps(ctx, s); err != nil {
		return 0, err
	}
	cpu, _, err := s.repeat(10, func() error {
		_, err := s.client.CoreV1().RESTClient().Get().Namespace(crowded).Resource("configmaps").DoRaw(ctx)
		return err
	})
	return cpu.Seconds() * 1e3, err
}

func addWatches(ctx context.Context, s *server) error {
	for range 1000 {
		watch, err := s.client.CoreV1().ConfigMaps("other").Watch(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		go func() {
			for range watch.ResultChan() { // until the server stops
			}
		}()
	}
	return nil
}

// crd returns a CRD in which spec has the given number of string properties.
func crd(name string, properties int) *apiextensionsv1.CustomResourceDefinition {
	spec := map[string]apiextensionsv1.JSONSchemaProps{}
	for i := range properties {
		spec[fmt.Sprintf("p%d", i)] = apiextensionsv1.JSONSchemaProps{Type: "string", MaxLength: ptr.To[int64](20),
			Description: strings.Repeat("x", 100)}
	}
	return &apiextensionsv1.CustomResourceDefinition{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"},
		ObjectMeta: metav1.ObjectMeta{Name: name + "s.example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: "example.com", Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: strings.ToUpper(name), Plural: name + "s"},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v1", Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
					Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{
						"spec": {Type: "object", Properties: spec}}},
				}}},
		},
	}
}

// define creates CRDs and waits until the server serves the custom resources.
func (s *server) define(ctx context.Context, prefix string, count, properties int) (cpu time.Duration, err error) {
	client, err := apiextensionsclient.NewForConfig(s.config)
	if err != nil {
		return 0, err
	}
	before, err := s.usage()
	if err != nil {
		return 0, err
	}
	for i := range count {
		if _, err := client.ApiextensionsV1().CustomResourceDefinitions().Create(ctx,
			crd(fmt.Sprint(prefix, i), properties), metav1.CreateOptions{}); err != nil {
			return 0, err
		}
	}
	for i := range count {
		path := fmt.Sprintf("/apis/example.com/v1/%s%ds", prefix, i)
		err := wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true,
			func(context.Context) (bool, error) {
				return s.client.RESTClient().Get().AbsPath(path).Do(ctx).Error() == nil, nil
			})
		if err != nil {
			return 0, fmt.Errorf("wait for %s: %w", path, err)
		}
	}
	after, err := s.usage()
	return after.cpu - before.cpu, err
}

func createCRDs(ctx context.Context, s *server) (float64, error) {
	cpu, err := s.define(ctx, "first", 10, 0)
	return cpu.Seconds() * 1e3, err
}

func createCRDsBesides(ctx context.Context, s *server) (float64, error) {
	if _, err := s.define(ctx, "large", 60, 1500); err != nil {
		return 0, err
	}
	cpu, err := s.define(ctx, "second", 10, 0)
	return cpu.Seconds() * 1e3, err
}

// loadCRDs returns the CPU time in seconds until a server has loaded 14 MB of CRDs and deleted a
// namespace. The deletion is costly, because the namespace could contain objects of each CRD.
func loadCRDs(ctx context.Context, program string) (seconds float64, err error) {
	directory, err := os.MkdirTemp("", "gatehouse-bench-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(directory)) }()
	for i := range 190 {
		data, err := json.Marshal(crd(fmt.Sprint("loaded", i), 500))
		if err != nil {
			return 0, err
		}
		if err := os.WriteFile(filepath.Join(directory, fmt.Sprintf("%d.json", i)), data, 0o600); err != nil {
			return 0, err
		}
	}
	s, err := startFake(ctx, program, "--load", directory)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	namespace, err := s.createNamespace(ctx)
	if err != nil {
		return 0, err
	}
	namespaces := s.client.CoreV1().Namespaces()
	if err := namespaces.Delete(ctx, namespace, metav1.DeleteOptions{}); err != nil {
		return 0, err
	}
	err = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		_, err := namespaces.Get(ctx, namespace, metav1.GetOptions{})
		return apierrors.IsNotFound(err), nil
	})
	if err != nil {
		return 0, fmt.Errorf("wait for the deletion of a namespace: %w", err)
	}
	used, err := s.usage()
	return used.cpu.Seconds(), err
}
