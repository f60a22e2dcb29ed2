package target

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// effectCase changes an object in every round and describes how the server must answer the creation
// of a ConfigMap once the change is in effect. In the texts, NAME is the worker's name and
// namespace, GROUP is an API group of its own, and ROUND is the number of the round.
type effectCase struct {
	name         string
	resource     string // the resource to wait for
	setup        string // created once
	write        string // applied in every round; if removes is set, deleted in each third round instead
	removes      bool
	probe        string // the object to create instead of a ConfigMap
	afterWrite   string // expected in the response after a write
	afterRemoval string // expected in the response after a deletion; empty means that the ConfigMap is admitted
}

var effectCases = []effectCase{
	{
		name: "custom resource definitions", resource: "customresourcedefinitions.apiextensions.k8s.io",
		write: `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: things.GROUP}, spec: {
  group: GROUP, scope: Cluster, names: {plural: things, singular: thing, kind: Thing, listKind: ThingList},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-validations: [{rule: "false", message: ROUND}]}}}]}}`,
		probe: "{apiVersion: GROUP/v1, kind: Thing, metadata: {name: probe}}", afterWrite: "ROUND",
	},
	{
		name: "validating webhooks", resource: "validatingwebhookconfigurations.admissionregistration.k8s.io",
		removes: true,
		write:   webhookConfiguration("ValidatingWebhookConfiguration", "ROUND"), afterWrite: "no such key: ROUND",
	},
	{
		name: "mutating webhooks", resource: "mutatingwebhookconfigurations.admissionregistration.k8s.io",
		removes: true,
		write:   webhookConfiguration("MutatingWebhookConfiguration", "ROUND"), afterWrite: "no such key: ROUND",
	},
	{
		name: "validating policies", resource: "validatingadmissionpolicies.admissionregistration.k8s.io",
		removes:    true,
		setup:      binding("ValidatingAdmissionPolicyBinding", "validationActions: [Deny]"),
		write:      policy("ValidatingAdmissionPolicy", `validations: [{expression: "false", message: ROUND}]`),
		afterWrite: "denied request: ROUND",
	},
	{
		name: "validating bindings", resource: "validatingadmissionpolicybindings.admissionregistration.k8s.io",
		removes: true,
		setup:   policy("ValidatingAdmissionPolicy", `validations: [{expression: "false"}]`),
		write: binding("ValidatingAdmissionPolicyBinding",
			"validationActions: [Deny], matchResources: {objectSelector: {matchLabels: {round: ROUND}}}"),
		afterWrite: "denied request",
	},
	{
		name: "mutating policies", resource: "mutatingadmissionpolicies.admissionregistration.k8s.io", removes: true,
		setup: binding("MutatingAdmissionPolicyBinding", ""),
		write: policy("MutatingAdmissionPolicy", `reinvocationPolicy: Never, failurePolicy: Fail,
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'test', path: '/metadata/name', value: object.metadata.annotations['ROUND']}]"}}]`),
		afterWrite: "no such key: ROUND",
	},
	{
		name: "namespaces", resource: "namespaces",
		setup: policy("ValidatingAdmissionPolicy",
			`validations: [{expression: "false", messageExpression: "'label ' + namespaceObject.metadata.labels.round"}]`) +
			"\n---\n" + binding("ValidatingAdmissionPolicyBinding", "validationActions: [Deny]"),
		write:      "{apiVersion: v1, kind: Namespace, metadata: {name: NAME, labels: {round: ROUND}}}",
		afterWrite: "denied request: label ROUND",
	},
	{
		name: "params", resource: "configmaps", removes: true,
		setup: policy("ValidatingAdmissionPolicy",
			`paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "false", messageExpression: "'param ' + params.data.round"}]`) +
			"\n---\n" + binding("ValidatingAdmissionPolicyBinding",
			"validationActions: [Deny], paramRef: {selector: {matchLabels: {param: NAME}}, parameterNotFoundAction: Deny}"),
		write:      "{apiVersion: v1, kind: ConfigMap, metadata: {name: param, namespace: NAME, labels: {param: NAME}}, data: {round: ROUND}}",
		afterWrite: "denied request: param ROUND", afterRemoval: "no params found",
	},
	{
		name: "params of a custom resource", resource: "limits.GROUP", removes: true,
		setup: `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: limits.GROUP}, spec: {
  group: GROUP, scope: Cluster, names: {plural: limits, singular: limit, kind: Limit, listKind: LimitList},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {round: {type: string}}, required: [round]}}}]}}` +
			"\n---\n" +
			policy(
				"MutatingAdmissionPolicy", `paramKind: {apiVersion: GROUP/v1, kind: Limit}, reinvocationPolicy: Never, failurePolicy: Fail,
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'test', path: '/metadata/name', value: object.metadata.annotations[params.round]}]"}}]`) +
			"\n---\n" + binding("MutatingAdmissionPolicyBinding",
			"paramRef: {selector: {matchLabels: {param: NAME}}, parameterNotFoundAction: Deny}"),
		write:      "{apiVersion: GROUP/v1, kind: Limit, metadata: {name: param, labels: {param: NAME}}, round: ROUND}",
		afterWrite: "no such key: ROUND", afterRemoval: "no params found",
	},
}

func webhookConfiguration(kind, annotation string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: NAME}, webhooks: [{
  name: settle.example.com, clientConfig: {url: "https://127.0.0.1:1/"}, sideEffects: None, admissionReviewVersions: [v1],
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}],
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}},
  matchConditions: [{name: fails, expression: "object.metadata.annotations['%s'] == ''"}]}]}`, kind, annotation)
}

func policy(kind, spec string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: NAME}, spec: {
  matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}},
    objectSelector: {matchExpressions: [{key: param, operator: DoesNotExist}]},
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]},
  %s}}`, kind, spec)
}

func binding(kind, spec string) string {
	return fmt.Sprintf(
		"{apiVersion: admissionregistration.k8s.io/v1, kind: %s, metadata: {name: NAME}, spec: {policyName: NAME, %s}}",
		kind, spec)
}

// TestEnvtestNeverReturnsEarly runs workers that change objects of a real server at the same time. After
// each WaitUntilEffective, it checks that the server uses the change. GATEHOUSE_SETTLE_ROUNDS sets
// the number of rounds.
func TestEnvtestNeverReturnsEarly(t *testing.T) {
	t.Parallel()
	server := openForTest(t)
	checkNeverEarly(t, server, effectCases, 3)
}

// TestProberOnFakeAPI runs the same check with a prober on a fakeapi server. Users get this
// combination if they test a fakeapi by its kubeconfig.
func TestProberOnFakeAPI(t *testing.T) {
	t.Parallel()
	fake, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Stop()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(file, fake.Kubeconfig(), 0o600); err != nil {
		t.Fatal(err)
	}
	server, err := Open(t.Context(), Options{Name: Kubeconfig, Kubeconfig: file})
	if err != nil {
		t.Fatal(err)
	}
	withoutCRDs := slices.DeleteFunc(slices.Clone(effectCases),
		func(c effectCase) bool { return strings.Contains(c.setup, "CustomResourceDefinition") })
	checkNeverEarly(t, server, withoutCRDs, 1)
	if err := server.Stop(); err != nil {
		t.Error(err)
	}
	expectNoSentinels(t, server.RESTConfig(), server.Labels()[cluster.RunLabel])
}

// checkNeverEarly runs this number of workers for each case, all at the same time.
func checkNeverEarly(t *testing.T, server Target, cases []effectCase, workers int) {
	rounds := 3
	if text := os.Getenv("GATEHOUSE_SETTLE_ROUNDS"); text != "" {
		var err error
		if rounds, err = strconv.Atoi(text); err != nil {
			t.Fatalf("GATEHOUSE_SETTLE_ROUNDS=%q: %v", text, err)
		}
	}
	client := dynamic.NewForConfigOrDie(server.RESTConfig())
	mapper := restmapper.NewDeferredDiscoveryRESTMapper(
		memory.NewMemCacheClient(discovery.NewDiscoveryClientForConfigOrDie(server.RESTConfig())))
	var group sync.WaitGroup
	for i, test := range cases {
		for n := range workers {
			w := &worker{target: server, client: client, mapper: mapper, name: fmt.Sprintf("settle-%d-%d", i, n),
				effectCase: test}
			group.Go(func() {
				if err := w.run(t.Context(), rounds); err != nil {
					t.Errorf("%s: %v", test.name, err)
				}
				t.Logf("%s: %v for each WaitUntilEffective", test.name, w.took/time.Duration(rounds))
			})
		}
	}
	group.Wait()
}

// worker is one client of a server.
type worker struct {
	effectCase
	target Target
	client dynamic.Interface
	mapper *restmapper.DeferredDiscoveryRESTMapper
	name   string
	took   time.Duration
}

func (w *worker) run(ctx context.Context, rounds int) error {
	for object := range strings.SplitSeq("{apiVersion: v1, kind: Namespace, metadata: {name: NAME}}\n---\n"+w.setup,
		"\n---\n") {
		if object == "" {
			continue
		}
		if err := w.apply(ctx, object, 0); err != nil {
			return err
		}
	}
	if err := w.target.WaitUntilEffective(ctx, validatingPolicies,
		mutatingPolicies); err != nil {
		return err
	}
	var errs []error
	for round := range rounds {
		if err := w.round(ctx, round); err != nil {
			errs = append(errs, fmt.Errorf("round %d: %w", round, err))
		}
	}
	return errors.Join(errs...)
}

// round changes an object, waits until the change is in effect, and checks it once.
func (w *worker) round(ctx context.Context, round int) error {
	change, want := w.apply, w.afterWrite
	if w.removes && round%3 == 2 {
		change, want = w.remove, w.afterRemoval
	}
	if err := change(ctx, w.write, round); err != nil {
		return err
	}
	began := time.Now()
	if err := w.target.WaitUntilEffective(ctx,
		schema.ParseGroupResource(w.fill(w.effectCase.resource, 0))); err != nil {
		return err
	}
	w.took += time.Since(began)

	probe := "{apiVersion: v1, kind: ConfigMap, metadata: {name: probe, namespace: NAME, labels: {round: ROUND}, annotations: {none: ''}}}"
	if w.probe != "" {
		probe = w.probe
	}
	resource, object, err := w.resource(ctx, probe, round)
	if err != nil {
		return err
	}
	_, err = resource.Create(ctx, object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	got := ""
	if status := apierrors.APIStatus(nil); errors.As(err, &status) {
		whole, _ := json.Marshal(status.Status())
		got = string(whole)
	} else if err != nil {
		return err
	}
	if want = w.fill(want, round); !strings.Contains(got, want) || (want == "" && got != "") {
		return fmt.Errorf("the server answers %q, want %q", got, want)
	}
	return nil
}

func (w *worker) fill(text string, round int) string {
	group := w.name + ".a-group-whose-name-is-longer-than-what-labels-can-hold.example.com"
	return strings.NewReplacer("NAME", w.name, "GROUP", group, "ROUND", fmt.Sprintf("r%04d", round)).Replace(text)
}

func (w *worker) resource(ctx context.Context, text string, round int) (dynamic.ResourceInterface,
	*unstructured.Unstructured, error) {
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(w.fill(text, round)), &object.Object); err != nil {
		return nil, nil, fmt.Errorf("%w in %s", err, text)
	}
	var mapping *meta.RESTMapping
	// A new custom resource is not served immediately.
	err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, time.Minute, true,
		func(ctx context.Context) (bool, error) {
			var err error
			gvk := object.GroupVersionKind()
			if mapping, err = w.mapper.RESTMapping(gvk.GroupKind(), gvk.Version); err != nil {
				w.mapper.Reset()
			}
			return err == nil, nil
		})
	if err != nil {
		return nil, nil, fmt.Errorf("find the resource of %s: %w", object.GroupVersionKind(), err)
	}
	return w.client.Resource(mapping.Resource).Namespace(object.GetNamespace()), object, nil
}

func (w *worker) apply(ctx context.Context, text string, round int) error {
	resource, object, err := w.resource(ctx, text, round)
	if err == nil {
		_, err = resource.Apply(ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: "test", Force: true})
	}
	return err
}

func (w *worker) remove(ctx context.Context, text string, round int) error {
	resource, object, err := w.resource(ctx, text, round)
	if err == nil {
		err = resource.Delete(ctx, object.GetName(), metav1.DeleteOptions{})
	}
	return err
}

// expectNoSentinels checks that the prober has deleted all its objects.
func expectNoSentinels(t *testing.T, config *rest.Config, run string) {
	t.Helper()
	if left, err := cluster.FindLeftovers(t.Context(), config, run); len(left) > 0 || err != nil {
		t.Errorf("got the objects %v and the error %v", left, err)
	}
}

// Resources that tests wait for.
var (
	validatingWebhooks = admissionregistrationv1.Resource("validatingwebhookconfigurations")
	validatingPolicies = admissionregistrationv1.Resource("validatingadmissionpolicies")
	mutatingWebhooks   = admissionregistrationv1.Resource("mutatingwebhookconfigurations")
	mutatingPolicies   = admissionregistrationv1.Resource("mutatingadmissionpolicies")
	mutatingBindings   = admissionregistrationv1.Resource("mutatingadmissionpolicybindings")
	clusterRoles       = rbacv1.Resource("clusterroles")
	roleBindings       = rbacv1.Resource("rolebindings")
	roles              = rbacv1.Resource("roles")
	priorityClasses    = schema.ParseGroupResource("priorityclasses.scheduling.k8s.io")
	namespaces         = corev1.Resource("namespaces")
)
