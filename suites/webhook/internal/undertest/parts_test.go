package undertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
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

func startAPI(t *testing.T) *Client {
	server, err := target.Open(t.Context(), target.Options{Name: target.FakeAPI})
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	a, err := NewClient(server, check.Administrator(), DefaultWaits().Clock)
	must(t, err)
	must(t, a.Discover(t.Context(), nil))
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

func start(t *testing.T) *Webhook {
	objects, err := manifest.Parse("test.yaml", []byte(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test}
webhooks:
- name: test.example.com
  clientConfig: {service: {name: test, namespace: test}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  admissionReviewVersions: [v1]
---
{apiVersion: v1, kind: Secret, metadata: {name: test}, stringData: {password: `+password+`}}`))
	must(t, err)
	p := NewProject()
	p.Config = &config.File{}
	p.Handler = func(*rest.Config) (http.Handler, error) { return http.HandlerFunc(byName), nil }
	p.Manifests, err = manifests.New(objects)
	must(t, err)
	w := NewWebhook(p)
	t.Cleanup(func() { must(t, w.Close()) })
	must(t, w.Start(t.Context(), target.Options{Name: target.FakeAPI}))
	return w
}

func TestProgram(t *testing.T) {
	p := start(t).Program
	output := p.Follow()
	p.endpoint.NewClient(t.Context(), "localhost", nil).Do(t.Context(), "/", []byte("no review"), time.Minute)
	if got := output(); !strings.Contains(got, "panic") || strings.Contains(got, password) {
		t.Errorf("got the output %q, want a panic without the password", got)
	}
	for range maxRecoveries {
		if !p.MayRecover() || p.LacksServer().Reason != "" {
			t.Fatal("the program is given up too early")
		}
	}
	if p.MayRecover() || p.LacksServer().Key != "restart" {
		t.Error("the program is never given up")
	}
}

func TestRegistration(t *testing.T) {
	r := start(t).Registration
	isAllowed := func(user check.User) bool {
		const path = "/api/v1/namespaces/default/configmaps?dryRun=All"
		return r.api.Send(t.Context(), NewRequest(user, http.MethodPost, path, configMap("deny"))).Succeeded()
	}
	if isAllowed(*check.Administrator()) || !isAllowed(SetupUser()) {
		t.Error("want that the webhook gets the requests of cases, and not those of the setup")
	}
	r.forwarder.Pause()
	if !isAllowed(*check.Administrator()) {
		t.Error("the forwarder is off, but calls the webhook")
	}
}

func TestSender(t *testing.T) {
	s := start(t).sender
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
	s := &storage{api: startAPI(t), clock: DefaultWaits().Clock}
	s.arrange(t.Context(), check.Step{Old: configMap("a"), Setup: []Object{configMap("b"), configMap("c")}})
	s.arrange(t.Context(), check.Step{Old: configMap("d"), Setup: []Object{configMap("c")}})
	for name, want := range map[string]bool{"a": false, "b": false, "c": true, "d": true} {
		if _, err := s.api.Read(t.Context(), configMap(name)); (err == nil) != want {
			t.Errorf("read %s: %v", name, err)
		}
	}
}

func TestCrashes(t *testing.T) {
	c, step := newExits(), check.Creation(configMap("a"))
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
