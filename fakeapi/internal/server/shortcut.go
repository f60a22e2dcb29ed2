package server

import (
	"net/http"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/direct"
)

// NeedsConnection reports whether a client's request cannot go through Server.RoundTrip. That is so if
// it is long-running, or has no token and so may rely on a client certificate.
func NeedsConnection(req *http.Request) bool {
	info, err := requestInfos().NewRequestInfo(req)
	return err != nil || isLongRunning(req, info) || req.Header.Get("Upgrade") != "" ||
		req.Header.Get("Authorization") == ""
}

// RoundTrip serves a client's request without a connection. It passes all filters.
func (s *Server) RoundTrip(req *http.Request) (*http.Response, error) {
	return direct.RoundTrip(s.http.BaseContext(s.listener), s.http.Handler, req)
}
