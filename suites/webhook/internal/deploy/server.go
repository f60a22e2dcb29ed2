// Package deploy runs the server of the webhook under test. [Start] starts a command, [Serve] serves
// a handler in this process, and [Connect] uses a server that is already running. A [Client] sends
// requests to it. The packages below read its configuration, its manifests and its pod, and
// proxy its API calls.
package deploy

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// Endpoint is the running server of the webhook under test.
type Endpoint struct {
	// Address is the address of the server, HOST:PORT.
	Address string
	// Roots verify the server's certificate. Nil means the system's authorities.
	Roots *x509.CertPool
	// URLHost is the host of the URL given to Connect. The certificate may be valid for this name
	// instead of the one that API servers use.
	URLHost string
	// IsGo is true if the server is known to be written in Go.
	IsGo bool
	// HasExitedOnce means that the program first exited with status 0, and became ready at its second start.
	HasExitedOnce bool

	// These functions are nil if the server does not support them.
	addressOf func(ctx context.Context, port int) string
	rotate    func() error
	terminate func() error
	stop      func() error
	restart   func(ctx context.Context) (*Endpoint, error)
	follow    func() func() string
	done      <-chan struct{}
}

// AtPort returns the server on another port of the same container. It returns s if nothing listens there.
func (s *Endpoint) AtPort(ctx context.Context, port int) *Endpoint {
	if s.addressOf == nil {
		return s
	}
	other := *s
	other.Address = cmp.Or(s.addressOf(ctx, port), s.Address)
	return &other
}

// RootsWith returns Roots and the certificates in caBundle. It returns nil, which means the system's
// authorities, if there are no certificates. API servers do the same.
func (s *Endpoint) RootsWith(caBundle []byte) *x509.CertPool {
	pool := x509.NewCertPool()
	if s.Roots != nil {
		pool = s.Roots.Clone()
	}
	if !pool.AppendCertsFromPEM(caBundle) {
		return s.Roots
	}
	return pool
}

// ErrNotStarted means that an operation is only possible with a command that Gatehouse started.
var ErrNotStarted = errors.New("the webhook's process was not started by Gatehouse")

// RotateCertificate replaces the files of the certificate. The same authority signs the new one.
func (s *Endpoint) RotateCertificate() error {
	if s.rotate == nil {
		return ErrNotStarted
	}
	return s.rotate()
}

// Terminate asks the process to end (SIGTERM). It does not wait for the end.
func (s *Endpoint) Terminate() error {
	if s.terminate == nil {
		return ErrNotStarted
	}
	return s.terminate()
}

// Follow returns a function that returns the end of the server's output after this call, or "" if it
// is unknown.
func (s *Endpoint) Follow() func() string {
	if s.follow == nil {
		return func() string { return "" }
	}
	return s.follow()
}

// HasEnded reports whether a process that Gatehouse started has ended. A process closes its port
// first, so HasEnded waits for the end if the port is closed.
func (s *Endpoint) HasEnded(ctx context.Context) bool {
	if s.done == nil {
		return false
	}
	limit := 10 * time.Millisecond
	if !s.IsListening(ctx) {
		limit = 5 * time.Second
	}
	select {
	case <-s.done:
		return true
	case <-time.After(limit):
		return false
	}
}

// IsListening reports whether the server accepts connections.
func (s *Endpoint) IsListening(ctx context.Context) bool { return isListening(ctx, s.Address) }

// Stop stops the server if Gatehouse started it. It may be called more than once.
func (s *Endpoint) Stop() error {
	if s.stop == nil {
		return nil
	}
	return s.stop()
}

// Restart stops the process, starts its command again on the same port, and waits until it is ready. Stop
// kills the new process at once, because its end does not matter.
func (s *Endpoint) Restart(ctx context.Context) (*Endpoint, error) {
	if s.restart == nil {
		return nil, ErrNotStarted
	}
	if err := s.Stop(); err != nil {
		return nil, err
	}
	return s.restart(ctx)
}

// Connect returns a server that is already running at a URL. It returns an error if nothing listens
// there. The certificates in ca (PEM) verify the server; nil means the system's authorities.
func Connect(ctx context.Context, serverURL string, ca []byte) (*Endpoint, error) {
	u, err := url.Parse(serverURL)
	if err != nil {
		return nil, fmt.Errorf("url: %w", err)
	}
	address := u.Host
	if u.Port() == "" {
		address = net.JoinHostPort(u.Hostname(), "443")
	}
	s := &Endpoint{Address: address, URLHost: u.Hostname()}
	if ca != nil {
		s.Roots = x509.NewCertPool()
		if !s.Roots.AppendCertsFromPEM(ca) {
			return nil, errors.New("ca: the file does not contain a certificate in PEM format")
		}
	}
	connection, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("url: %s: %w: start the webhook's server first, or use run to let Gatehouse start it",
			serverURL, err)
	}
	return s, connection.Close()
}

// Serve serves a handler in this process. The authority signs a certificate for serverNames.
func Serve(handler http.Handler, authority *certs.Authority, serverNames []string) (*Endpoint, error) {
	certificate, err := serverCertificate(authority, serverNames)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("serve the webhook: %w", err)
	}
	output := &process.Tail{}
	server := &http.Server{
		Handler:   handler,
		ErrorLog:  log.New(output, "", 0),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"http/1.1"}},
	}
	stopped := make(chan struct{})
	go func() { // ends when Stop is called
		defer close(stopped)
		_ = server.ServeTLS(l, "", "")
	}()
	return &Endpoint{
		Address: l.Addr().String(), Roots: authority.Pool(), IsGo: true,
		follow: output.Follow,
		stop: func() error {
			err := server.Close()
			<-stopped
			return err
		},
	}, nil
}
