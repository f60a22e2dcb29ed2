package webhookserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

const (
	// maxRecorded limits the total size in bytes of the webhook calls that are recorded until the
	// next Drain.
	maxRecorded = 256 << 20
	// callSize is the estimated overhead in bytes of one recorded call. It counts toward
	// maxRecorded in addition to the call's bodies.
	callSize = 4 << 10
)

// Servers are the webhook servers of one case. They record all calls in one sequence. The methods
// are safe for concurrent use.
type Servers struct {
	pool    *Pool
	segment string // the first segment of the servers' URL paths
	ctx     context.Context
	cancel  context.CancelFunc
	wasSlow atomic.Bool

	releasePort func()

	mu       sync.Mutex
	byPath   map[string]*server // by the second segment of the URL path
	calls    []*Call            // since the last Drain, in order of arrival
	size     int                // of calls, in bytes
	nextCall chan struct{}      // closed when the next call arrives
	active   int                // calls in progress
	idle     chan struct{}      // closed when active falls to 0
	writer   Writer             // nil unless responses may use the field write
}

// Writer applies a merge patch to the stored object of the current step. A webhook server calls it
// before it sends a scripted response with the field write, to simulate a concurrent update.
type Writer func(ctx context.Context, patch format.Object) error

// server is one webhook server.
type server struct {
	name     string
	config   ClientConfig
	respond  responder
	calls    int64
	converts bool
}

// responder decides how a server responds to a call. number counts the calls of that server,
// starting at 1. An error is a failure of the suite or of the fixture.
type responder interface {
	respond(ctx context.Context, call *Call, number int64) (*response, error)
}

// response is an HTTP response.
type response struct {
	code        int
	headers     map[string]string
	body        []byte
	storedPatch format.Object // for the Writer, before the response; nil means no write
	delay       time.Duration
	waitFor     []string // send the response after these servers have been called
	truncate    int64    // close the connection after this many bytes of the body; 0 means never
	close       bool     // close the connection without a response
}

func newServers(p *Pool, segment string) *Servers {
	ctx, cancel := context.WithCancel(context.Background())
	return &Servers{pool: p, segment: segment, ctx: ctx, cancel: cancel, byPath: map[string]*server{},
		nextCall: make(chan struct{})}
}

// add adds a server. It responds with status 500 until Script sets its responses.
func (s *Servers) add(name string, config ClientConfig) error {
	path := pathSegment(name)
	if other, taken := s.byPath[path]; taken {
		return fmt.Errorf("its URL is the same as that of webhook %s: use another name", other.name)
	}
	s.byPath[path] = &server{name: name, config: config, respond: unscripted{}}
	return nil
}

// ClientConfigs returns how API servers reach each server, by the webhook's name.
func (s *Servers) ClientConfigs() map[string]ClientConfig {
	s.mu.Lock()
	defer s.mu.Unlock()
	configs := make(map[string]ClientConfig, len(s.byPath))
	for _, server := range s.byPath {
		configs[server.name] = server.config
	}
	return configs
}

// Script sets the responses of the servers. An error names the webhook and the invalid response.
func (s *Servers) Script(webhooks map[string]format.Webhook) error {
	for _, name := range slices.Sorted(maps.Keys(webhooks)) {
		respond, err := newScript(webhooks[name])
		if err != nil {
			return fmt.Errorf("webhook %s: %w", name, err)
		}
		if err := s.set(name, respond); err != nil {
			return err
		}
	}
	return nil
}

func (s *Servers) set(name string, respond responder) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	server, found := s.byPath[pathSegment(name)]
	if !found || server.name != name {
		return fmt.Errorf("webhook %s: this server has not been opened", name)
	}
	server.respond = respond
	_, server.converts = respond.(conversion)
	return nil
}

// SetWriter sets the Writer for the following webhook calls. While it is nil, a scripted response
// with the field write is an error.
func (s *Servers) SetWriter(writer Writer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writer = writer
}

// writeStored calls the Writer. It must not hold the lock meanwhile, because the write makes the
// API server call these webhook servers again.
func (s *Servers) writeStored(ctx context.Context, patch format.Object) error {
	s.mu.Lock()
	writer := s.writer
	s.mu.Unlock()
	if writer == nil {
		return errors.New("write: works only in a step whose object is in the case's namespace")
	}
	return writer(ctx, patch)
}

// Drain waits until no call is in progress and returns the calls since the last Drain, in order of their arrival.
// It returns an error if the servers have rejected calls because the recorded ones were too large.
func (s *Servers) Drain(ctx context.Context) ([]Call, error) {
	for {
		s.mu.Lock()
		if s.active == 0 {
			calls := make([]Call, len(s.calls))
			for i, call := range s.calls {
				calls[i] = *call
			}
			isFull := s.size > maxRecorded
			s.calls, s.size = nil, 0
			s.wasSlow.Store(false)
			s.mu.Unlock()
			if isFull {
				return nil, fmt.Errorf("record the webhook calls: %w", manifest.TooLargeError(maxRecorded))
			}
			return calls, nil
		}
		active, idle := s.active, s.idle
		s.mu.Unlock()
		select {
		case <-idle:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait until %d webhook calls have ended: %w", active, context.Cause(ctx))
		}
	}
}

// minTimeout is the smallest timeoutSeconds of a webhook.
const minTimeout = time.Second

// WasSlow reports whether a server has held back a response on purpose since the last Drain, in a
// way that can exceed the timeout of its webhook.
func (s *Servers) WasSlow() bool { return s.wasSlow.Load() }

// Close stops the servers and cancels calls in progress. Their URLs then return 404.
func (s *Servers) Close() {
	s.pool.forget(s)
	s.cancel()
	s.releasePort()
}

// serve responds to a call and records it. It reports whether a server at that path accepts calls.
func (s *Servers) serve(w http.ResponseWriter, r *http.Request, path string) bool {
	call := &Call{
		Received:   time.Now(),
		Headers:    r.Header.Clone(),
		URL:        "https://" + r.Host + r.URL.RequestURI(),
		Protocol:   r.Proto,
		ServerName: r.TLS.ServerName,
	}
	call.Headers.Set("Host", r.Host)
	call.Headers.Set(":method", r.Method)
	if len(r.TLS.PeerCertificates) > 0 {
		call.ClientName = r.TLS.PeerCertificates[0].Subject.CommonName
	}
	respond, number, found := s.begin(path, call)
	if !found {
		return false
	}
	defer s.finish(call)

	ctx, cancel := context.WithCancel(r.Context()) // canceled when the caller closes the connection
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()

	var err error
	if call.Raw, err = manifest.ReadAll(r.Body, manifest.MaxBody); err != nil {
		call.Abandoned = true
		if errors.As(err, new(manifest.TooLargeError)) {
			call.Err = fmt.Errorf("read the review: %w", err)
		}
		panic(http.ErrAbortHandler)
	}
	if utiljson.Unmarshal(call.Raw, &call.Review) != nil {
		call.Review = nil
	}
	reply, err := respond.respond(ctx, call, number)
	if err == nil && reply.storedPatch != nil {
		err = s.writeStored(ctx, reply.storedPatch)
	}
	if err != nil {
		if ctx.Err() != nil {
			call.Abandoned = true
			panic(http.ErrAbortHandler)
		}
		call.Err = err
		reply = &response{code: http.StatusInternalServerError, body: []byte(err.Error())}
	}
	if reply.delay >= minTimeout || len(reply.waitFor) > 0 {
		s.wasSlow.Store(true)
	}
	if !s.waitForCalls(ctx, reply.waitFor) {
		call.Abandoned = true
		panic(http.ErrAbortHandler)
	}
	reply.write(ctx, w, call)
	return true
}

// waitForCalls waits until each of the named servers has been called since the last Drain. It
// returns false if the call ends first.
func (s *Servers) waitForCalls(ctx context.Context, names []string) bool {
	for {
		s.mu.Lock()
		missing := slices.ContainsFunc(names, func(name string) bool {
			return !slices.ContainsFunc(s.calls, func(call *Call) bool { return call.Webhook == name })
		})
		nextCall := s.nextCall
		s.mu.Unlock()
		if !missing {
			return true
		}
		select {
		case <-nextCall:
		case <-ctx.Done():
			return false
		}
	}
}

// begin records that a call has arrived, and returns the responder and the number of the call at
// its server.
func (s *Servers) begin(path string, call *Call) (responder, int64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	server, found := s.byPath[path]
	if !found || s.ctx.Err() != nil || s.size > maxRecorded {
		return nil, 0, false
	}
	call.Webhook, call.Conversion = server.name, server.converts
	server.calls++
	s.calls = append(s.calls, call)
	close(s.nextCall)
	s.nextCall = make(chan struct{})
	if s.active == 0 {
		s.idle = make(chan struct{})
	}
	s.active++
	return server.respond, server.calls, true
}

// finish records that a call has ended.
func (s *Servers) finish(call *Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	call.Answered = time.Now()
	s.size += callSize + len(call.Raw) + len(call.Response)
	s.active--
	if s.active == 0 {
		close(s.idle)
	}
}

func (a *response) write(ctx context.Context, w http.ResponseWriter, call *Call) {
	if a.delay > 0 {
		select {
		case <-time.After(a.delay):
		case <-ctx.Done():
			call.Abandoned = true
			panic(http.ErrAbortHandler)
		}
	}
	if a.close {
		panic(http.ErrAbortHandler) // net/http closes the connection
	}
	w.Header().Set("Content-Type", "application/json")
	for name, value := range a.headers {
		w.Header().Set(name, value)
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(a.body)))
	w.WriteHeader(a.code)
	call.Code, call.Response = a.code, a.body
	if a.truncate == 0 {
		if _, err := w.Write(a.body); err != nil {
			call.Abandoned = true
		}
		return
	}
	call.Response = a.body[:min(a.truncate, int64(len(a.body)))]
	_, _ = w.Write(call.Response)
	_ = http.NewResponseController(w).Flush()
	panic(http.ErrAbortHandler)
}

// unscripted is the responder of a server until Script sets its responses.
type unscripted struct{}

func (unscripted) respond(context.Context, *Call, int64) (*response, error) {
	return nil, errors.New("the webhook server was called before its responses were set")
}
