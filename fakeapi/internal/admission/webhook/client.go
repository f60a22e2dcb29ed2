package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionv1beta1 "k8s.io/api/admission/v1beta1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/utils/lru"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

const (
	// maxClients limits the number of cached clients. The cache drops the least recently used
	// client and closes its idle connections.
	maxClients = 200
	// idleConnections is the number of idle connections that a client keeps for later calls.
	idleConnections = 25
)

// clientConfig holds the clientConfig of a webhook in comparable form. Webhooks with equal values
// share a client and its connections.
type clientConfig struct {
	url      string
	caBundle string
	service  serviceReference
}

// serviceReference holds clientConfig.service. It is empty if the webhook has a URL instead.
type serviceReference struct {
	namespace, name, path string
	port                  int32
}

func newClientConfig(source *admissionregistrationv1.WebhookClientConfig) clientConfig {
	config := clientConfig{caBundle: string(source.CABundle)}
	if source.URL != nil {
		config.url = *source.URL
	}
	if service := source.Service; service != nil {
		config.service = serviceReference{namespace: service.Namespace, name: service.Name, port: 443}
		if service.Path != nil {
			config.service.path = *service.Path
		}
		if service.Port != nil && *service.Port != 0 {
			config.service.port = *service.Port
		}
	}
	return config
}

// Credentials returns the credentials for a webhook's server, in the fields of a client configuration
// that are about authentication. The address has the form "host:port". A service has the host
// "name.namespace.svc".
type Credentials func(address string) (*rest.Config, error)

// Clients caches the HTTP clients that call webhooks. It is safe for concurrent use.
type Clients struct {
	services    services.Resolver
	credentials Credentials
	serializer  runtime.NegotiatedSerializer

	mu    sync.Mutex
	cache *lru.Cache
}

// NewClients returns an empty cache. The resolver finds the addresses of services. The calls have
// no credentials if credentials is nil.
func NewClients(resolver services.Resolver, credentials Credentials) *Clients {
	if credentials == nil {
		credentials = func(string) (*rest.Config, error) { return &rest.Config{}, nil }
	}
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{admissionv1beta1.AddToScheme, admissionv1.AddToScheme} {
		if err := add(scheme); err != nil {
			panic(err) // cannot happen: the lists of types are constant
		}
	}
	codec := serializer.NewCodecFactory(scheme).LegacyCodec(
		admissionv1beta1.SchemeGroupVersion, admissionv1.SchemeGroupVersion,
	)
	return &Clients{
		services:    resolver,
		credentials: credentials,
		serializer:  serializer.NegotiatedSerializerWrapper(runtime.SerializerInfo{Serializer: codec}),
		cache: lru.NewWithEvictionFunc(maxClients, func(_ lru.Key, client any) {
			utilnet.CloseIdleConnectionsFor(client.(*rest.RESTClient).Client.Transport)
		}),
	}
}

// Close closes all idle connections.
func (c *Clients) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cache.Clear()
}

// client returns the client for the config. It creates the client if necessary.
func (c *Clients) client(config clientConfig) (*rest.RESTClient, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if client, ok := c.cache.Get(config); ok {
		return client.(*rest.RESTClient), nil
	}
	client, err := c.newClient(config)
	if err != nil {
		return nil, err
	}
	c.cache.Add(config, client)
	return client, nil
}

func (c *Clients) newClient(config clientConfig) (*rest.RESTClient, error) {
	server, err := config.server()
	if err != nil {
		return nil, err
	}
	credentials, err := c.credentials(server.address())
	if err != nil {
		return nil, err
	}
	client, err := credentials.TransportConfig()
	if err != nil {
		return nil, err
	}
	client.TLS.CAData = append(slices.Clone(client.TLS.CAData), config.caBundle...)
	client.TLS.ServerName = cmp.Or(client.TLS.ServerName, server.name)
	client.TLS.NextProtos = server.protocols
	tlsConfig, err := transport.TLSConfigFor(client)
	if err != nil {
		return nil, err
	}
	connection := c.services.ClientConfig()
	var roundTripper http.RoundTripper = utilnet.SetTransportDefaults(&http.Transport{
		Proxy:               connection.Proxy,
		TLSHandshakeTimeout: 10 * time.Second,
		TLSClientConfig:     tlsConfig, // nil trusts the certificate authorities of the system
		MaxIdleConnsPerHost: idleConnections,
		DialContext:         connection.Dial,
	})
	if config.service.name != "" {
		roundTripper = &serviceTransport{
			services: c.services, service: config.service, host: server.host, delegate: roundTripper,
		}
	}
	if roundTripper, err = transport.HTTPWrappersForConfig(client, connection.WrapTransport(roundTripper)); err != nil {
		return nil, err
	}
	return rest.UnversionedRESTClientForConfigAndClient(&rest.Config{
		Host:    "https://" + server.host,
		APIPath: server.path,
		QPS:     -1,
		ContentConfig: rest.ContentConfig{
			ContentType:          runtime.ContentTypeJSON,
			NegotiatedSerializer: c.serializer,
		},
		WarningHandler: rest.NoWarnings{},
	}, &http.Client{Transport: roundTripper, Timeout: connection.Timeout})
}

// server describes the server to which a clientConfig points.
type server struct {
	// host includes the port unless it is the default port.
	host, path string
	// name is the name for which the certificate must be valid. If it is empty, host is used.
	name string
	// protocols are the protocols that the TLS handshake offers. Nil means HTTP/2 and HTTP/1.1.
	protocols []string
}

// address returns the host with the port.
func (s server) address() string {
	if _, _, err := net.SplitHostPort(s.host); err == nil {
		return s.host
	}
	return s.host + ":443"
}

// server returns the server to which the config points. As in the API server, only a loopback
// address may use HTTP/2: a long-lived HTTP/2 connection would send all calls to the same backend
// of a service.
func (c clientConfig) server() (server, error) {
	http1 := []string{"http/1.1"}
	if c.service.name != "" {
		name := c.service.name + "." + c.service.namespace + ".svc"
		host := net.JoinHostPort(name, strconv.Itoa(int(c.service.port)))
		return server{host: host, path: c.service.path, name: name, protocols: http1}, nil
	}
	if c.url == "" {
		return server{}, errors.New("webhook configuration must have either service or URL")
	}
	u, err := url.Parse(c.url)
	if err != nil {
		return server{}, fmt.Errorf("unparsable URL: %w", err)
	}
	// The REST client escapes the path again, so %20 arrives as %2520, as it does from kube-apiserver.
	s := server{host: u.Host, path: u.EscapedPath()}
	if !isLoopback(u.Hostname()) {
		s.protocols = http1
	}
	return s, nil
}

func isLoopback(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
