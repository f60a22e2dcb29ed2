package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures"
)

// requestTimeout is how long a response may take. API servers time out after a minute themselves.
const requestTimeout = 90 * time.Second

// client sends plain HTTP requests, so that the runner sees the exact status, headers and body of
// every response.
type client struct {
	base      *url.URL
	admin     *http.Client
	anonymous *http.Client
}

func newClient(config *rest.Config) (*client, error) {
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("the target's address: %w", err)
	}
	admin, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create an HTTP client: %w", err)
	}
	anonymous, err := rest.HTTPClientFor(rest.AnonymousClientConfig(config))
	if err != nil {
		return nil, fmt.Errorf("create an anonymous HTTP client: %w", err)
	}
	return &client{base: base, admin: admin, anonymous: anonymous}, nil
}

// request is one HTTP request to the API server.
type request struct {
	method      string
	path        string
	query       url.Values
	contentType string
	headers     map[string]string
	body        []byte
	user        *fixtures.User
	anonymous   bool
	// watch makes the client return after the first event, which becomes the answer's object.
	watch bool
}

// line returns the request line for transcripts.
func (r *request) line() string {
	if len(r.query) == 0 {
		return r.method + " " + r.path
	}
	return r.method + " " + r.path + "?" + r.query.Encode()
}

// do sends a request and returns the response, whatever its status. An error means that there is no
// complete response.
func (c *client) do(ctx context.Context, r *request) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	target := strings.TrimSuffix(c.base.String(), "/") + r.path
	if len(r.query) > 0 {
		target += "?" + r.query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(r.body))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.line(), err)
	}
	req.Header.Set("Accept", "application/json")
	if r.contentType != "" {
		req.Header.Set("Content-Type", r.contentType)
	}
	for name, value := range r.headers {
		req.Header.Set(name, value)
	}
	start := time.Now()
	response, err := c.httpClient(r).Do(req)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	a := &answer{code: response.StatusCode, auditID: response.Header.Get(auditv1.HeaderAuditID),
		headers: lowerCase(response.Header)}
	warnings, _ := utilnet.ParseWarningHeaders(response.Header.Values("Warning"))
	for _, w := range warnings {
		a.warnings = append(a.warnings, w.Text)
	}
	if err := a.read(response.Body, r.watch); err != nil {
		return nil, fmt.Errorf("%s: read the response: %w", r.line(), err)
	}
	a.duration = time.Since(start)
	return a, nil
}

// Client is the client of the runner, for suites that make their own requests.
type Client struct{ client *client }

// NewClient returns a client with the credentials of the configuration.
func NewClient(config *rest.Config) (Client, error) {
	c, err := newClient(config)
	return Client{c}, err
}

// Response is a response of an API server.
type Response struct {
	Code    int
	Body    []byte
	Object  any // the decoded body; nil if it is empty or not JSON
	AuditID string
}

// Send impersonates a user and sends a request. The path may have a query. An error means that there is
// no complete response.
func (c Client) Send(ctx context.Context, user fixtures.User, method, path, contentType string,
	body []byte) (Response, error) {
	a, err := c.client.do(ctx, &request{method: method, path: path, contentType: contentType, body: body, user: &user})
	if err != nil {
		return Response{}, err
	}
	return Response{Code: a.code, Body: a.body, Object: a.object, AuditID: a.auditID}, nil
}

// httpClient returns the HTTP client with the credentials for the request.
func (c *client) httpClient(r *request) *http.Client {
	if r.anonymous {
		return c.anonymous
	}
	if r.user == nil {
		return c.admin
	}
	base := c.admin.Transport
	if base == nil {
		base = http.DefaultTransport
	}
	impersonating := *c.admin
	impersonating.Transport = transport.NewImpersonatingRoundTripper(transport.ImpersonationConfig{
		UserName: r.user.Name, UID: r.user.UID, Groups: r.user.Groups, Extra: r.user.Extra,
	}, base)
	return &impersonating
}

// read reads the body of a response. An upgraded connection has no body.
func (a *answer) read(body io.Reader, watch bool) error {
	if a.code == http.StatusSwitchingProtocols {
		return nil
	}
	var err error
	if watch && a.succeeded() {
		a.body, err = firstEvent(body)
	} else {
		a.body, err = manifest.ReadAll(body, manifest.MaxBody)
	}
	if err != nil {
		return err
	}
	if object, err := decodeJSON(a.body); err == nil {
		a.object = object
	}
	return nil
}

// firstEvent reads one JSON value. It returns nil if the stream ends first.
func firstEvent(body io.Reader) ([]byte, error) {
	var event json.RawMessage
	limited := &io.LimitedReader{R: body, N: manifest.MaxBody}
	switch err := json.NewDecoder(limited).Decode(&event); {
	case limited.N == 0:
		return nil, manifest.TooLargeError(manifest.MaxBody)
	case err != nil && err != io.EOF:
		return nil, err
	}
	return event, nil
}

func lowerCase(header http.Header) map[string]any {
	headers := map[string]any{}
	for name, values := range header {
		list := make([]any, len(values))
		for i, v := range values {
			list[i] = v
		}
		headers[strings.ToLower(name)] = list
	}
	return headers
}
