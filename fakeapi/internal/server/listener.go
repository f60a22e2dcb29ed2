package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/memconn"
)

// Listener is an open port, or a listener in memory. Several servers can use it, one after another.
// New connections wait while no server is running.
type Listener struct {
	port port
	// memory is the same listener if it is in memory, or else nil.
	memory *memconn.Listener
}

// port is a listener with a deadline for Accept: a *net.TCPListener or a *memconn.Listener.
type port interface {
	net.Listener
	// SetDeadline sets the deadline of Accept. The zero time means no deadline.
	SetDeadline(time.Time) error
}

// Listen listens on a TCP address in the form "host:port". Port 0 selects a free port.
func Listen(ctx context.Context, address string) (*Listener, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: %w", address, err)
	}
	return &Listener{port: listener.(*net.TCPListener)}, nil
}

// memoryAddress is the host name of a server in memory. The serving certificate is valid for it,
// and clients do not use a proxy for it.
const memoryAddress = "localhost"

// ListenInMemory returns a listener without a port. Clients connect with the function that Dial
// returns.
func ListenInMemory() *Listener {
	memory := memconn.Listen(memoryAddress)
	return &Listener{port: memory, memory: memory}
}

// Dial returns the function that clients use to connect to a listener in memory. It ignores the
// address. For a port, Dial returns nil: clients connect as usual.
func (l *Listener) Dial() func(ctx context.Context, network, address string) (net.Conn, error) {
	if l.memory == nil {
		return nil
	}
	return func(ctx context.Context, _, _ string) (net.Conn, error) { return l.memory.Dial(ctx) }
}

// Address returns the address in the form "host:port". For a listener in memory, it returns only a
// host name.
func (l *Listener) Address() string { return l.port.Addr().String() }

// Close closes the listener.
func (l *Listener) Close() error { return l.port.Close() }

// forServer returns a listener for one server. The server can close it without closing l.
func (l *Listener) forServer() net.Listener {
	_ = l.port.SetDeadline(time.Time{}) // if the listener is closed, Accept returns the error
	return &serverListener{port: l.port}
}

// serverListener is a listener whose method Close ends Accept, but leaves the port open.
type serverListener struct {
	port
	closed atomic.Bool
}

func (l *serverListener) Accept() (net.Conn, error) {
	conn, err := l.port.Accept()
	if errors.Is(err, os.ErrDeadlineExceeded) && l.closed.Load() {
		return nil, net.ErrClosed
	}
	return conn, err
}

func (l *serverListener) Close() error {
	if l.closed.Swap(true) {
		return net.ErrClosed
	}
	return l.SetDeadline(time.Unix(1, 0))
}
