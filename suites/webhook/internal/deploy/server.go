// Package deploy runs the server of the webhook under test. [Start] starts a command or an image,
// [Serve] serves a handler in this process, and [Connect] uses a server that is already running. A
// [Client] sends requests to the server. The "program" is the server's process, on this machine or
// in a container.
//
// The subpackages read gatehouse.yaml and the webhook's pod, run containers, and proxy the
// webhook's requests to the API server.
//
// A local program is led away from the user's clusters and credentials (environment.go and
// home.go), but it is not sandboxed. It can still reach them through a path in its own code or
// settings, the home directory in the system's list of users (as with Go's user.Current), the
// identity of the machine, a service without credentials, or an address in its arguments. The
// settings of language tools, which it keeps, can contain tokens for package registries.
package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
)

// Endpoint is the running server of the webhook under test.
type Endpoint struct {
	// Address is the address of the server, HOST:PORT. It can be in a container, so connect with DialTLS.
	Address string
	// Roots verify the server's certificate. Nil means the system's authorities.
	Roots *x509.CertPool
	// URLHost is the host of the URL given to Connect. The certificate may be valid for this name
	// instead of the one that API servers use.
	URLHost string
	// IsGo is true if the server is known to be written in Go.
	IsGo bool
	// LacksSIGTERM means that Terminate kills the process, because it runs on Windows.
	LacksSIGTERM bool
	// HasExitedOnce means that the program first exited with status 0, and became ready at its second start.
	HasExitedOnce bool

	// The following fields are nil where they do not apply. For example, a server from Connect has
	// no process to stop or restart.
	program program
	// ports maps ports in the manifests to the ports that the program uses. It omits those that
	// could belong to another process on this machine.
	ports   map[int]int
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	rotate  func(context.Context) error
	stop    func() error
	restart func(ctx context.Context) (*Endpoint, error)
	follow  func() func() string
}

// AtPort returns the server on another port of the same container. It returns s if nothing listens there.
func (s *Endpoint) AtPort(ctx context.Context, port int) *Endpoint {
	other := *s
	other.Address = localAddress(s.ports[port])
	if s.ports[port] == 0 || other.Address == s.Address || !other.IsListening(ctx) {
		return s
	}
	return &other
}

// connect dials an address in the server's network: in its container if it has one, and otherwise
// from this machine.
func (s *Endpoint) connect(ctx context.Context, network, address string) (net.Conn, error) {
	if s.dial == nil {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	return s.dial(ctx, network, address)
}

// DialTLS connects to the server, and completes the handshake within ten seconds.
func (s *Endpoint) DialTLS(ctx context.Context, config *tls.Config) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	plain, err := s.connect(ctx, "tcp", s.Address)
	if err != nil {
		return nil, err
	}
	connection := tls.Client(plain, config)
	if err := connection.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // a timeout has closed it
		return nil, err
	}
	return connection, nil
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
func (s *Endpoint) RotateCertificate(ctx context.Context) error {
	if s.rotate == nil {
		return ErrNotStarted
	}
	return s.rotate(ctx)
}

// Terminate asks the process to end (SIGTERM). It does not wait for the end.
func (s *Endpoint) Terminate() error {
	if s.program == nil {
		return ErrNotStarted
	}
	return s.program.Terminate()
}

// Follow returns a function that returns what the server has printed since Follow was called, or ""
// if Gatehouse does not see its output. Of a long output, only the end is kept.
func (s *Endpoint) Follow() func() string {
	if s.follow == nil {
		return func() string { return "" }
	}
	return s.follow()
}

// Exit returns how the server's process ended, or nil if it still runs or Gatehouse did not start
// it. A process closes its port shortly before it exits, so Exit waits up to five seconds if the
// port is closed.
func (s *Endpoint) Exit(ctx context.Context) error {
	if s.program == nil {
		return nil
	}
	// The port of an ending process can stay open longer than its connections. A handshake returns
	// only when the process has answered, or the port is closed.
	inTime, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, _ = s.Certificate(inTime, "")
	limit := 10 * time.Millisecond
	if !s.IsListening(ctx) {
		limit = 5 * time.Second
	}
	s.waitForEnd(limit)
	return s.program.Exit()
}

// IsTerminated reports whether an error from Exit means that the process was killed by SIGTERM,
// instead of handling the signal and exiting.
func IsTerminated(exit error) bool {
	local, isLocal := errors.AsType[*exec.ExitError](exit)
	if !isLocal {
		return errors.Is(exit, container.ErrTerminated)
	}
	status, _ := local.Sys().(syscall.WaitStatus)
	return status.Signaled() && status.Signal() == syscall.SIGTERM
}

// ErrKilled means that the webhook's process got SIGKILL, which no program sends to itself for a bug.
var ErrKilled = errors.New("the machine killed the webhook's process, probably for a lack of memory")

// IsKilled reports whether an error from Exit means that the process got SIGKILL. output is what it
// has printed: that is where "go run" reports the signal of its child.
func IsKilled(exit error, output string) bool {
	const killed, ofShell = "signal: killed", "exit status 137" // also as a container reports them
	return strings.HasSuffix(exit.Error(), killed) || strings.HasSuffix(exit.Error(), ofShell) ||
		strings.HasSuffix(strings.TrimSpace(output), "\n"+killed) || strings.TrimSpace(output) == killed
}

// Err returns an error if Gatehouse lost its connection to the webhook's container. Missing
// responses then do not show a bug in the webhook.
func (s *Endpoint) Err() error {
	if s.program == nil || !errors.Is(s.program.Exit(), container.ErrLost) {
		return nil
	}
	return fmt.Errorf("%w; check that the container engine still runs, and that the program needs "+
		"less than 2 GiB of memory", s.program.Exit())
}

func (s *Endpoint) waitForEnd(limit time.Duration) {
	select {
	case <-s.program.Done():
	case <-time.After(limit):
	}
}

// IsListening reports whether the server accepts connections.
func (s *Endpoint) IsListening(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	connection, err := s.connect(ctx, "tcp", s.Address)
	if err != nil {
		return false
	}
	_ = connection.Close()
	return true
}

// Stop stops the server if Gatehouse started it. It may be called more than once.
func (s *Endpoint) Stop() error {
	if s.stop == nil {
		return nil
	}
	return s.stop()
}

// Restart stops the process, starts its command again on the same port, and waits until it is
// ready. Stop gives the new process no grace period, because its shutdown does not matter.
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
	s.Roots = s.RootsWith(ca)
	connection, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("url: %s: %w: start the webhook's server first, or let Gatehouse start it",
			serverURL, err)
	}
	return s, connection.Close()
}

// Serve serves a handler in this process. The authority signs a certificate for serverNames.
func Serve(handler http.Handler, authority *certs.Authority, serverNames []string) (*Endpoint, error) {
	certificate, err := authority.Sign(CertificateTemplate(serverNames))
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
