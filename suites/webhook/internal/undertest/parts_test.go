package undertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

const password = "correct-horse"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startAPI(t *testing.T) *api {
	server, err := target.Open(t.Context(), target.Options{Name: target.FakeAPI})
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	a, err := newAPI(server)
	must(t, err)
	a.user = check.Administrator()
	must(t, a.discover(t.Context(), nil))
	return a
}

func configMap(name string) Object {
	return Object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": Object{"name": name, "namespace": "default"}}
}

// byName is a webhook that does what the name of an object says.
func byName(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request.Name == "crash" {
		panic(password)
	}
	review.Response = &admissionv1.AdmissionResponse{
		UID: review.Request.UID, Allowed: review.Request.Name != "deny", Result: &metav1.Status{Message: password},
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review)
}

func startProgram(t *testing.T) *Program {
	objects, err := manifest.Parse("test.yaml", []byte(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test}
webhooks:
- name: test.example.com
  clientConfig: {service: {name: test, namespace: test}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  admissionReviewVersions: [v1]`))
	must(t, err)
	p := &Program{api: startAPI(t), options: &Options{Config: &config.File{}, Waits: DefaultWaits()}}
	p.Effects = newEffects(p, func() bool { return false })
	p.redactor = secrets.NewRedactor(Object{"kind": "Secret", "stringData": Object{"password": password}})
	p.options.Handler = func(*rest.Config) (http.Handler, error) { return http.HandlerFunc(byName), nil }
	p.options.Manifests, err = manifests.New(objects)
	must(t, err)
	p.authority, err = certs.NewAuthority("test")
	must(t, err)
	t.Cleanup(func() { must(t, p.stop()) })
	must(t, p.start(t.Context(), Protection{}))
	return p
}

func register(t *testing.T, p *Program) *Registration {
	f, err := newForwarder(p.authority, p.redactor)
	must(t, err)
	r := newRegistration(p, f, false)
	t.Cleanup(func() { must(t, errors.Join(r.stop(), f.server.Stop())) })
	must(t, inOrder(t.Context(), r.watchRegistrations, r.activate))
	return r
}

func TestProgram(t *testing.T) {
	p := startProgram(t)
	output := p.Follow()
	p.Endpoint.NewClient(t.Context(), "localhost", nil).Do(t.Context(), "/", []byte("no review"), time.Minute)
	if got := output(); !strings.Contains(got, "panic") || strings.Contains(got, password) {
		t.Errorf("got the output %q, want a panic without the password", got)
	}
	for range maxRecoveries {
		if !p.mayRecover() || p.lacksServer().Reason != "" {
			t.Fatal("the program is given up too early")
		}
	}
	if p.mayRecover() || p.lacksServer().Key != "restart" {
		t.Error("the program is never given up")
	}
}

func TestRegistration(t *testing.T) {
	r := register(t, startProgram(t))
	isAllowed := func(user check.User) bool {
		const path = "/api/v1/namespaces/default/configmaps?dryRun=All"
		return r.api.send(t.Context(), user, http.MethodPost, path, configMap("deny")).Succeeded()
	}
	if isAllowed(*check.Administrator()) || !isAllowed(setupUser()) {
		t.Error("want that the webhook gets the requests of cases, and not those of the setup")
	}
	r.forwarder.pause()
	if !isAllowed(*check.Administrator()) {
		t.Error("the forwarder is off, but calls the webhook")
	}
}

func TestSender(t *testing.T) {
	p := startProgram(t)
	s := &sender{
		waits: DefaultWaits(), redactor: p.redactor, api: p.api, storage: &storage{api: p.api}, program: p,
		registration: register(t, p), counts: newCounts(), crashes: newCrashes(), expected: newExpectedDenials(nil),
	}
	for _, name := range []string{"allow", "deny", "crash"} {
		r := s.Send(t.Context(), check.Creation(configMap(name)))
		if r.Allowed() != (name == "allow") || r.Denied() != (name == "deny") || (r.Broken != nil) != (name == "crash") {
			t.Errorf("%s: got the code %d: %s", name, r.Code, r.Message)
		}
		if texts := fmt.Sprint(r.Message, r.Reason(), r.Output, r.Calls[0].Evidence()); strings.Contains(texts,
			password) {
			t.Errorf("%s: the password is in %s", name, texts)
		}
	}
}

func TestStorage(t *testing.T) {
	s := &storage{api: startAPI(t)}
	s.arrange(t.Context(), check.Step{Old: configMap("a"), Setup: []Object{configMap("b"), configMap("c")}})
	s.arrange(t.Context(), check.Step{Old: configMap("d"), Setup: []Object{configMap("c")}})
	for name, want := range map[string]bool{"a": false, "b": false, "c": true, "d": true} {
		if _, err := s.api.Read(t.Context(), configMap(name)); (err == nil) != want {
			t.Errorf("read %s: %v", name, err)
		}
	}
}

func TestCrashes(t *testing.T) {
	c, step := newCrashes(), check.Creation(configMap("a"))
	for range 2 {
		if c.confirmed(step) != nil {
			t.Fatal("the crash is not confirmed yet")
		}
		c.add(&check.Result{Step: step, Defect: check.EndsProcess})
	}
	if c.confirmed(step) == nil || c.confirmed(check.Creation(configMap("b"))) != nil {
		t.Error("want a confirmed crash for only this object")
	}
}
