package forwarder_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"
	"runtime"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/forwarder"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// fixture is a forwarder with one webhook behind it. The tests take the place of the API server.
type fixture struct {
	*forwarder.Server
	t      *testing.T
	url    string
	client *http.Client
}

const (
	user        = "jane"
	programUser = "system:serviceaccount:test:default"

	configuration = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test}
webhooks:
- name: test.example.com
  clientConfig: {service: {name: test, namespace: test}}
`
)

var widgets = schema.GroupResource{Group: "example.com", Resource: "widgets"}

// decideByName denies objects named "deny", and crashes for objects named "crash".
func decideByName(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if json.NewDecoder(r.Body).Decode(&review) != nil || review.Request.Name == "crash" {
		panic(http.ErrAbortHandler)
	}
	review.Response = &admissionv1.AdmissionResponse{Allowed: review.Request.Name != "deny"}
	_ = json.NewEncoder(w).Encode(review) // the client may be gone
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, manifestText string) fixture {
	objects, err := manifest.Parse("test.yaml", []byte(manifestText))
	noError(t, err)
	p := project.New()
	p.Config, p.Waits.StackTrace = &config.File{}, 0
	p.Manifests, err = installation.New(objects)
	noError(t, err)
	authority, err := certs.NewAuthority("test")
	noError(t, err)
	endpoint, err := deploy.Serve(http.HandlerFunc(decideByName), authority, nil)
	noError(t, err)
	s, err := forwarder.Start(p, authority)
	noError(t, err)
	h, roots := p.Manifests.Webhooks[0], x509.NewCertPool()
	s.Connect(endpoint, map[*installation.Webhook]*deploy.Client{h: endpoint.NewClient(t.Context(), "localhost", nil)})
	roots.AddCert(authority.Certificate)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	t.Cleanup(func() {
		client.CloseIdleConnections()
		s.Disconnect()
		noError(t, errors.Join(s.Stop(), endpoint.Stop()))
	})
	return fixture{s, t, *s.Forward(h).URL, client}
}

// allows reports whether the forwarder allows a user to create an object with a name.
func (f fixture) allows(username, name string) bool {
	review := admissionv1.AdmissionReview{Request: &admissionv1.AdmissionRequest{Name: name}}
	review.Request.UserInfo.Username = username
	body, _ := json.Marshal(review)
	response, err := f.client.Post(f.url, "application/json", bytes.NewReader(body))
	noError(f.t, err)
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(&review) == nil && review.Response.Allowed
}

func TestStepGetsOnlyItsOwnCalls(t *testing.T) {
	f, r := start(t, configuration), &check.Result{}
	f.allows(user, "before")
	stop := f.Collect(r, check.User{Username: user}, widgets)
	f.allows(user, "during")
	f.allows(programUser, "of a controller")
	stop()
	f.allows(user, "after")
	if len(r.Calls) != 1 || r.Calls[0].Request.Name != "during" {
		t.Errorf("got %d calls, want only that of the step", len(r.Calls))
	}
}

func TestStepGetsOnlyConversionsOfItsResource(t *testing.T) {
	f, r := start(t, configuration), &check.Result{}
	stop := f.Collect(r, check.User{Username: user}, widgets)
	for _, crd := range []string{"widgets.example.com", "gadgets.example.com"} {
		url := f.Forward(&installation.Webhook{IsConversion: true, Configuration: crd}).URL
		response, err := f.client.Post(*url, "application/json",
			bytes.NewBufferString(`{"kind": "ConversionReview", "request": {}}`))
		noError(t, err)
		noError(t, response.Body.Close())
	}
	stop()
	if len(r.Calls) != 1 || r.Calls[0].Webhook.Configuration != "widgets.example.com" {
		t.Errorf("got %d calls, want only the conversion of widgets", len(r.Calls))
	}
}

func TestStepWithoutAWebhook(t *testing.T) {
	f := start(t, configuration)
	for without, want := range map[check.Webhooks]bool{check.ValidatingWebhooks: true, check.MutatingWebhooks: false} {
		stop := f.Collect(&check.Result{Step: check.Step{Without: without}}, check.User{Username: user}, widgets)
		if got := f.allows(user, "deny"); got != want {
			t.Errorf("without %d: got %t, want %t", without, got, want)
		}
		stop()
	}
}

func TestPausesDelayTheProgram(t *testing.T) {
	f := start(t, configuration)
	defer f.Collect(&check.Result{}, check.User{Username: user}, widgets)()
	resumeFirst, resumeSecond := f.Pause(), f.Pause()
	resumeFirst()
	isAllowed := make(chan bool, 1)
	go func() { isAllowed <- f.allows(programUser, "deny") }()
	// A request that arrives during the review of the step is not delayed, so it must come first.
	for !f.IsDelaying() && len(isAllowed) == 0 {
		runtime.Gosched()
	}
	if !f.allows("cleaner", "deny") || f.allows(user, "deny") || len(isAllowed) > 0 {
		t.Error("want that only the step reaches the webhook during a pause")
	}
	resumeSecond()
	if <-isAllowed {
		t.Error("the request of the program has skipped its webhook")
	}
	if f.allows("cleaner", "deny") {
		t.Error("the pause does not end")
	}
}

func TestCrashesOutsideStepsAreRecorded(t *testing.T) {
	f := start(t, configuration+"  failurePolicy: Ignore")
	if !f.allows(programUser, "crash") {
		t.Error("the program's request fails, although its failurePolicy is Ignore")
	}
	f.allows(programUser, "deny")
	f.allows(user, "crash")
	end := f.Disturb()
	f.allows(programUser, "crash")
	end()
	var got []check.Assessment
	for _, r := range f.TakeRecordedCalls() {
		got = append(got, r.Assessment())
	}
	if want := []check.Assessment{check.OwnRequest, check.OutsideSteps, check.Disturbed}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCollectOwn(t *testing.T) {
	f := start(t, configuration)
	f.allows(programUser, "deny")
	take, stop := f.CollectOwn()
	defer stop()
	for _, name := range []string{"allow", "deny", "crash"} {
		f.allows(user, name)
		f.allows(programUser, name)
	}
	if got := take(t.Context()); len(got) != 2 || !got[0].Denied() || !got[1].HasCrashed() || take(t.Context()) != nil {
		t.Errorf("got %d results, want the program's denial and its crash once", len(got))
	}
}
