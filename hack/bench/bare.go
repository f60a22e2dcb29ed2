package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// serveBare runs an HTTPS server that returns the body of each request. It shows what TLS, HTTP/2 and
// the client's requests cost without an API server. Like gatehouse serve, it prints the path of a
// kubeconfig and runs until it is interrupted.
func serveBare() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	bare := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the client reports an incomplete response
		if len(body) == 0 {
			body = []byte(`{"apiVersion": "v1", "kind": "Namespace"}`)
		}
		w.Header().Set("Content-Type", cmp.Or(r.Header.Get("Content-Type"), "application/json"))
		_, _ = w.Write(body)
	}))
	bare.EnableHTTP2 = true
	bare.StartTLS()
	defer bare.Close()
	file, err := os.CreateTemp("", "gatehouse-bench-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = fmt.Fprintf(file, `{clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}],
contexts: [{name: c, context: {cluster: c}}], current-context: c}`, bare.URL)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	fmt.Println("export KUBECONFIG=" + file.Name())
	<-ctx.Done()
	return nil
}

func createBare(ctx context.Context, s *server) (float64, error) {
	cpu, _, err := s.create(ctx, metav1.NamespaceDefault)
	return microseconds(cpu), err
}
