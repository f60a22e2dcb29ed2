package webhookserver

import (
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// Pool holds the listeners and certificates of the webhook servers of one process. Its methods are
// safe for concurrent use.
//
// Most servers share one port and differ in the paths of their URLs. Servers with special
// connection settings, such as an expired certificate, need a separate port: see portKind. The pool
// creates certificates for the name that the client asks for, so an API server can call a server by
// its address or through a Service.
//
// If the address lists ports, the pool uses only the first one that is free. A case with special
// connection settings then waits for exclusive use of that port.
type Pool struct {
	// Listen opens the ports. It is net.Listen, unless the caller replaces it before the first use.
	Listen func(network, address string) (net.Listener, error)

	address        address
	authority      *certs.Authority
	otherAuthority *certs.Authority // signs nothing; for format.TLSUnknownCA and format.TLSChain

	// port works like a read-write lock if the pool has only one port. Each case holds it while its
	// servers are open: with the weight 1 if it can share the port, or with wholePort for exclusive
	// use.
	port       *semaphore.Weighted
	hasOnePort bool

	mu        sync.Mutex
	listeners map[portKind]*listener
	cases     map[string]*Servers // by the first segment of their URLs' paths
	closed    bool
}

const wholePort = math.MaxInt32

// portKind is the connection-level behavior of a port, such as serving an expired certificate or
// refusing connections. Only servers of the same portKind can share a port.
type portKind string

const (
	normalPort    portKind = ""
	wrongNamePort portKind = portKind(format.TLSWrongName)
	expiredPort   portKind = portKind(format.TLSExpired)
	chainPort     portKind = portKind(format.TLSChain)
	mutualPort    portKind = portKind(format.TLSMutual)
	rejectingPort portKind = "rejecting"
	http2Port     portKind = "http2"
)

type listener struct {
	port  int
	close func() error
}

// NewPool returns a pool whose servers are reached at address: HOST (any free port), HOST:PORT or
// HOST:FIRST-LAST. HOST is the name or IP address that API servers use for this machine. If HOST is
// a loopback address, the servers listen there, otherwise on every interface.
func NewPool(address string) (*Pool, error) {
	parsed, err := parseAddress(address)
	if err != nil {
		return nil, err
	}
	ours, err := certs.NewAuthority("gatehouse-webhooks")
	if err != nil {
		return nil, err
	}
	other, err := certs.NewAuthority("another-authority")
	if err != nil {
		return nil, err
	}
	return &Pool{
		Listen: net.Listen, port: semaphore.NewWeighted(wholePort),
		address: parsed, authority: ours, otherAuthority: other, hasOnePort: parsed.hasPorts(),
		listeners: map[portKind]*listener{}, cases: map[string]*Servers{},
	}, nil
}

// Open starts one server for each webhook. It uses only the fields TLS, Refuse and HTTP2; the
// servers respond with status 500 until Script is called. The id, such as a case's id, becomes part
// of the URLs. They also have a random part, because the servers accept calls from everybody who knows
// a URL.
func (p *Pool) Open(id string, webhooks map[string]format.Webhook) (_ *Servers, err error) {
	release, err := p.acquirePort(webhooks)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			release()
		}
	}()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errors.New("open webhook servers: the pool is closed")
	}
	s := newServers(p, pathSegment(id)+"-"+strings.ToLower(rand.Text())) // the path of a Service has no capitals
	for name, webhook := range webhooks {
		config, err := p.clientConfig(s.segment, name, webhook)
		if err != nil {
			return nil, fmt.Errorf("webhook %s: %w", name, err)
		}
		if err := s.add(name, config); err != nil {
			return nil, fmt.Errorf("webhook %s: %w", name, err)
		}
	}
	p.cases[s.segment], s.releasePort = s, sync.OnceFunc(release)
	return s, nil
}

// acquirePort waits until a case's webhooks can use the pool's only port. Cases with normal servers
// share the port; a case with any other portKind needs it exclusively. If the pool can open any
// number of ports, acquirePort returns at once.
func (p *Pool) acquirePort(webhooks map[string]format.Webhook) (release func(), _ error) {
	kinds := sets.New[portKind]()
	for _, webhook := range webhooks {
		kinds.Insert(kindOf(webhook))
	}
	switch {
	case !p.hasOnePort:
		return func() {}, nil
	case len(kinds) > 1:
		return nil, errors.New("the test webhooks differ in tls, refuse or http2, so they cannot share a port: " +
			"leave the ports out of --webhook-address")
	case kinds.Has(normalPort):
		return p.holdPort(1), nil
	}
	return p.holdPort(wholePort), nil
}

func (p *Pool) holdPort(weight int64) (release func()) {
	_ = p.port.Acquire(context.Background(), weight) // only a context can end it early
	return func() { p.port.Release(weight) }
}

func kindOf(webhook format.Webhook) portKind {
	switch {
	case webhook.Refuse:
		return rejectingPort
	case webhook.TLS != "" && webhook.TLS != format.TLSUnknownCA:
		return portKind(webhook.TLS)
	case webhook.HTTP2:
		return http2Port
	}
	return normalPort
}

// Ports opens all ports of the pool except MutualPort, and returns their host and their numbers.
func (p *Pool) Ports() (host string, ports []int, _ error) {
	kinds := []portKind{normalPort, wrongNamePort, expiredPort, chainPort, rejectingPort, http2Port}
	if p.hasOnePort {
		release := p.holdPort(1)
		defer release()
		kinds = kinds[:1]
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, kind := range kinds {
		opened, err := p.open(kind)
		if err != nil {
			return "", nil, err
		}
		ports = append(ports, opened.port)
	}
	return p.address.host, ports, nil
}

// MutualPort opens the port of the servers with format.TLSMutual, and returns its number.
func (p *Pool) MutualPort() (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	opened, err := p.open(mutualPort)
	if err != nil {
		return 0, err
	}
	return opened.port, nil
}

// Addresses is like Ports, but returns each as HOST:PORT.
func (p *Pool) Addresses() (addresses []string, _ error) {
	host, ports, err := p.Ports()
	for _, port := range ports {
		addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addresses, err
}

var invalidInSegment = regexp.MustCompile(`[^a-zA-Z0-9.]+`)

// pathSegment turns an id into a single segment of a URL's path.
func pathSegment(id string) string {
	return strings.Trim(invalidInSegment.ReplaceAllString(id, "-"), "-.")
}

// clientConfig opens the port for a webhook server and returns how API servers reach it. The caller
// holds the lock.
func (p *Pool) clientConfig(segment, name string, webhook format.Webhook) (ClientConfig, error) {
	bundle := p.authority.PEM()
	switch webhook.TLS {
	case "", format.TLSWrongName, format.TLSExpired, format.TLSMutual:
	case format.TLSUnknownCA:
		bundle = p.otherAuthority.PEM()
	case format.TLSChain:
		bundle = slices.Concat(p.otherAuthority.PEM(), bundle, p.otherAuthority.PEM())
	default:
		return ClientConfig{}, fmt.Errorf("tls: %q is not supported: use %s, %s, %s, %s or %s",
			webhook.TLS, format.TLSUnknownCA, format.TLSWrongName, format.TLSExpired, format.TLSChain, format.TLSMutual)
	}
	opened, err := p.open(kindOf(webhook))
	if err != nil {
		return ClientConfig{}, err
	}
	path := "/" + segment + "/" + pathSegment(name)
	return ClientConfig{
		URL:      "https://" + net.JoinHostPort(p.address.host, strconv.Itoa(opened.port)) + path,
		CABundle: slices.Clone(bundle),
		Host:     p.address.host,
		Port:     opened.port,
		Path:     path,
	}, nil
}

// open returns the listener of a port of this kind, and opens the port on the first call. The
// caller holds the lock.
func (p *Pool) open(kind portKind) (*listener, error) {
	if opened, found := p.listeners[kind]; found {
		return opened, nil
	}
	if p.hasOnePort {
		if err := p.vacatePort(); err != nil {
			return nil, err
		}
	}
	var opened *listener
	err := p.address.open(func(hostPort string) (err error) {
		if kind == rejectingPort {
			opened, err = reserve(hostPort)
		} else {
			opened, err = p.listen(kind, hostPort)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	p.listeners[kind] = opened
	return opened, nil
}

// vacatePort closes the listener of a pool that has only one port, so that a listener of another
// portKind can use the same port number.
func (p *Pool) vacatePort() (err error) {
	for _, other := range p.listeners {
		p.address.first, p.address.last = other.port, other.port
		err = other.close()
	}
	clear(p.listeners)
	return err
}

func (p *Pool) listen(kind portKind, hostPort string) (*listener, error) {
	certificate, err := p.certificates(kind)
	if err != nil {
		return nil, err
	}
	l, err := p.Listen("tcp", hostPort)
	if err != nil {
		return nil, err
	}
	// With HTTP/1.1, closing a connection affects only one call.
	protocols := []string{"http/1.1"}
	if kind == http2Port {
		protocols = []string{"h2", "http/1.1"}
	}
	server := &http.Server{
		Handler:        http.HandlerFunc(p.serve),
		MaxHeaderBytes: 64 << 10,
		ErrorLog:       log.New(io.Discard, "", 0), // failed handshakes are expected
		TLSConfig:      &tls.Config{GetCertificate: certificate, NextProtos: protocols},
	}
	if kind == mutualPort {
		server.TLSConfig.ClientAuth = tls.RequestClientCert
	}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.ServeTLS(l, "", "") // returns after Close
	}()
	return &listener{
		port: l.Addr().(*net.TCPAddr).Port,
		close: func() error {
			err := server.Close()
			<-served
			return err
		},
	}, nil
}

// certificates returns the function that selects the certificate for ports of this kind.
func (p *Pool) certificates(kind portKind) (func(*tls.ClientHelloInfo) (*tls.Certificate, error), error) {
	always := func(c tls.Certificate, err error) (func(*tls.ClientHelloInfo) (*tls.Certificate, error), error) {
		return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &c, nil }, err
	}
	switch kind {
	case wrongNamePort:
		return always(p.authority.Server("wrong-name.invalid"))
	case expiredPort:
		template := certs.ServerTemplate(p.address.host)
		template.NotBefore, template.NotAfter = time.Now().AddDate(0, 0, -2), time.Now().AddDate(0, 0, -1)
		return always(p.authority.Sign(template))
	case chainPort:
		return p.chain, nil
	}
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		// Clients send no server name if they use an IP address.
		certificate, err := p.authority.Server(cmp.Or(hello.ServerName, p.address.host))
		return &certificate, err
	}, nil
}

// chain returns a certificate for a server, together with the intermediate one that signed it.
func (p *Pool) chain(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	const name = "gatehouse-intermediate"
	intermediate, err := p.authority.Sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	if err != nil {
		return nil, err
	}
	signer, err := certs.NewAuthorityWithKey(name, intermediate.PrivateKey.(crypto.Signer))
	if err != nil {
		return nil, err
	}
	chain, err := signer.Server(cmp.Or(hello.ServerName, p.address.host))
	chain.Certificate = append(chain.Certificate, intermediate.Leaf.Raw)
	return &chain, err
}

// serve passes a call to the server that its path names.
func (p *Pool) serve(w http.ResponseWriter, r *http.Request) {
	segment, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	name, _, _ := strings.Cut(rest, "/")
	p.mu.Lock()
	s := p.cases[segment]
	p.mu.Unlock()
	if s == nil || !s.serve(w, r, name) {
		http.NotFound(w, r)
	}
}

// forget removes a case's servers from the pool.
func (p *Pool) forget(s *Servers) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.cases, s.segment)
}

// Close stops all servers of the pool.
func (p *Pool) Close() error {
	p.mu.Lock()
	listeners := p.listeners
	p.listeners, p.closed = nil, true
	cases := p.cases
	p.cases = map[string]*Servers{}
	p.mu.Unlock()
	for _, s := range cases {
		s.cancel()
	}
	var errs []error
	for _, l := range listeners {
		errs = append(errs, l.close())
	}
	return errors.Join(errs...)
}
