package contract_test

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func processBugs() []Bug {
	grant := func(f *Bug) { f.Role = "cluster-admin" }
	return []Bug{
		{Rule: "process.starts", Name: "needs a permission to start",
			Key: "start", Want: "is not allowed to GET /api/v1/nodes",
			Role: "view", Fix: grant, Serve: func(s *Server) { Must(listNodes(s)) }},
		{Rule: "process.permissions", Name: "needs a permission for reviews",
			Key: "GET/nodes", Want: "is not allowed to GET /api/v1/nodes",
			Role: "view", Fix: grant, Validate: func(r *Review) { _ = listNodes(r.Server) }},
		{Rule: "endpoint.certificate", Name: "has a certificate that expires next week",
			Key: "", Want: "expires on", Level: reports.LevelNote,
			Serve: func(s *Server) { s.OwnCertificate("webhook.webhook.svc", 0, 7) }},
		{Rule: "endpoint.certificate", Name: "has an old certificate that expires next week",
			Key: "", Want: "expires on",
			Serve: func(s *Server) { s.OwnCertificate("webhook.webhook.svc", -300, 7) }},
		{Rule: "availability.cert-rotation", Name: "reads its certificate only at the start",
			Key: "validate.example.com", Want: "within 15s",
			Serve: func(s *Server) {
				if certificate, _ := LoadCertificate(); !s.IsFixed {
					s.TLS = &tls.Config{Certificates: []tls.Certificate{*certificate}}
				}
			}},
		{Rule: "availability.cert-rotation", Name: "exits for a new certificate", Level: reports.LevelNote,
			Key: "validate.example.com exit", Want: "started it again", Serve: exitsForCertificate(0)},
		{Rule: "availability.cert-rotation", Name: "crashes for a new certificate", Level: reports.LevelWarning,
			Key: "validate.example.com error", Want: "exit status 2", Serve: exitsForCertificate(2)},
		{Rule: "availability.graceful-shutdown", Name: "ends at once",
			Key: "validate.example.com", Want: "a review in progress",
			Serve: func(s *Server) {
				if !s.IsFixed {
					s.Stop = func(*http.Server) {}
				}
			}},
		cancelsReviews(),
		{Rule: "process.starts", Name: "starts only once",
			Key: "second-start", Want: "cannot restart",
			Serve: func(s *Server) {
				if err := createLock(s); !s.IsFixed {
					Must(err)
				}
			}},
		{Rule: "process.starts", Name: "needs itself to start",
			Key: "own-requests", Want: "match its own API requests",
			Rules: Widgets + ", " + Rule("CREATE", "v1", "configmaps"),
			Fix:   func(f *Bug) { f.Fields = "failurePolicy: Ignore" },
			Serve: func(s *Server) {
				if err := createLock(s); !apierrors.IsAlreadyExists(err) {
					Must(err)
				}
			}},
	}
}

// cancelsReviews returns a webhook that still reads and answers after SIGTERM, but cancels the review
// on which it works at that time.
func cancelsReviews() Bug {
	stopping := make(chan struct{})
	return Bug{
		Rule: "availability.graceful-shutdown", Name: "cancels a review that it has received",
		Key: "validate.example.com", Want: "does not answer a review in progress that was sent completely",
		Serve: func(s *Server) {
			s.Stop = func(server *http.Server) {
				close(stopping)
				_ = server.Shutdown(context.Background())
			}
		},
		Validate: func(r *Review) {
			if r.HTTP.Header.Get("Expect") == "" {
				return
			}
			if _, isSecond := r.Shared.LoadOrStore("slow", true); !isSecond {
				<-stopping
				r.CrashIf(true)
			}
		},
	}
}

func exitsForCertificate(status int) func(*Server) {
	return func(s *Server) {
		first, err := LoadCertificate()
		Must(err)
		s.TLS.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			current, err := LoadCertificate()
			if err == nil && !current.Leaf.Equal(first.Leaf) && !s.IsFixed {
				os.Exit(status)
			}
			return current, err
		}
	}
}

func TestExitForACertificateBlamesNoRequest(t *testing.T) {
	t.Parallel()
	isSelected := func(id string) bool {
		return id == "contract.answers" || strings.HasSuffix(id, "cert-rotation") || strings.HasSuffix(id, "shutdown")
	}
	for _, s := range Named(processBugs(), "exits for a new certificate").RunChecks(t, Options{Checks: isSelected}) {
		if found := append(WithoutNotes(s.Findings), s.Unconfirmed...); len(found) > 0 || s.Gap().Reason != "" {
			t.Errorf("%s: got the gap %q and the findings\n%s", s.Check.ID, s.Gap().Reason, Describe(found))
		}
	}
}

func createLock(s *Server) error {
	lock := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "lock"}}
	_, err := s.Client.CoreV1().ConfigMaps("default").Create(context.Background(), lock, metav1.CreateOptions{})
	return err
}

func listNodes(s *Server) error {
	_, err := s.Client.CoreV1().Nodes().List(context.Background(), metav1.ListOptions{})
	return err
}
