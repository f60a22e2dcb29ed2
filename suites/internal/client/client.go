// Package client finds the resources of an API server and sends requests to it. It sends plain HTTP
// requests, so that suites see the exact status, headers and body of every response.
//
// Start with [New], [Client.ResourceOf] and [Client.Do].
package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
)

// Timeout is how long a response may take. API servers time out after a minute themselves.
const Timeout = 90 * time.Second

// Client is a client of one API server. It is safe for concurrent use.
type Client struct {
	base      *url.URL
	admin     *http.Client
	discovery *discovery.DiscoveryClient

	mu     sync.Mutex
	served map[schema.GroupVersion][]Resource
}

// New returns a client that authenticates with the credentials in config. They should belong to an
// administrator, because requests can impersonate other users.
func New(config *rest.Config) (*Client, error) {
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("the target's address: %w", err)
	}
	admin, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create an HTTP client: %w", err)
	}
	discoverer, err := discovery.NewDiscoveryClientForConfigAndClient(config, admin)
	if err != nil {
		return nil, fmt.Errorf("create a discovery client: %w", err)
	}
	return &Client{
		base: base, admin: admin, discovery: discoverer,
		served: map[schema.GroupVersion][]Resource{},
	}, nil
}

// User is a user that a request impersonates.
type User = authenticationv1.UserInfo

// Request is one HTTP request to the API server.
type Request struct {
	Method      string
	Path        string
	Query       url.Values
	ContentType string
	Headers     map[string]string
	Body        []byte
	// User is the user to impersonate. If it is nil, the request is sent as the client's own user,
	// the administrator.
	User *User
	// Watch makes the client return after the first event, which becomes the object of the response.
	Watch bool
}

// Line returns the method, the path and the query, such as "POST /api/v1/namespaces?dryRun=All",
// for reports and errors.
func (r *Request) Line() string {
	if len(r.Query) == 0 {
		return r.Method + " " + r.Path
	}
	return r.Method + " " + r.Path + "?" + r.Query.Encode()
}

// Do sends a request and returns the response, whatever its status. An error means that there is no
// complete response.
func (c *Client) Do(ctx context.Context, r *Request) (*Response, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	target := strings.TrimSuffix(c.base.String(), "/") + r.Path
	if len(r.Query) > 0 {
		target += "?" + r.Query.Encode()
	}
	var writes atomic.Int32
	var isAnswered atomic.Bool // later writes are those of a redirect or of a control request
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotFirstResponseByte: func() { isAnswered.Store(true) },
		WroteHeaders: func() {
			if !isAnswered.Load() {
				writes.Add(1)
			}
		},
	})
	req, err := http.NewRequestWithContext(ctx, r.Method, target, bytes.NewReader(r.Body))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.Line(), err)
	}
	req.Header.Set("Accept", "application/json")
	if r.ContentType != "" {
		req.Header.Set("Content-Type", r.ContentType)
	}
	for name, value := range r.Headers {
		req.Header.Set(name, value)
	}
	start := time.Now()
	response, err := c.httpClient(r).Do(req)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	a := &Response{Code: response.StatusCode, AuditID: response.Header.Get(auditv1.HeaderAuditID),
		Headers: LowerCase(response.Header), RetryAfter: RetryAfter(response.Header), IsReplayed: writes.Load() > 1}
	warnings, _ := utilnet.ParseWarningHeaders(response.Header.Values("Warning"))
	for _, w := range warnings {
		a.Warnings = append(a.Warnings, w.Text)
	}
	if err := a.read(response.Body, r.Watch); err != nil {
		return nil, fmt.Errorf("%s: read the response: %w", r.Line(), err)
	}
	a.Duration = time.Since(start)
	return a, nil
}

// Send is like Do, but always returns a Response. If Do fails, the response has the Code 0, and its
// method Err returns the error.
func (c *Client) Send(ctx context.Context, r *Request) *Response {
	response, err := c.Do(ctx, r)
	if err != nil {
		return &Response{noResponse: err}
	}
	return response
}

// Post creates an object as the administrator. A response with an error code is an error.
func (c *Client) Post(ctx context.Context, path string, object any) (*Response, error) {
	body, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	a, err := c.Do(ctx, &Request{Method: http.MethodPost, Path: path, ContentType: runtime.ContentTypeJSON, Body: body})
	if err != nil {
		return nil, err
	}
	if !a.Succeeded() {
		return nil, fmt.Errorf("POST %s: %w", path, a.CodeErr())
	}
	return a, nil
}

// Close closes the idle connections.
func (c *Client) Close() { utilnet.CloseIdleConnectionsFor(c.admin.Transport) }

// httpClient returns the HTTP client with the credentials for the request.
func (c *Client) httpClient(r *Request) *http.Client {
	if r.User == nil {
		return c.admin
	}
	base := c.admin.Transport
	if base == nil {
		base = http.DefaultTransport
	}
	extra := map[string][]string{}
	for key, values := range r.User.Extra {
		extra[key] = values
	}
	impersonating := *c.admin
	impersonating.Transport = transport.NewImpersonatingRoundTripper(transport.ImpersonationConfig{
		UserName: r.User.Username, UID: r.User.UID, Groups: r.User.Groups, Extra: extra,
	}, base)
	return &impersonating
}
