package forwarder

import (
	"io"
	"net/http"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// Relay returns a handler for the address of some webhooks. It passes each review on to the same
// path of the program. Unlike [Server.Forward], it records nothing, and leaves the timeout and the
// failurePolicy to the API server.
func (s *Server) Relay(webhooks []*installation.Webhook) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hasPath := func(h *installation.Webhook) bool { return h.Path() == r.URL.EscapedPath() }
		client := s.Client(webhooks[max(slices.IndexFunc(webhooks, hasPath), 0)]) // it has the webhook's caBundle
		response := deploy.HTTPResponse{Err: check.ErrNotReady}
		if client != nil {
			review, _ := io.ReadAll(r.Body) // it is in the memory of this process
			response = client.Do(r.Context(), r.RequestURI, review, deploy.Unlimited)
		}
		respond(w, response)
	})
}

// respond passes the response of a webhook on to the API server.
func respond(w http.ResponseWriter, response deploy.HTTPResponse) {
	if response.Err != nil {
		http.Error(w, response.Err.Error(), http.StatusBadGateway)
		return
	}
	w.Header()["Content-Type"] = response.Header["Content-Type"]
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body) // the API server may be gone
}
