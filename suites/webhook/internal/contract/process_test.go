package contract

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

func processFaults() []fault {
	noPermissions, permissions := []string{"cluster-admin", "view"}, []string{"name: view", "name: cluster-admin"}
	return []fault{
		{rule: "process.starts", name: "needs a permission to start",
			key: "start", want: "is not allowed to GET /api/v1/nodes",
			replace: noPermissions, fix: permissions, serve: func(s *server) { must(s.listNodes()) }},
		{rule: "process.permissions", name: "needs a permission for reviews",
			key: "GET/nodes", want: "is not allowed to GET /api/v1/nodes",
			replace: noPermissions, fix: permissions, validate: func(r *review) { _ = r.listNodes() }},
		{rule: "endpoint.tls", name: "has a certificate for another name",
			key: "default.example.com certificate", want: "certificate is valid for",
			serve: func(s *server) { s.ownCertificate("other.webhook.svc", 365) }},
		{rule: "endpoint.certificate", name: "has a certificate that expires next week",
			key: "", want: "expires on",
			serve: func(s *server) { s.ownCertificate("webhook.webhook.svc", 7) }},
		{rule: "availability.cert-rotation", name: "reads its certificate only at the start",
			key: "validate.example.com", want: "within 1s",
			serve: func(s *server) {
				if certificate, _ := loadCertificate(); !s.isFixed {
					s.tls = &tls.Config{Certificates: []tls.Certificate{*certificate}}
				}
			}},
		{rule: "availability.graceful-shutdown", name: "ends at once",
			key: "check.example.com", want: "a review in progress",
			serve: func(s *server) {
				if !s.isFixed {
					s.stop = func(*http.Server) {}
				}
			}},
		{rule: "process.starts", name: "starts only once",
			key: "second-start", want: "cannot restart",
			serve: func(s *server) {
				if err := s.createLock(); !s.isFixed {
					must(err)
				}
			}},
		{rule: "process.starts", name: "needs itself to start",
			key: "own-requests", want: "matches its own requests",
			replace: []string{widgets, widgets + ", " + strings.Replace(pods, "pods", "configmaps", 1)},
			fix:     []string{"sideEffects:", "failurePolicy: Ignore\n  sideEffects:"},
			serve: func(s *server) {
				if err := s.createLock(); !apierrors.IsAlreadyExists(err) {
					must(err)
				}
			}},
	}
}

func (s *server) listNodes() error {
	_, err := s.client.CoreV1().Nodes().List(context.Background(), metav1.ListOptions{})
	return err
}

func (s *server) createLock() error {
	lock := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "lock"}}
	_, err := s.client.CoreV1().ConfigMaps("default").Create(context.Background(), lock, metav1.CreateOptions{})
	return err
}

// ownCertificate serves a new certificate, and writes its issuer into the webhook configurations. The
// certificate of the fixed webhook is correct.
func (s *server) ownCertificate(name string, days int) {
	if s.isFixed {
		name, days = "webhook.webhook.svc", 365
	}
	authority, err := certs.NewAuthority("test")
	must(err)
	template := certs.ServerTemplate(name)
	template.NotAfter = time.Now().AddDate(0, 0, days)
	certificate, err := authority.Sign(template)
	must(err)
	s.tls = &tls.Config{Certificates: []tls.Certificate{certificate}}
	patch, _ := json.Marshal([]object{{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": authority.PEM()}})
	for _, path := range []string{
		"validatingwebhookconfigurations/test", "validatingwebhookconfigurations/widgets",
		"mutatingwebhookconfigurations/widgets",
	} {
		request := s.client.AdmissionregistrationV1().RESTClient().Patch(types.JSONPatchType).Suffix(path).Body(patch)
		must(request.Do(context.Background()).Error())
	}
}
