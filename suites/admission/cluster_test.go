package admission

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	"google.golang.org/grpc/test/bufconn"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// The tests in the files cluster_*_test.go run the suite on a fakeapi that it has not started, behind a proxy with
// a bug. All of them are in a synctest bubble, so no wait takes time.

// Cases that several tests run.
const (
	// deniedCase creates a ConfigMap that a policy denies, and then checks that it is not stored.
	deniedCase = "^vap-evaluation/outcome/one-false$"
	// validCase sends no request for a ConfigMap.
	validCase = "^webhook-config-defaulting/generation/first-validating-webhook$"
	// webhookCase creates a ConfigMap and expects one call of a webhook.
	webhookCase   = "^matching-rules/operations/create-validating$"
	mutatingCase  = "^reinvocation/if-needed/never$"
	withParamCase = "^vap-matching/both-kinds/rules-mutating$"
)

// inBubble runs a test in a bubble, in parallel with others.
func inBubble(t *testing.T, test func(*testing.T)) {
	if testing.Short() {
		t.Skip("slow: it runs the suite on a cluster")
	}
	t.Parallel()
	synctest.Test(t, test)
}

// runInBubble is like inBubble, for a subtest.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { inBubble(t, test) })
}

// runEach runs each test in a bubble of its own.
func runEach[T any](t *testing.T, tests map[string]T, run func(*testing.T, T)) {
	for name, test := range tests {
		runInBubble(t, name, func(t *testing.T) { run(t, test) })
	}
}

// network connects clients and servers in memory, by their ports.
type network struct {
	mu        sync.Mutex
	listeners map[int]*bufconn.Listener
}

type listener struct {
	*bufconn.Listener
	address *net.TCPAddr
}

func (l listener) Addr() net.Addr { return l.address }

// Accept returns a connection with the deadlines of net.Pipe. With those of bufconn, one that was removed can still
// pass, and net/http then closes a connection that is in use.
func (l listener) Accept() (net.Conn, error) {
	buffered, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // ends when either side closes
		_ = to.Close()
	}
	go relay(far, buffered)
	go relay(buffered, far)
	return near, nil
}

func (n *network) listen(_, hostPort string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	address, err := net.ResolveTCPAddr("tcp", hostPort)
	if err != nil {
		return nil, err
	}
	address.Port = cmp.Or(address.Port, 100+len(n.listeners))
	n.listeners[address.Port] = bufconn.Listen(64 << 10)
	return listener{n.listeners[address.Port], address}, nil
}

func (n *network) dial(ctx context.Context, _, hostPort string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(hostPort)
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}
	address.Port, _ = strconv.Atoi(port) // no listener has the port 0
	n.mu.Lock()
	l := n.listeners[address.Port]
	n.mu.Unlock()
	if l != nil {
		if connection, err := l.DialContext(ctx); err == nil {
			return connection, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: address, Err: syscall.ECONNREFUSED}
}

// serve starts a server with TLS and HTTP/2. The RemoteAddr of a request identifies its connection.
func (n *network) serve(t *testing.T, handle http.HandlerFunc) *httptest.Server {
	l, err := n.listen("tcp", "127.0.0.1:0")
	check(t, err)
	server := &httptest.Server{Listener: l, EnableHTTP2: true, Config: &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.RemoteAddr = fmt.Sprintf("%p", r.TLS)
			handle(w, r)
		}),
		ErrorLog: log.New(io.Discard, "", 0),
	}}
	authority, err := certs.NewAuthority("test")
	check(t, err)
	certificate, err := authority.Server("127.0.0.1") // handshakes with the RSA key of httptest are slow
	check(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, CurvePreferences: []tls.CurveID{tls.X25519}}
	server.StartTLS()
	t.Cleanup(func() { check(t, server.Config.Close()) })
	return server
}

// testCluster is an API server that the suite has not started.
type testCluster struct {
	*fakeapi.Server
	network *network
	// config is that of the suite.
	config *rest.Config
}

// startCluster starts a server. If handle is not nil, the suite connects to a proxy that calls handle.
func startCluster(t *testing.T, options fakeapi.Options, handle middleware) testCluster {
	t.Helper()
	n := &network{listeners: map[int]*bufconn.Listener{}}
	options.InMemory, options.DialWebhook = true, n.dial
	options.History = -1 // the suite cannot ask a cluster for its decisions
	server, err := fakeapi.Start(t.Context(), options)
	check(t, err)
	t.Cleanup(server.Stop)
	c := testCluster{Server: server, network: n, config: server.RESTConfig()}
	if handle == nil {
		return c
	}
	address, err := url.Parse(c.config.Host)
	check(t, err)
	next := httputil.NewSingleHostReverseProxy(address)
	next.ErrorLog = log.New(io.Discard, "", 0)
	c.config.Wrap(server.Shortcut)
	next.Transport, err = rest.TransportFor(c.config)
	check(t, err)
	pause := slowingPolls(t)
	proxy := n.serve(t, func(w http.ResponseWriter, r *http.Request) {
		pause(r)
		handle(w, r, next)
	})
	c.config = &rest.Config{Host: proxy.URL, Dial: n.dial, TLSClientConfig: rest.TLSClientConfig{Insecure: true}}
	return c
}

// slowingPolls returns a function that delays a request that the suite keeps repeating. In a bubble, a response
// takes no time, so a wait that runs out would otherwise send more than a thousand requests.
func slowingPolls(t *testing.T) func(*http.Request) {
	const maxFast, delay = 40, 730 * time.Millisecond
	type series struct {
		count int
		last  time.Time
	}
	var mu sync.Mutex
	polls := map[string]series{}
	return func(r *http.Request) {
		if r.Method != http.MethodGet && !r.URL.Query().Has("dryRun") {
			return
		}
		key := r.Method + r.RequestURI + peekBody(t, r)
		mu.Lock()
		poll := polls[key]
		if time.Since(poll.last) > 2*delay {
			poll.count = 0
		}
		polls[key] = series{count: poll.count + 1, last: time.Now()}
		mu.Unlock()
		if poll.count > maxFast {
			cluster.Sleep(r.Context(), delay)
		}
	}
}

// result is that of a run, with what the command would print.
type result struct {
	report         reports.Report
	stdout, stderr string
	// out is the directory of the report files.
	out string
}

// run runs the suite with the flags of gatehouse conformance.
func (c testCluster) run(t *testing.T, args string) result {
	t.Helper()
	set := pflag.NewFlagSet("conformance", pflag.ContinueOnError)
	f, out := NewFlags(set), t.TempDir()
	check(t, set.Parse(strings.Fields("--target=kubeconfig --yes --all --webhook-address=127.0.0.1 --out="+out+" "+args)))
	var stdout, stderr bytes.Buffer
	o, err := f.Options(t.Context(), nil, &stderr)
	check(t, err)
	o.Target.Config, o.Reports = c.config, f.Reports.Files()
	o.loaded, err = format.Builtin()
	check(t, err)
	j, err := newJob(o)
	check(t, err)
	j.listen = c.network.listen
	check(t, j.confirm(t.Context()))
	report, err := j.report(t.Context(), j.run)
	if err != nil {
		fmt.Fprintln(&stderr, err)
	}
	check(t, f.Reports.Print(&stdout, &stderr, report, reports.TextOptions{}))
	return result{report: report, stdout: stdout.String(), stderr: stderr.String(), out: out}
}

// expect is like run, and checks the verdict and the output.
func (c testCluster) expect(t *testing.T, args string, verdict reports.Verdict, texts ...string) result {
	t.Helper()
	got := c.run(t, args)
	gaps := strings.Count(got.stdout, "NOT CHECKED")
	if got.report.Verdict != verdict || (verdict == reports.VerdictPartial && gaps != 1) {
		t.Errorf("want %s, with at most one gap; got:\n%s%s", verdict, got.stderr, got.stdout)
	}
	expectTexts(t, "the output", got.stdout+got.stderr, texts...)
	return got
}

// leftovers returns the objects that a cleanup would delete.
func (c testCluster) leftovers(t *testing.T) (paths []string) {
	t.Helper()
	found, err := cluster.FindLeftovers(t.Context(), c.RESTConfig(), "")
	check(t, err)
	for _, left := range found {
		paths = append(paths, left.Path)
	}
	return paths
}

func (c testCluster) expectNoLeftovers(t *testing.T) {
	t.Helper()
	if left := c.leftovers(t); len(left) > 0 {
		t.Errorf("the run did not delete %v", left)
	}
}

// writeTable writes a directory with one behavior and one table.
func writeTable(t *testing.T, table string) (dir string) {
	dir = t.TempDir()
	check(t, os.CopyFS(dir, fstest.MapFS{
		"behaviors.yaml": {Data: []byte(`
prefix: demo
areas: [{id: demo-objects, title: Objects, description: What is written can be read.}]
behaviors:
- {id: demo.read, area: demo-objects, statement: It can be read., level: must, kind: documented, sources: [none], api: [v1]}`)},
		"demo-objects/read.yaml": {Data: []byte(table)},
	}))
	return dir
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(data)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectTexts(t *testing.T, name, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), text) {
			t.Errorf("%s does not contain %q:\n%s", name, text, got)
		}
	}
}
