package fakeapi_test

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

func TestShortcut(t *testing.T) {
	t.Parallel()
	g, server, ctx := gomega.NewWithT(t), start(t, fakeapi.Options{}), t.Context()
	var dials atomic.Int32
	config := server.RESTConfig()
	config.Wrap(server.Shortcut)
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	configMaps := clientFor(t, config).CoreV1().ConfigMaps("default")
	g.Expect(configMaps.Create(ctx, configMap("a"), metav1.CreateOptions{})).To(gomega.HaveField("Name", "a"))
	g.Expect(server.DecisionsOn("ConfigMap", "default", "a")).To(gomega.HaveLen(1))
	g.Expect(server.Restart(ctx)).To(gomega.Succeed())
	g.Expect(configMaps.Get(ctx, "a", metav1.GetOptions{})).To(gomega.HaveField("Name", "a"))
	_, err := clientFor(t, withToken(config, "wrong")).CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	g.Expect(err).To(gomega.Satisfy(apierrors.IsUnauthorized))
	g.Expect(dials.Load()).To(gomega.BeZero())

	watcher, err := configMaps.Watch(ctx, metav1.ListOptions{FieldSelector: "metadata.name=a"})
	g.Expect(err).NotTo(gomega.HaveOccurred())
	g.Expect(<-watcher.ResultChan()).To(gomega.HaveField("Object.Name", "a"))
	watcher.Stop()

	withCertificate, err := server.UserConfig("ann", "system:masters")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	withCertificate.Wrap(server.Shortcut)
	g.Expect(clientFor(t, withCertificate).CoreV1().Nodes().List(ctx, metav1.ListOptions{})).NotTo(gomega.BeNil())

	server.Stop()
	_, err = configMaps.Create(ctx, configMap("b"), metav1.CreateOptions{})
	g.Expect(err).To(gomega.HaveOccurred())
}

func TestWebhookHandlers(t *testing.T) {
	t.Parallel()
	deny := func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil || review.Request.Name == "slow" {
			<-r.Context().Done()
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID}
		review.Response.Result = &metav1.Status{Message: "called at " + r.RequestURI}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review) // the test fails without a response
	}
	handlers := map[string]http.Handler{"127.0.0.1:1": http.HandlerFunc(deny)}
	inBubble(t, fakeapi.Options{Admission: fakeapi.Admission{Handlers: handlers}}, func(s script) {
		s.must("POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", `{metadata: {name: a},
  webhooks: [{name: a.example.com, clientConfig: {url: "https://127.0.0.1:1/check"}, sideEffects: None,
    admissionReviewVersions: [v1],
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]}]}`)
		s.expect("POST "+podsPath, podWith("a", ""), `called at /check\?timeout=10s`)
		s.expect("POST "+podsPath, podWith("slow", ""), "failed calling webhook", "deadline exceeded")
	})

	// The options that skip webhooks without an address do not skip those with a handler.
	skips := fakeapi.Admission{OnlyServiceAddresses: true, SkipUnreachableWebhooks: func(string, string, error) {}}
	for address, config := range map[string]string{
		"a.default.svc:443": "service: {namespace: default, name: a}",
		"a.example.com:443": "url: https://a.example.com",
	} {
		inBubble(t, fakeapi.Options{Admission: skips}, func(s script) {
			s.must("POST "+servicesPath, "{metadata: {name: a}, spec: {ports: [{port: 443}]}}")
			s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: {`+config+`},
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]}]}`)
			s.must("POST "+podsPath, podWith("skipped", ""))
			s.server.HandleWebhooks(address, http.HandlerFunc(deny))
			s.expect("POST "+podsPath, podWith("a", ""), "called at /")
			s.server.HandleWebhooks(address, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("boom") }))
			s.expect("POST "+podsPath, podWith("b", ""), "failed calling webhook", "the handler panicked: boom")
		})
	}

	for _, address := range []string{"a.default.svc", "default/a:443"} {
		_, err := fakeapi.Start(t.Context(), fakeapi.Options{
			Admission: fakeapi.Admission{Handlers: map[string]http.Handler{address: http.HandlerFunc(deny)}},
		})
		if err == nil || !strings.Contains(err.Error(), "name.namespace.svc:443") {
			t.Errorf("%s: got the error %v, want one with the right form", address, err)
		}
	}
}
