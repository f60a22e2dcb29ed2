package services

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/direct"
)

// Handlers are the webhook servers in this process, by their addresses. An address has the form
// "host:port", and the host of a service is "name.namespace.svc". The zero value has no handlers. It
// is safe for concurrent use.
type Handlers struct{ byAddress sync.Map }

// Set sets the handler for an address. A nil handler removes it.
func (h *Handlers) Set(address string, handler http.Handler) { h.byAddress.Store(address, handler) }

// For returns the handler for an address, or nil. h may be nil.
func (h *Handlers) For(address string) http.Handler {
	if h == nil {
		return nil
	}
	stored, _ := h.byAddress.Load(address)
	handler, _ := stored.(http.Handler)
	return handler
}

// handlerTransport passes a call to the handler for its address, or else to next.
type handlerTransport struct {
	handlers *Handlers
	next     http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t handlerTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	address := net.JoinHostPort(req.URL.Hostname(), cmp.Or(req.URL.Port(), "443"))
	if handler := t.handlers.For(address); handler != nil {
		return call(handler, req)
	}
	return t.next.RoundTrip(req)
}

// call calls a handler. A panic fails only the call, as it does behind an http.Server.
func call(handler http.Handler, req *http.Request) (_ *http.Response, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("the handler panicked: %v", reason)
		}
	}()
	return direct.RoundTrip(context.Background(), handler, req)
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (t handlerTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}
