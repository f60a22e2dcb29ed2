package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
)

func TestFlags(t *testing.T) {
	always := []string{
		"--network=none", "--cap-drop=ALL", "--security-opt=no-new-privileges", "--pull=never", "--rm",
		"--env=HTTPS_PROXY=", "--env=no_proxy=", "--user=--privileged",
	}
	limits := []string{"--memory=2g", "--memory-swap=2g", "--pids-limit=2048"}
	o := Options{Image: &Image{ID: "abc"}, Hostname: "pod", User: "--privileged", Dirs: []string{"/a b"}}
	for _, e := range []*Engine{{}, {LimitsMemory: true, LimitsProcesses: true, isPodman: true}} {
		flags, err := e.flagsFor(o)
		if err != nil || flags[len(flags)-1] != "abc" {
			t.Fatalf("got %q and %v, want the image last", flags, err)
		}
		for _, flag := range slices.Concat(always, limits) {
			if want := e.LimitsMemory || slices.Contains(always, flag); slices.Contains(flags, flag) != want {
				t.Errorf("%+v: got %q, want %s to be there: %t", e, flags, flag, want)
			}
		}
		for _, flag := range flags {
			name, _, _ := strings.Cut(flag, "=")
			isFromHost := name == "--env" && !strings.HasSuffix(flag, "=")
			if isFromHost || slices.Contains([]string{"--privileged", "--volume", "--mount", "--device"}, name) {
				t.Errorf("%s gives the container something of this machine", flag)
			}
		}
	}
	for _, dir := range []string{"/", "/a:suid", "/a,dev", agentPath} {
		o.Dirs = []string{dir}
		if flags, err := (&Engine{}).flagsFor(o); err == nil {
			t.Errorf("%s: got %q, want an error", dir, flags)
		}
	}
}

// stream is Gatehouse's end of the connection to an agent.
type stream struct {
	net.Conn
	isFrozen atomic.Bool
}

// Read drops what the agent sends while the stream is frozen.
func (s *stream) Read(p []byte) (int, error) {
	for {
		if n, err := s.Conn.Read(p); err != nil || !s.isFrozen.Load() {
			return n, err
		}
	}
}

// onceListener accepts one connection.
type onceListener struct {
	net.Listener
	next chan net.Conn
}

func (l onceListener) Close() error { return nil }

func (l onceListener) Accept() (net.Conn, error) {
	if connection, isOpen := <-l.next; isOpen {
		return connection, nil
	}
	return nil, net.ErrClosed
}

// withAgent returns a container whose agent serves some paths in its own way. Its program runs forever.
func withAgent(t *testing.T, handlers map[string]http.HandlerFunc) (*Container, *stream) {
	near, far := net.Pipe()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if handle := handlers[r.URL.Path]; handle != nil {
			handle(w, r)
		} else if r.URL.Path == wire.Run {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})}
	server.Protocols, server.HTTP2 = wire.HTTP2()
	listener := onceListener{next: make(chan net.Conn, 1)}
	listener.next <- far
	close(listener.next)
	_ = server.Serve(listener) // it returns while it serves the connection
	c, s := newContainer(t, near)
	if err := c.connect(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	return c, s
}

func newContainer(t *testing.T, connection net.Conn) (*Container, *stream) {
	c := &Container{engine: &Engine{LimitsMemory: true}}
	c.lifetime, c.end = context.WithCancelCause(t.Context())
	t.Cleanup(func() {
		_ = connection.Close()
		c.streams.Wait()
	})
	return c, &stream{Conn: connection}
}

func run(t *testing.T, c *Container) *Process {
	p, err := c.Run(t.Context(), wire.Program{})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// flood returns a handler that repeats a text without end.
func flood(code int, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		for block, err := strings.Repeat(text, 1000), error(nil); err == nil; {
			_, err = io.WriteString(w, block)
		}
	}
}

func TestStreamThatIsNotHTTP(t *testing.T) {
	for _, text := range []string{"", "passed: checked 1 of 1 webhook\n", "\xff\xff\xff\x04\x00\x00\x00\x00\x00"} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }() // both end with the pipe
			go func() { _, _ = io.WriteString(far, text) }()
			c, s := newContainer(t, near)
			if err := c.connect(t.Context(), s); !errors.Is(err, ErrLost) {
				t.Errorf("%q: got %v, want ErrLost", text, err)
			}
		})
	}
}

func TestHostileResponses(t *testing.T) {
	for name, test := range map[string]struct {
		response http.HandlerFunc
		want     string
	}{
		"no response":      {hang, "deadline exceeded"},
		"an endless error": {flood(http.StatusInternalServerError, "x"), strings.Repeat("x", maxMessage)},
		"endless entries":  {flood(http.StatusOK, "{}"), "more than 100000 files"},
		"not JSON":         {flood(http.StatusOK, "x"), "invalid character"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := withAgent(t, map[string]http.HandlerFunc{wire.ReadEntries: test.response})
			_, err := c.ReadEntries(t.Context(), "/data")
			if err == nil || !strings.Contains(err.Error(), test.want) || len(err.Error()) > maxMessage {
				t.Errorf("%s: got %.200v, want %.200s", name, err, test.want)
			}
		})
	}
}

// TestDialWithoutAResponse checks that the container counts as lost only if the agent does not
// answer either.
func TestDialWithoutAResponse(t *testing.T) {
	for isFrozen, want := range map[bool]error{false: nil, true: ErrLost} {
		synctest.Test(t, func(t *testing.T) {
			c, s := withAgent(t, map[string]http.HandlerFunc{wire.Dial + "443": hang})
			p := run(t, c)
			s.isFrozen.Store(isFrozen)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := c.Dial(ctx, "tcp", "127.0.0.1:443")
			synctest.Wait()
			if err == nil || !errors.Is(p.Exit(), want) {
				t.Errorf("frozen: %t: got the error %v and the exit %v, want the exit %v", isFrozen, err, p.Exit(), want)
			}
		})
	}
}

func TestFailedAccept(t *testing.T) {
	for failures, want := range map[int32]error{3: nil, 1000: ErrLost} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			c, _ := withAgent(t, map[string]http.HandlerFunc{wire.Accept: func(w http.ResponseWriter, r *http.Request) {
				if calls.Add(1) > failures {
					hang(w, r)
				}
				http.Error(w, "too many open files", http.StatusBadGateway)
			}})
			p := run(t, c)
			c.streams.Go(func() { c.offerAPI("") })
			time.Sleep(time.Minute) // of the test's own clock
			if exit := p.Exit(); !errors.Is(exit, want) || (exit != nil) != strings.Contains(fmt.Sprint(exit), "open files") {
				t.Errorf("%d failures: got the exit %v, want %v with the reason", failures, exit, want)
			}
			if want == nil && calls.Load() <= failures {
				t.Errorf("got %d calls, want one after the failures", calls.Load())
			}
		})
	}
}

func TestExitAtTheLimitOfMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := withAgent(t, map[string]http.HandlerFunc{wire.Run: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(http.TrailerPrefix+wire.TrailerExit, wire.OutOfMemory)
		}})
		p := run(t, c)
		<-p.Done()
		if !errors.Is(p.Exit(), ErrMemoryLimit) {
			t.Errorf("got %v, want ErrMemoryLimit", p.Exit())
		}
	})
}
