package exchange

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
)

// maxAnswer is the limit in bytes for an answer. It is enough for a patch that replaces the largest
// object that an API server accepts.
const maxAnswer = 5 << 20

// Client sends requests to the server of a webhook. It is safe for concurrent use.
type Client struct {
	address   string
	transport *http.Transport
	http      *http.Client
}

// NewClient returns a client of the server at address (HOST:PORT). The server's certificate must be
// valid for serverName and signed by one of roots, or by one of the system's authorities if roots
// is nil.
func NewClient(address, serverName string, roots *x509.CertPool) *Client {
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: 5 * time.Second}).DialContext,
		TLSClientConfig:     &tls.Config{RootCAs: roots, ServerName: serverName},
		MaxIdleConnsPerHost: 128,
	}
	return &Client{address: address, transport: transport, http: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Close closes the client's idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// TLS returns a copy of the client's TLS configuration.
func (c *Client) TLS() *tls.Config { return c.transport.TLSClientConfig.Clone() }

// URL returns the URL of a path on the server. Like API servers, it adds the timeout as a query
// parameter, if there is one.
func (c *Client) URL(path string, timeout time.Duration) string {
	u := url.URL{Scheme: "https", Host: c.address, Path: path}
	if timeout > 0 {
		u.RawQuery = "timeout=" + timeout.String()
	}
	return u.String()
}

// Post sends a review and reads the answer.
func (c *Client) Post(ctx context.Context, path string, timeout time.Duration, review []byte) *Exchange {
	x := c.Do(ctx, http.MethodPost, path, timeout, 0, review)
	if x.Fault != NoFault {
		return x
	}
	if x.Code != http.StatusOK {
		x.Fault, x.Problem = BadStatus, fmt.Sprintf("the status is %d, not 200%s", x.Code, excerpt(x.Body))
		return x
	}
	x.ParseReview()
	return x
}

// excerpt returns the beginning of a body for an error message.
func excerpt(body []byte) string {
	const limit = 120
	text := bytes.TrimSpace(body)
	if len(text) == 0 {
		return ""
	}
	if len(text) > limit {
		text = append(append([]byte{}, text[:limit]...), "..."...)
	}
	return ": " + string(text)
}

// Do sends a request and reads the answer, with any status and body. If body is not nil, its
// Content-Type is JSON. It is sent after a number of spaces, which JSON allows.
func (c *Client) Do(
	ctx context.Context, method, path string, timeout time.Duration, spaces int64, body []byte,
) *Exchange {
	x := &Exchange{URL: c.URL(path, timeout), Method: method, Sent: body, SentAt: time.Now()}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	var sent io.Reader
	if body != nil {
		sent = bytes.NewReader(body)
	}
	request, err := http.NewRequestWithContext(ctx, method, x.URL, sent)
	if err != nil {
		x.Fault, x.Problem = Unreachable, err.Error()
		return x
	}
	if spaces > 0 {
		request.Body = io.NopCloser(io.MultiReader(io.LimitReader(endlessSpaces{}, spaces), request.Body))
		request.ContentLength += spaces
		request.GetBody = nil
	}
	request.Header.Set("Accept", "application/json, */*")
	request.Header.Set("User-Agent", "kube-apiserver-admission")
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	answer, err := c.http.Do(request)
	if err == nil {
		x.Code, x.Header = answer.StatusCode, answer.Header
		x.Body, err = bounded.ReadAll(answer.Body, maxAnswer)
		// A handler that ends because of the timeout sends an empty answer, which can still arrive.
		err = errors.Join(err, answer.Body.Close(), ctx.Err())
	}
	x.Took = time.Since(x.SentAt)
	if err != nil {
		x.Fault, x.Problem = faultOf(ctx, err, timeout)
	}
	return x
}

// endlessSpaces is a reader of spaces.
type endlessSpaces struct{}

func (endlessSpaces) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = ' '
	}
	return len(p), nil
}

// faultOf returns the fault and a description of an error that the HTTP client returned.
func faultOf(ctx context.Context, err error, timeout time.Duration) (Fault, string) {
	var unknown x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	var verification *tls.CertificateVerificationError
	var operation *net.OpError
	switch {
	case errors.As(err, new(bounded.TooLargeError)):
		return BadBody, fmt.Sprintf("the answer is larger than %d MiB, which no AdmissionReview needs", maxAnswer>>20)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return TimedOut, fmt.Sprintf("no answer within %s", timeout)
	case errors.As(err, &unknown), errors.As(err, &host), errors.As(err, &invalid), errors.As(err, &verification):
		return BadCertificate, err.Error()
	case errors.As(err, &operation) && operation.Op == "dial":
		return Unreachable, err.Error()
	default:
		return ConnectionClosed, "the connection ended without an answer: " + err.Error()
	}
}

// NewUID returns a new uid for a review.
func NewUID() string { return string(uuid.NewUUID()) }
