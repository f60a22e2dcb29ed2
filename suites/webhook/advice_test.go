package webhook_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// This file tests that the fix of a finding fits the evidence of the run.

// unwrapped returns the text of a report with each fix in one line.
func unwrapped(report reports.Report) string { return strings.ReplaceAll(text(report), "\n    ", " ") }

func TestFixForAPatchThatDoesNotApply(t *testing.T) {
	t.Parallel()
	const addFirst = "add it first"
	for pointer, want := range map[string]string{
		"/metadata/labels/example.com/agent":                  "as ~1: /metadata/labels/example.com~1agent",
		"/spec/nodeSelector/example.com/pool":                 "as ~1: /spec/nodeSelector/example.com~1pool",
		"/spec/containers/0/resources/limits/example.com/gpu": "limits/example.com~1gpu",
		"/metadata/labels/example.com~1agent":                 addFirst,
		"/spec/securityContext/seLinuxOptions/user":           addFirst,
	} {
		o := agentProject(t, namedStruct, "pods", "{name: a}")
		o.Focus, o.Inputs = "contract.valid-result", 1
		o.Handler = reviewing(func(context.Context, admission.Request) admission.Response {
			return admission.Patched("", jsonpatch.NewOperation("add", pointer, "1"))
		})
		wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{"fix: .*" + want: 1})
	}
}

// podProject returns a project with a mutating webhook for pods, and one sample with a spec.
func podProject(t *testing.T, spec string) webhook.Options {
	return project(t, nil, map[string]string{
		"gatehouse.yaml": onlySamples, "colors.yaml": fmt.Sprintf(agents, namedStruct, "pods"),
		"blue.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: " + spec + "}",
	})
}

// TestFixForAReplacedCollection has two patches that drop entries. Only the lost volume makes the pod
// invalid: the limit is too low in any case.
func TestFixForAReplacedCollection(t *testing.T) {
	t.Parallel()
	const spec = "{volumes: [{name: data}], containers: [{name: a, image: a, volumeMounts: [{name: data, mountPath: /a}], " +
		"resources: {requests: {memory: 2Gi}, limits: {cpu: 1}}}]}"
	for want, operation := range map[string]jsonpatch.Operation{
		"add single entries": jsonpatch.NewOperation("add", "/spec/volumes", []any{map[string]any{"name": "logs"}}),
		"names the field": jsonpatch.NewOperation("add", "/spec/containers/0/resources/limits",
			map[string]any{"memory": "1Gi"}),
	} {
		o := podProject(t, spec)
		o.Focus, o.Inputs = "contract.samples.admitted", 1
		o.Handler = reviewing(func(context.Context, admission.Request) admission.Response {
			return admission.Patched("", operation)
		})
		wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{"fix: .*" + want: 1})
	}
}

// generalFix is the start of the fix of contract.answers.
const generalFix = "fix: Look for the reason"

// TestFixIgnoresAMissingObject has a webhook that reads an optional object, and fails for another
// reason.
func TestFixIgnoresAMissingObject(t *testing.T) {
	t.Parallel()
	o := agentProject(t, namedStruct, "agents", "{name: a}")
	o.Focus, o.Inputs = "contract.answers$", 1
	o.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
		configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = configMaps.Get(r.Context(), "profiles", metav1.GetOptions{})
			http.Error(w, "the disk is full", http.StatusInternalServerError)
		}), nil
	}
	got := unwrapped(checkWithClock(t, o, newFakeClock()))
	wantMatches(t, got, map[string]int{generalFix: 1, "fix: .*(404|object)": 0})
}

func TestFixForACrash(t *testing.T) {
	t.Parallel()
	var nobody *admission.Request
	for name, test := range map[string]struct {
		crash func(admission.Request)
		want  string
	}{
		"each DELETE": {want: generalFix, crash: func(r admission.Request) {
			if r.Operation == "DELETE" {
				panic("the disk is full")
			}
		}},
		"an absent field": {want: "fix: .*Optional fields may be absent", crash: func(r admission.Request) {
			if r.Operation == "CREATE" && r.Name == "sky" && !strings.Contains(string(r.Object.Raw), "shape") {
				panic("no shape")
			}
		}},
		"a value": {want: generalFix, crash: func(r admission.Request) {
			if r.Operation == "CREATE" && strings.Contains(string(r.Object.Raw), "ownerReferences") {
				panic("unknown owner")
			}
		}},
		"a nil pointer": {want: "fix: Compare a pointer with nil", crash: func(r admission.Request) {
			if r.Operation == "DELETE" {
				panic(nobody.Name)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := answering(t, func(_ context.Context, r admission.Request) admission.Response {
				test.crash(r)
				return admission.Allowed("")
			}, map[string]string{"gatehouse.yaml": onlySamples}, "[CREATE, UPDATE]", "[CREATE, DELETE]")
			o.Focus = "contract.answers$"
			wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{"fix: ": 1, test.want: 1})
		})
	}
}

// TestFixForAnEmptyValue has a typed defaulter. It defaults the whole policy only if that is absent, and
// writes an empty order into a policy without one.
func TestFixForAnEmptyValue(t *testing.T) {
	t.Parallel()
	const order = "properties: {order: {type: string, enum: [any]}}"
	for want, required := range map[string]string{
		"Only the patch makes this field invalid": "[]", "is invalid without the patch too": "[order]",
	} {
		policy := "{type: object, required: " + required + ", " + order + "}"
		o := agentProject(t, structOf("policy: "+policy), "agents", "{}")
		o.Focus = "contract.valid-result$"
		o.Handler = reviewing(func(_ context.Context, r admission.Request) admission.Response {
			switch object := string(r.Object.Raw); {
			case strings.Contains(object, `"policy":{}`):
				return admission.Patched("", jsonpatch.NewOperation("add", "/spec/policy/order", ""))
			case strings.Contains(object, `"spec":{}`):
				return admission.Patched("", jsonpatch.NewOperation("add", "/spec/policy", map[string]any{"order": "any"}))
			}
			return admission.Allowed("")
		})
		wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{"fix: ": 1, "fix: .*" + want: 1})
	}
}

func TestFixForAWebhookWithItsOwnCluster(t *testing.T) {
	t.Parallel()
	deny := func(context.Context, admission.Request) admission.Response { return admission.Denied("no Secret") }
	for name, handler := range map[string]http.Handler{
		"a denial": &admission.Webhook{Handler: admission.HandlerFunc(deny)},
		"an error": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "no Secret", http.StatusInternalServerError)
		}),
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewTLSServer(handler)
			defer server.Close()
			ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
			o := project(t, nil, map[string]string{"gatehouse.yaml": onlySamples, "ca.crt": string(ca)})
			o.Handler, o.URL, o.CA = nil, server.URL, filepath.Join(filepath.Dir(o.ConfigFile), "ca.crt")
			o.Focus, o.Inputs = "contract.(samples.admitted|answers)$", 1
			wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{
				"fix: .*create them in its own cluster": 1, "fix: .*(in|to) the samples": 0,
			})
		})
	}
}

func TestFixForACertificateWithAnotherName(t *testing.T) {
	t.Parallel()
	authority, err := certs.NewAuthority("own")
	if err != nil {
		t.Fatal(err)
	}
	files, err := deploy.CertificateFiles(authority, []string{"other.shop.svc"})
	if err != nil {
		t.Fatal(err)
	}
	o := operatorProject(t, "{matchLabels: {kubernetes.io/metadata.name: tenant}}", "{}")
	dir := filepath.Dir(o.ConfigFile)
	for name, content := range files {
		writeFiles(t, dir, map[string]string{name: string(content)})
	}
	o.Program = append(o.Program, "--certificate=tls.crt", "--key=tls.key")
	o.CA, o.Focus = filepath.Join(dir, "ca.crt"), "contract.endpoint.tls"
	wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{
		"fix: Issue the certificate with operator.shop.svc among": 1, "give its CA": 0,
	})
}

// TestCrashOfALeader has a controller that crashes once. The restarted process is not the leader, so
// the crash does not occur again.
func TestCrashOfALeader(t *testing.T) {
	t.Parallel()
	o := operatorProject(t, "usual", "leader-crashes")
	o.Focus = "contract.answers$"
	wantMatches(t, unwrapped(check(t, o)), map[string]int{
		"^FAIL contract.answers": 1, "panic: nil map .*did not occur again": 1, "at /src/controller.go:12": 1,
		"the last request, which may not be the cause: .*ConfigMap sky": 1,
		"fix: Fix the line .* waited for the Lease operator":            1,
	})
}

// TestRestartThatEnds has a process that reads its Lease, but does not wait for it.
func TestRestartThatEnds(t *testing.T) {
	t.Parallel()
	report := check(t, operatorProject(t, "usual", "needs-lease"))
	wantMatches(t, text(report), map[string]int{"fix: .*what the first process left": 1, "waited for": 0})
	for _, gap := range report.Gaps {
		if strings.Contains(gap.Reason, "\n") || strings.Contains(gap.Reason, "is held") {
			t.Errorf("the gap has the program's log: %s", gap.Reason)
		}
	}
	if len(report.Gaps) == 0 || len(keys(report, reports.LevelFailure)) == 0 {
		t.Errorf("want a failure and a gap, got:\n%s", text(report))
	}
}

func TestFailedStartPrintsARepeatedMessageOnce(t *testing.T) {
	t.Parallel()
	_, err := webhook.Check(t.Context(), operatorProject(t, "usual", "repeats"))
	if err == nil {
		t.Fatal("the operator has started")
	}
	wantMatches(t, err.Error(), map[string]int{
		"waiting for the database": 1, "retrying": 1, "repeated messages are shown once": 1, "gave up": 1,
	})
}

func TestHiddenVariableNamesItsWebhook(t *testing.T) {
	t.Parallel()
	manifests := fmt.Sprintf(agents, namedStruct, "pods")
	_, first, _ := strings.Cut(manifests, "webhooks:\n")
	second := strings.NewReplacer("name: agents", "name: host", `com/"`, `com/host"`).Replace(first)
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": onlySamples, "colors.yaml": manifests + second,
		"blue.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: a, image: a, " +
			"env: [{name: HOST, value: db}]}]}}",
	})
	appending := func(variable map[string]any) http.Handler {
		operation := jsonpatch.NewOperation("add", "/spec/containers/0/env/-", variable)
		patch := func(context.Context, admission.Request) admission.Response {
			return admission.Patched("", operation)
		}
		return &admission.Webhook{Handler: admission.HandlerFunc(patch)}
	}
	mux := http.NewServeMux()
	mux.Handle("/", appending(map[string]any{"name": "AGENT"}))
	mux.Handle("/host", appending(map[string]any{"name": "HOST", "value": "node"}))
	o.Handler, o.Focus, o.Inputs = serving(mux), "contract.preserves.values", 1
	const want = "contract.preserves.values host.example.com Pod spec.containers.env HOST hidden"
	if got := keys(checkWithClock(t, o, newFakeClock()), reports.LevelWarning); !slices.Contains(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}
