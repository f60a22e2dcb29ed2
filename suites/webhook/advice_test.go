package webhook_test

import (
	"context"
	"encoding/pem"
	"errors"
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

func TestFixForAMissingObject(t *testing.T) {
	t.Parallel()
	for want, asksServer := range map[string]bool{
		"status 404 for GET /api/v1/namespaces/default/configmaps/profiles": true,
		"If it needs another object, such as a ConfigMap":                   false, // it has a cache
	} {
		o := agentProject(t, namedStruct, "agents", "{name: a}")
		o.Focus, o.Inputs = "contract.answers$", 1
		o.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
			configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				err := errors.New("there are no profiles")
				if asksServer {
					_, err = configMaps.Get(r.Context(), "profiles", metav1.GetOptions{})
				}
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}), nil
		}
		wantMatches(t, unwrapped(checkWithClock(t, o, newFakeClock())), map[string]int{"fix: .*" + want: 1, "Optional fields": 0})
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
		"^WARN contract.answers": 1, "panic: nil map .*did not occur again": 1, "at /src/controller.go:12": 1,
		"the last request, which may not be the cause: .*ConfigMap sky": 1,
		"fix: Fix the line .* waited for the Lease operator":            1,
	})
}

// TestRestartThatEnds has a process that reads its Lease, but does not wait for it.
func TestRestartThatEnds(t *testing.T) {
	t.Parallel()
	report := check(t, operatorProject(t, "usual", "needs-lease"))
	wantMatches(t, text(report), map[string]int{"fix: At startup, accept what an earlier": 1, "waited for": 0})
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
