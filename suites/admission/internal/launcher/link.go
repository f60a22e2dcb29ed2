package launcher

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// linkVariable is the environment variable with the path of the launcher's socket.
const linkVariable = "CONFORMANCE_LINK"

// Event is what a process sends to the launcher. One of its fields is set.
type Event struct {
	Plan   *Plan
	Target *reports.TargetInfo
	Case   *reports.Case
	End    *End
	// Line is a message that the launcher prints immediately.
	Line string
}

// Plan says how many specs Ginkgo is about to run.
type Plan struct {
	Specs int
	// Filters lists the Ginkgo flags, such as --focus, that exclude specs from the run, or is "".
	Filters string
}

// End is the last event of a run. It is sent when all Ginkgo processes have finished their specs.
type End struct {
	// Error says why the run is incomplete, or is "".
	Error string
	// Incidents lists the outages, resent requests and server panics that any of the processes saw.
	Incidents []reports.Incident
}

// Link connects one of Ginkgo's processes to the launcher. The nil Link stands for a run without a launcher.
type Link struct {
	connection net.Conn
	// stopped is done when the launcher asks the process to stop.
	stopped context.Context
}

// Dial returns the link of this process, or nil if no launcher has started it. The caller must call Close.
func Dial() (*Link, error) {
	path := os.Getenv(linkVariable)
	if path == "" {
		return nil, nil
	}
	connection, err := net.Dial("unix", path)
	if err != nil {
		return nil, fmt.Errorf("connect to the process that started Ginkgo: %w", err)
	}
	stopped, stop := context.WithCancel(context.Background())
	go func() { // Close ends it
		defer stop()
		_, _ = connection.Read(make([]byte, 1)) // a byte and a closed connection both mean stop
	}()
	return &Link{connection: connection, stopped: stopped}, nil
}

// Close closes the link.
func (l *Link) Close() error {
	if l == nil {
		return nil
	}
	return l.connection.Close()
}

// Send sends an event to the launcher.
func (l *Link) Send(e Event) error {
	if l == nil {
		return nil
	}
	return json.NewEncoder(l.connection).Encode(e)
}

// ErrInterrupted means that the launcher received a signal, such as Ctrl-C.
var ErrInterrupted = errors.New("the run ended early: it was interrupted")

// Context returns a context that also ends, with the cause ErrInterrupted, when the process should stop. The
// caller must call release.
func (l *Link) Context(parent context.Context) (_ context.Context, release func()) {
	if l == nil {
		return parent, func() {}
	}
	ctx, cancel := context.WithCancelCause(parent)
	detach := context.AfterFunc(l.stopped, func() { cancel(ErrInterrupted) })
	return ctx, func() {
		detach()
		cancel(nil)
	}
}

// collector runs in the launcher. It receives the events of all Ginkgo processes and adds them to a
// Record.
type collector struct {
	out io.Writer

	mu     sync.Mutex
	record Record
	done   int // the results since the last Plan
}

// serve reads events until the listener and all links are closed. When ctx is done, it asks the processes to stop.
func (c *collector) serve(ctx context.Context, listener net.Listener) {
	var links sync.WaitGroup
	defer links.Wait()
	for {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		links.Go(func() { c.read(ctx, connection) })
	}
}

func (c *collector) read(ctx context.Context, connection net.Conn) {
	defer connection.Close()
	detach := context.AfterFunc(ctx, func() { _, _ = connection.Write([]byte{0}) }) // the process may have ended
	defer detach()
	for decoder := json.NewDecoder(connection); ; {
		var e Event
		if decoder.Decode(&e) != nil { // the process has ended, perhaps within an event
			return
		}
		c.add(e)
	}
}

func (c *collector) add(e Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case e.Plan != nil:
		c.record.Plan, c.record.End, c.done = *e.Plan, nil, 0
	case e.Target != nil:
		c.record.Target = *e.Target
	case e.Case != nil:
		c.record.Cases = append(c.record.Cases, *e.Case)
		c.done++
	case e.End != nil:
		c.record.End = e.End
	case e.Line != "":
		fmt.Fprintln(c.out, e.Line)
	}
}

func (c *collector) progress() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprintf("%d of %d", c.done, c.record.Plan.Specs)
}
