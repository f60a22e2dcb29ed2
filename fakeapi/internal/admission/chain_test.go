package admission_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	chain "github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
)

func TestPhasesInOrder(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"m": label("m", "1"), "v": when("m", "1", allow),
		"w": when("m", "1", deny("seen"))})
	c := newChain(t, &sources{
		mutating:   []*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("m")},
		validating: []*admissionregistrationv1.ValidatingWebhookConfiguration{server.validating("w")},
	})
	got := run(t, c, request{object: configMap()})
	if calls := server.called(); !slices.Equal(calls, []string{"m", "w"}) {
		t.Errorf("called %v", calls)
	}
	if !strings.Contains(errorText(got.err), "seen") {
		t.Errorf("error %v: the validating webhook did not receive the change of the mutating webhook", got.err)
	}
}

func TestReview(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"m": allow})
	c := newChain(t, &sources{mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("m")}})
	run(t, c, request{operation: admission.Update, object: configMap("new", "1"), old: configMap("old", "1"),
		dryRun: true})
	run(t, c, request{operation: admission.Delete, old: configMap("old", "1")})

	if len(server.calls) != 2 {
		t.Fatalf("%d calls, want 2", len(server.calls))
	}
	got := server.calls[0].request
	want := map[string]any{
		"uid": string(got.UID), "operation": "UPDATE", "name": "probe", "namespace": "default", "dryRun": true,
		"kind":            map[string]any{"group": "", "version": "v1", "kind": "ConfigMap"},
		"requestKind":     map[string]any{"group": "", "version": "v1", "kind": "ConfigMap"},
		"resource":        map[string]any{"group": "", "version": "v1", "resource": "configmaps"},
		"requestResource": map[string]any{"group": "", "version": "v1", "resource": "configmaps"},
		"userInfo":        map[string]any{"username": "alice", "groups": []any{"system:authenticated"}},
		"options":         map[string]any{"apiVersion": "meta.k8s.io/v1", "kind": "UpdateOptions"},
		"object": map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{
			"name": "probe", "namespace": "default", "labels": map[string]any{"kept": "1", "new": "1"}}},
		"oldObject": map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{
			"name": "probe", "namespace": "default", "labels": map[string]any{"kept": "1", "old": "1"}}},
	}
	if diff := cmp.Diff(want, asMap(t, got)); diff != "" {
		t.Errorf("request (-want +got):\n%s", diff)
	}
	if server.calls[0].query != "timeout=10s" || server.calls[0].proto != "HTTP/2.0" {
		t.Errorf("query %q over %s", server.calls[0].query, server.calls[0].proto)
	}
	deletion := asMap(t, server.calls[1].request)
	if deletion["object"] != nil || deletion["oldObject"] == nil || deletion["dryRun"] != false ||
		deletion["uid"] == want["uid"] {
		t.Errorf("request of the deletion: %v", deletion)
	}
}

func asMap(t *testing.T, value any) map[string]any {
	t.Helper()
	encoded, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	var decoded map[string]any
	if err := json.Unmarshal(encoded, &decoded); err != nil {
		t.Fatal(err)
	}
	return decoded
}

func TestWarningsAndAnnotations(t *testing.T) {
	says := func(then response, warning string, annotations map[string]string) response {
		return func(r *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
			response := then(r)
			response.Warnings, response.AuditAnnotations = []string{warning}, annotations
			return response
		}
	}
	broken := func(*admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		return &admissionv1.AdmissionResponse{UID: "wrong", Allowed: true, Warnings: []string{"not sent"}}
	}
	server := newWebhookServer(t, map[string]response{
		"a": says(label("a", "1"), "from a", map[string]string{"key": "1", "not a key": "2"}),
		"b": says(deny("never called"), "", nil),
		"c": broken,
		"v": says(allow, "from v", map[string]string{"key": "v"}),
		"w": says(deny("no"), "from w", map[string]string{"key": "w"}),
	})
	c := newChain(t, &sources{
		mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{
			server.mutating("a", ifNeeded), server.mutating("b", selecting("never", "there")),
			server.mutating("c", ignoring),
		},
		validating: []*admissionregistrationv1.ValidatingWebhookConfiguration{
			server.validating("v"), server.validating("w"),
			server.validating("c", func(w *admissionregistrationv1.ValidatingWebhook) {
				w.FailurePolicy = new(admissionregistrationv1.Ignore)
			}),
		},
	})
	got := run(t, c, request{object: configMap()})
	if want := []string{"from a", "from v", "from w"}; !slices.Equal(got.warnings, want) {
		t.Errorf("warnings %q, want %q", got.warnings, want)
	}
	want := map[string]string{
		"a.example.com/key": "1",
		"v.example.com/key": "v",
		"w.example.com/key": "w",
		"mutation.webhook.admission.k8s.io/round_0_index_0":               `{"configuration":"a","webhook":"a.example.com","mutated":true}`,
		"mutation.webhook.admission.k8s.io/round_0_index_2":               `{"configuration":"c","webhook":"c.example.com","mutated":false}`,
		"patch.webhook.admission.k8s.io/round_0_index_0":                  `{"configuration":"a","webhook":"a.example.com","patch":[{"op":"add","path":"/metadata/labels/a","value":"1"}],"patchType":"JSONPatch"}`,
		"failed-open.mutation.webhook.admission.k8s.io/round_0_index_2":   "c.example.com",
		"failed-open.validating.webhook.admission.k8s.io/round_0_index_2": "c.example.com",
	}
	if diff := cmp.Diff(want, got.annotations); diff != "" {
		t.Errorf("annotations (-want +got):\n%s", diff)
	}
}

func TestSecondRoundAnnotations(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"a": allow, "b": label("b", "1")})
	c := newChain(t, &sources{mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{
		server.mutating("a", ifNeeded), server.mutating("b")}})
	got := run(t, c, request{object: configMap()})
	for key, want := range map[string]string{
		"mutation.webhook.admission.k8s.io/round_0_index_0": `{"configuration":"a","webhook":"a.example.com","mutated":false}`,
		"mutation.webhook.admission.k8s.io/round_0_index_1": `{"configuration":"b","webhook":"b.example.com","mutated":true}`,
		"mutation.webhook.admission.k8s.io/round_1_index_0": `{"configuration":"a","webhook":"a.example.com","mutated":false}`,
		"mutation.webhook.admission.k8s.io/round_1_index_1": "",
	} {
		if got := got.annotations[key]; got != want {
			t.Errorf("%s: %s, want %s", key, got, want)
		}
	}
	if server.calls[0].request.UID == server.calls[2].request.UID {
		t.Error("the second call has the uid of the first")
	}
	for _, step := range got.record.Steps {
		if step.Round == 1 && step.Name == "a.example.com" &&
			!strings.Contains(step.Reinvoked, "webhook b.example.com (configuration b) changed the object") {
			t.Errorf("called again because %q", step.Reinvoked)
		}
	}
}

// TestSteps checks what a decision record says of webhooks and plugins.
func TestSteps(t *testing.T) {
	warn := func(*admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		return &admissionv1.AdmissionResponse{Allowed: true, Warnings: []string{"careful"}}
	}
	server := newWebhookServer(t, map[string]response{
		"a": allow, "b": label("b", "1"), "d": allow, "v": warn, "w": deny("no"),
	})
	c := newChain(t, &sources{
		mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{
			server.mutating("a", ifNeeded, condition("named", "request.name != ''")), server.mutating("b"),
			server.mutating("c", condition("never", "false")), server.mutating("d", ifNeeded),
		},
		validating: []*admissionregistrationv1.ValidatingWebhookConfiguration{server.validating("v"), server.validating("w")},
	}, chain.Plugin{Name: "Builtin", Interface: builtinPlugin{admission.NewHandler(admission.Create)}})
	v1 := admissionregistrationv1.SchemeGroupVersion
	ctx, decisions := record.WithLog(t.Context())
	a := admission.NewAttributesRecord(nil, nil, v1.WithKind("ValidatingWebhookConfiguration"), "", "v",
		v1.WithResource("validatingwebhookconfigurations"), "", admission.Delete, &metav1.DeleteOptions{}, false, nil)
	if err := errors.Join(c.Admit(ctx, a, interfaces()), c.Validate(ctx, a, interfaces())); err != nil {
		t.Fatal(err)
	}
	var got []string
	calls := 0
	steps := run(t, c, request{object: configMap()}).record.Steps
	for _, step := range append(steps, decisions.Records()[0].Steps...) {
		got = append(got, fmt.Sprintf("%s %d %s %s: %s %q %s", step.Phase, step.Round, step.Plugin, step.Name,
			step.Reason, step.Warnings, step.Reinvoked))
		if step.Call == nil {
			continue
		}
		calls++
		if step.Call.Kind != corev1.SchemeGroupVersion.WithKind("ConfigMap") {
			t.Errorf("%s got a %v", step.Name, step.Call.Kind)
		}
	}
	if want := len(server.called()); calls != want {
		t.Errorf("steps with %d calls, want %d", calls, want)
	}
	const excluded = "webhooks are never called for a ValidatingWebhookConfiguration, so that a broken one can be repaired"
	want := []string{
		`mutating 0 Builtin :  ["labeled x"] `,
		"mutating 0 MutatingAdmissionWebhook a.example.com: rules[0] matches, and all matchConditions are true [] ",
		"mutating 0 MutatingAdmissionWebhook b.example.com: rules[0] matches [] ",
		`mutating 0 MutatingAdmissionWebhook c.example.com: match condition "never" is false [] `,
		"mutating 0 MutatingAdmissionWebhook d.example.com: rules[0] matches [] ",
		`mutating 1 Builtin :  ["labeled xx"] `,
		"mutating 1 MutatingAdmissionWebhook a.example.com: rules[0] matches, and all matchConditions are true [] " +
			"webhook b.example.com (configuration b) changed the object after the previous call",
		"mutating 1 MutatingAdmissionWebhook b.example.com: it was called in the first round, and its reinvocationPolicy " +
			"is Never [] ",
		"mutating 1 MutatingAdmissionWebhook d.example.com: rules[0] matches [] " +
			"a built-in plugin or a policy changed the object in the second round",
		`validating 0 ValidatingAdmissionWebhook v.example.com: rules[0] matches ["careful"] `,
		`validating 0 ValidatingAdmissionWebhook w.example.com: admission webhook "w.example.com" denied the request: no [] `,
		"mutating 0 MutatingAdmissionWebhook : " + excluded + " [] ",
		"validating 0 ValidatingAdmissionWebhook : " + excluded + " [] ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}

func TestStepsWithoutConfigurations(t *testing.T) {
	v1 := admissionregistrationv1.SchemeGroupVersion
	a := admission.NewAttributesRecord(nil, nil, v1.WithKind("ValidatingAdmissionPolicy"), "", "v",
		v1.WithResource("validatingadmissionpolicies"), "", admission.Delete, &metav1.DeleteOptions{}, false, nil)
	ctx, decisions := record.WithLog(t.Context())
	c := newChain(t, &sources{})
	if err := errors.Join(c.Admit(ctx, a, interfaces()), c.Validate(ctx, a, interfaces())); err != nil {
		t.Fatal(err)
	}
	if steps := decisions.Records()[0].Steps; len(steps) != 0 {
		t.Errorf("steps %+v", steps)
	}
}

func TestExcludedResources(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"m": deny("no"), "v": deny("no")})
	all := []admissionregistrationv1.RuleWithOperations{{
		Operations: []admissionregistrationv1.OperationType{"*"},
		Rule: admissionregistrationv1.Rule{APIGroups: []string{"*"}, APIVersions: []string{"*"},
			Resources: []string{"*/*"}},
	}}
	mutating, validating := server.mutating("m"), server.validating("v")
	mutating.Webhooks[0].Rules, validating.Webhooks[0].Rules = all, all
	c := newChain(t, &sources{
		mutating:   []*admissionregistrationv1.MutatingWebhookConfiguration{mutating},
		validating: []*admissionregistrationv1.ValidatingWebhookConfiguration{validating},
	})
	v1 := admissionregistrationv1.SchemeGroupVersion
	a := admission.NewAttributesRecord(nil, validating, v1.WithKind("ValidatingWebhookConfiguration"), "", "v",
		v1.WithResource("validatingwebhookconfigurations"), "", admission.Delete, &metav1.DeleteOptions{}, false, nil)
	if err := errors.Join(c.Admit(t.Context(), a, interfaces()), c.Validate(t.Context(), a, interfaces())); err != nil {
		t.Error(err)
	}
	if calls := server.called(); len(calls) > 0 {
		t.Errorf("called %v", calls)
	}
}

func TestConfigurationsTakeEffectAtOnce(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"a": deny("a"), "b": deny("b")})
	s := &sources{}
	c := newChain(t, s)
	for _, tt := range []struct {
		configurations []*admissionregistrationv1.MutatingWebhookConfiguration
		err            string
	}{
		{nil, ""},
		{[]*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("a")}, `"a.example.com" denied`},
		{[]*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("b")}, `"b.example.com" denied`},
		{[]*admissionregistrationv1.MutatingWebhookConfiguration{}, ""},
	} {
		s.mutating = tt.configurations
		if got := run(t, c, request{object: configMap()}); !strings.Contains(errorText(got.err), tt.err) ||
			(got.err == nil) != (tt.err == "") {
			t.Errorf("error %v, want %q", got.err, tt.err)
		}
	}
}

// TestRequestEnds checks that failurePolicy Ignore does not apply if the deadline of the API
// request has passed or its client has disconnected.
func TestRequestEnds(t *testing.T) {
	ended := make(chan struct{})
	var endRequest context.CancelFunc
	stuck := func(r *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
		endRequest()
		<-ended
		return allow(r)
	}
	server := newWebhookServer(t, map[string]response{"a": stuck, "b": allow})
	t.Cleanup(func() { close(ended) }) // runs before the server closes, which waits for its calls
	ignoringV := func(w *admissionregistrationv1.ValidatingWebhook) {
		w.FailurePolicy = new(admissionregistrationv1.Ignore)
	}
	for name, s := range map[string]*sources{
		"mutating": {mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{
			server.mutating("a", ignoring), server.mutating("b")}},
		"validating": {validating: []*admissionregistrationv1.ValidatingWebhookConfiguration{
			server.validating("a", ignoringV)}},
	} {
		t.Run(name, func(t *testing.T) {
			chain := newChain(t, s)
			var ctx context.Context
			ctx, endRequest = context.WithTimeout(t.Context(), 9*time.Second)
			got := runIn(t, ctx, chain, request{object: configMap()})
			if !apierrors.IsTimeout(got.err) || codeOf(got.err) != 504 {
				t.Errorf("error %v, want a timeout although the failure policy is Ignore", got.err)
			}
			if _, retry := apierrors.SuggestsClientDelay(got.err); retry ||
				errorText(got.err) != "Timeout: request did not complete within requested timeout" {
				t.Errorf("error %v, retry: %t", got.err, retry)
			}
			if calls := server.called(); slices.Contains(calls, "b") {
				t.Errorf("called %v after the request had ended", calls)
			}
			if server.calls[0].query != "timeout=9s" {
				t.Errorf("query %q, want the rest of the request's deadline, rounded up", server.calls[0].query)
			}
		})
	}
}

func TestNamespaceLifecycle(t *testing.T) {
	s := &sources{namespaces: map[string]*corev1.Namespace{
		"default": {ObjectMeta: metav1.ObjectMeta{Name: "default"}},
		"terminating": {ObjectMeta: metav1.ObjectMeta{Name: "dying"},
			Status: corev1.NamespaceStatus{Phase: corev1.NamespaceTerminating}},
	}}
	server := newWebhookServer(t, map[string]response{"m": allow})
	s.mutating = []*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("m")}
	c := newChain(t, s)

	got := run(t, c, request{object: configMap(), namespace: "missing"})
	if codeOf(got.err) != 404 || errorText(got.err) != `namespaces "missing" not found` {
		t.Errorf("missing namespace: %v", got.err)
	}
	got = run(t, c, request{object: configMap(), namespace: "terminating"})
	cause, _ := apierrors.StatusCause(got.err, corev1.NamespaceTerminatingCause)
	if cause.Field != "metadata.namespace" || codeOf(got.err) != 403 {
		t.Errorf("terminating namespace: %v, cause %+v", got.err, cause)
	}
	if calls := server.called(); len(calls) > 0 {
		t.Errorf("called %v", calls)
	}
	if steps := got.record.Steps; len(steps) != 1 || steps[0].Plugin != "NamespaceLifecycle" ||
		steps[0].Outcome != decision.Denied {
		t.Errorf("steps %+v", steps)
	}
	got = run(t, c, request{operation: admission.Update, object: configMap(), old: configMap(),
		namespace: "terminating"})
	if got.err != nil {
		t.Errorf("update in a terminating namespace: %v", got.err)
	}
}

// builtinPlugin is a plugin like those of Kubernetes. It appends to the label "runs" each time it runs,
// and rejects objects with the label "bad".
type builtinPlugin struct{ *admission.Handler }

func (builtinPlugin) Admit(ctx context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	object := a.GetObject().(*corev1.ConfigMap)
	if _, bad := object.Labels["bad"]; bad {
		return admission.NewForbidden(a, errors.New("the label is bad"))
	}
	object.Labels["runs"] += "x"
	warning.AddWarning(ctx, "", "labeled "+a.GetObject().(*corev1.ConfigMap).Labels["runs"])
	return nil
}

// idlePlugin is a plugin that never changes an object.
type idlePlugin struct{ *admission.Handler }

func (idlePlugin) Admit(context.Context, admission.Attributes, admission.ObjectInterfaces) error {
	return nil
}

// TestBuiltinPlugins checks that built-in plugins run before the webhooks and again after them, that
// their changes in the second round cause a second call of IfNeeded webhooks, and that they report
// what they did.
func TestBuiltinPlugins(t *testing.T) {
	plugin := chain.Plugin{Name: "Builtin", Interface: builtinPlugin{admission.NewHandler(admission.Create)}}
	idle := chain.Plugin{Name: "Idle", Interface: idlePlugin{admission.NewHandler(admission.Create)}}
	tests := []struct {
		name  string
		then  response
		calls []string
		steps []decision.Step
	}{
		{"changes", label("a", "1"), []string{"a", "a"}, []decision.Step{
			{Outcome: decision.Allowed, Changes: []string{`add /metadata/labels/runs "x"`},
				Warnings: []string{"labeled x"}},
			{Outcome: decision.Allowed, Round: 1, Changes: []string{`replace /metadata/labels/runs "xx"`},
				Warnings: []string{"labeled xx"}},
		}},
		{"rejection", label("bad", "1"), []string{"a"}, []decision.Step{
			{Outcome: decision.Allowed, Changes: []string{`add /metadata/labels/runs "x"`},
				Warnings: []string{"labeled x"}},
			{Outcome: decision.Denied, Round: 1, Reason: `configmaps "probe" is forbidden: the label is bad`},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			server := newWebhookServer(t, map[string]response{"a": when("runs", "x", tt.then)})
			c := newChain(t, &sources{
				mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("a", ifNeeded)},
			}, plugin, idle)
			got := run(t, c, request{object: configMap()})
			if calls := server.called(); !slices.Equal(calls, tt.calls) {
				t.Errorf("called %v, want %v", calls, tt.calls)
			}
			var steps []decision.Step
			var warnings []string
			for _, step := range got.record.Steps {
				if step.Plugin == plugin.Name || step.Plugin == idle.Name {
					steps = append(steps, step)
					warnings = append(warnings, step.Warnings...)
				}
			}
			for i := range tt.steps {
				tt.steps[i].Attempt, tt.steps[i].Phase, tt.steps[i].Plugin = 1, decision.Mutating, plugin.Name
			}
			if diff := cmp.Diff(tt.steps, steps); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
			if !slices.Equal(got.warnings, warnings) {
				t.Errorf("warnings %q, want %q", got.warnings, warnings)
			}
			if deletion := run(t, c, request{operation: admission.Delete, old: configMap()}); deletion.err != nil {
				t.Errorf("a plugin was called for a deletion, although it handles only CREATE: %v", deletion.err)
			}
		})
	}
}

// TestStoredServices checks that a webhook with clientConfig.service is called at the address of
// the stored service.
func TestStoredServices(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"a": allow})
	_, port, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	number, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	behind := func(w *admissionregistrationv1.MutatingWebhook) {
		w.ClientConfig.URL = nil
		w.ClientConfig.Service = &admissionregistrationv1.ServiceReference{
			Namespace: "ns", Name: "hook", Port: new(int32(number))}
	}
	for err, stored := range map[string]map[string]runtime.Object{
		`service "hook" not found`: nil,
		// The call reaches the server, whose certificate is for another name.
		"x509: certificate is valid for example.com": {"Service ns/hook": &corev1.Service{Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeExternalName, ExternalName: "127.0.0.1"}}},
	} {
		c := newChain(t, &sources{stored: stored,
			mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{server.mutating("a", behind)}})
		if got := run(t, c, request{object: configMap()}); !strings.Contains(errorText(got.err), err) {
			t.Errorf("error %v, want %s", got.err, err)
		}
	}
}
