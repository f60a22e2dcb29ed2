package fakeapi

import (
	"net/http"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/server"
)

// Shortcut makes a client in this process faster: config.Wrap(server.Shortcut). Its requests then reach
// the server without a connection, but are authenticated and handled as any other. Watches, other
// long-running requests and requests without a token still go to next.
func (s *Server) Shortcut(next http.RoundTripper) http.RoundTripper { return shortcut{s, next} }

type shortcut struct {
	server *Server
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t shortcut) RoundTrip(req *http.Request) (*http.Response, error) {
	t.server.mu.Lock() // waits for a restart, as a new connection does
	running := t.server.running
	t.server.mu.Unlock()
	if running == nil || req.URL.Host != t.server.listener.Address() || server.NeedsConnection(req) {
		return t.next.RoundTrip(req)
	}
	return running.server.RoundTrip(req)
}

// WrappedRoundTripper lets client-go close idle connections.
func (t shortcut) WrappedRoundTripper() http.RoundTripper { return t.next }
