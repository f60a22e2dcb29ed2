package container

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
)

// This file contains the requests that Gatehouse sends to the agent in a container.

// The limits of time and size for data from a container, whose image may be malicious.
const (
	agentTimeout      = 30 * time.Second
	pingTimeout       = 10 * time.Second
	maxMessage        = 4 << 10
	maxEntries        = 100_000
	maxAPIConnections = 1024
	// MaxEntryBytes is the limit for the encoded files of an emptyDir.
	MaxEntryBytes = 256 << 20
)

// open sends a request to the agent, and waits for the response header. ctx limits only that wait:
// the response body can be read until it or the container is closed.
func (c *Container) open(ctx context.Context, path string, body io.Reader) (*http.Response, error) {
	streamCtx, cancel := context.WithCancel(c.lifetime)
	defer context.AfterFunc(ctx, cancel)()
	request, _ := http.NewRequestWithContext(streamCtx, http.MethodPost, "http://agent"+path, body) // the URL is valid
	response, err := c.agent.RoundTrip(request)
	if err != nil {
		cancel()
		return nil, cmp.Or(ctx.Err(), err)
	}
	response.Body = cancelingBody{response.Body, cancel}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		defer context.AfterFunc(ctx, func() { _ = response.Body.Close() })()
		message, _ := io.ReadAll(io.LimitReader(response.Body, maxMessage)) // it is an error anyway
		return nil, errors.New(strings.TrimSpace(string(message)))
	}
	return response, nil
}

// cancelingBody ends its request when it is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancelingBody) Close() error {
	b.cancel()
	return b.ReadCloser.Close()
}

// send is like open, but sends a value as JSON, and waits at most agentTimeout.
func (c *Container) send(ctx context.Context, path string, value any) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	body, _ := json.Marshal(value) // no error for plain data
	return c.open(ctx, path, bytes.NewReader(body))
}

// call sends a request to the agent, and discards the response body.
func (c *Container) call(ctx context.Context, path string, value any) error {
	response, err := c.send(ctx, path, value)
	if err == nil {
		_ = response.Body.Close() // only the status code matters
	}
	return err
}

// ping checks that the agent answers within pingTimeout. If it does not, ping cancels all requests
// to the container.
func (c *Container) ping() {
	ctx, cancel := context.WithTimeout(c.lifetime, pingTimeout)
	defer cancel()
	if err := c.WriteEntries(ctx, nil); err != nil && ctx.Err() != nil {
		c.end(fmt.Errorf("the helper program in the container sent no response for %s", pingTimeout))
	}
}

// WriteVolume writes or replaces the files of a volume.
func (c *Container) WriteVolume(ctx context.Context, v wire.Volume) error {
	return c.call(ctx, wire.WriteVolume, v)
}

// WriteEntries creates files, directories and symbolic links in the container. Their paths must be
// absolute.
func (c *Container) WriteEntries(ctx context.Context, entries []wire.Entry) error {
	return c.call(ctx, wire.WriteEntries, entries)
}

// ReadEntries returns the files, directories and symbolic links at or below a path in the
// container, with relative paths. They are untrusted, so never write them to this machine's disk.
func (c *Container) ReadEntries(ctx context.Context, path string) (entries []wire.Entry, _ error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	response, err := c.send(ctx, wire.ReadEntries, path)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = response.Body.Close() })
	decoder := json.NewDecoder(http.MaxBytesReader(nil, response.Body, MaxEntryBytes))
	for err == nil && len(entries) <= maxEntries {
		var entry wire.Entry
		if err = decoder.Decode(&entry); err == nil {
			entries = append(entries, entry)
		}
	}
	switch {
	case err == io.EOF:
		return entries, nil
	case err == nil, errors.As(err, new(*http.MaxBytesError)):
		return nil, fmt.Errorf("it has more than %d files, or %d MiB in base64", maxEntries, MaxEntryBytes>>20)
	}
	return nil, err
}

// Dial connects to a port on the container's loopback interface. It ignores the host in address. If
// it times out because the agent does not answer, the running Process ends with ErrLost.
func (c *Container) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	_, port, _ := net.SplitHostPort(address) // without a port, the agent rejects the request
	connection, err := c.tunnel(ctx, wire.Dial+url.PathEscape(port))
	if errors.Is(err, context.DeadlineExceeded) { // the agent knows at once whether a port is open
		c.ping()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return connection, nil
}

// tunnel sends a wire.Dial or wire.Accept request, and returns a connection that writes to the
// request body and reads from the response body.
func (c *Container) tunnel(ctx context.Context, path string) (net.Conn, error) {
	body, writer := io.Pipe()
	response, err := c.open(ctx, path, body)
	if err != nil {
		return nil, errors.Join(err, writer.Close())
	}
	return wire.NewConn(response.Body, tunnelWriter{writer, response.Body}), nil
}

// tunnelWriter writes the body of a request.
type tunnelWriter struct {
	*io.PipeWriter
	response io.Closer
}

// Close gives the agent a moment to pass on the last bytes, and then ends the request.
func (w tunnelWriter) Close() error {
	time.AfterFunc(5*time.Second, func() { _ = w.response.Close() })
	return w.PipeWriter.Close()
}

// accept waits for the next connection that the program opens to wire.APIPort. It retries after an
// error, which can be temporary, such as too many open files.
func (c *Container) accept() (inside net.Conn, err error) {
	pauses := wait.Backoff{Duration: 10 * time.Millisecond, Factor: 2, Steps: 11} // 10 seconds in all
	stopped := wait.ExponentialBackoffWithContext(c.lifetime, pauses, func(ctx context.Context) (bool, error) {
		inside, err = c.tunnel(ctx, wire.Accept)
		return err == nil, nil
	})
	return inside, cmp.Or(err, stopped)
}

// offerAPI makes the API server reachable from the container. It forwards each connection to
// wire.APIPort in the container to address on this machine, until the container ends.
func (c *Container) offerAPI(address string) {
	var connections errgroup.Group
	connections.SetLimit(maxAPIConnections)
	defer func() { _ = connections.Wait() }() // the program sees the errors
	for {
		inside, err := c.accept()
		if err != nil {
			c.end(fmt.Errorf("the helper program in the container accepts no connection to the API server: %w", err))
			return
		}
		connections.Go(func() error {
			defer inside.Close()
			outside, err := (&net.Dialer{}).DialContext(c.lifetime, "tcp", address)
			if err != nil {
				return err
			}
			defer context.AfterFunc(c.lifetime, func() { _, _ = inside.Close(), outside.Close() })()
			c.streams.Go(func() {
				_, _ = io.Copy(outside, inside)
				_ = outside.Close()
			})
			_, err = io.Copy(inside, outside)
			return err
		})
	}
}

// ErrMemoryLimit means that the kernel has killed a program, because its container had no more memory.
var ErrMemoryLimit = errors.New("killed at Gatehouse's limit of 2 GiB of memory")

// ErrTerminated means that SIGTERM has ended a program.
var ErrTerminated = errors.New("signal: " + syscall.SIGTERM.String())

// Process is a program in a container. Its methods are those of a process.Process.
type Process struct {
	// IsGo is true if the program is written in Go.
	IsGo bool

	container *Container
	output    process.Tail
	done      chan struct{}
	exit      error // read it only after done is closed
}

// Run starts a program. An earlier one must have ended.
func (c *Container) Run(ctx context.Context, program wire.Program) (*Process, error) {
	response, err := c.send(ctx, wire.Run, program)
	if err != nil {
		return nil, err
	}
	p := &Process{IsGo: response.Header.Get(wire.HeaderGo) == "true", container: c, done: make(chan struct{})}
	c.streams.Go(func() {
		defer close(p.done)
		defer response.Body.Close()
		_, err := io.Copy(&p.output, response.Body)
		switch exit := response.Trailer.Get(wire.TrailerExit); {
		case err != nil:
			p.exit = c.lost(err)
		case exit == wire.OutOfMemory && c.engine.LimitsMemory:
			p.exit = ErrMemoryLimit
		case exit == ErrTerminated.Error():
			p.exit = ErrTerminated
		case exit != process.ErrSucceeded.Error():
			p.exit = errors.New(exit)
		}
	})
	return p, nil
}

// Output returns the output so far, or at least its last MiB.
func (p *Process) Output() string { return p.output.Kept() }

// CopyOutputTo writes the output of the process to w, the earlier and the later one.
func (p *Process) CopyOutputTo(w io.Writer) { p.output.CopyTo(w) }

// Follow returns a function that returns what the process has printed since Follow was called. Of a
// long output, only the end is kept.
func (p *Process) Follow() func() string { return p.output.Follow() }

// Done returns a channel that is closed when the process has ended, and all its output is there.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit returns how the process has ended, or nil while it runs. It wraps ErrLost if that is not known.
func (p *Process) Exit() error {
	select {
	case <-p.done:
		return cmp.Or(p.exit, process.ErrSucceeded)
	default:
		return nil
	}
}

// Terminate sends SIGTERM to the process. It does not wait for its end.
func (p *Process) Terminate() error {
	return p.container.call(p.container.lifetime, wire.Terminate, struct{}{})
}
