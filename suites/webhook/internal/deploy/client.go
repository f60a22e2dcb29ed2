package deploy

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
	"os"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// maxResponse is the limit in bytes for a webhook's response. It is enough for a patch that
// replaces the largest object that an API server accepts.
const maxResponse = 5 << 20

// Client sends requests to the server of a webhook as an API server does. It is safe for concurrent use.
type Client struct {
	// Certificate is the certificate that the server presented when the client was made, or nil.
	Certificate *x509.Certificate
	// TLS verifies the server.
	TLS *tls.Config
	// Server gets the requests.
	Server *Endpoint

	transport *http.Transport
}

// NewClient returns a client that verifies the server's certificate for serverName, with the
// authorities in caBundle and s.Roots. If the certificate is valid only for s.URLHost, the client
// verifies that name instead.
func (s *Endpoint) NewClient(ctx context.Context, serverName string, caBundle []byte) *Client {
	c := &Client{Server: s, TLS: &tls.Config{RootCAs: s.RootsWith(caBundle), ServerName: serverName}}
	c.Certificate, _ = s.Certificate(ctx, serverName) // requests report the error
	if c.Certificate != nil && c.Certificate.VerifyHostname(serverName) != nil && s.URLHost != "" {
		if other, err := s.Certificate(ctx, s.URLHost); err == nil && other.VerifyHostname(s.URLHost) == nil {
			c.Certificate, c.TLS.ServerName = other, s.URLHost
		}
	}
	c.transport = &http.Transport{
		DialContext: s.connect, TLSClientConfig: c.TLS.Clone(), MaxIdleConnsPerHost: 128,
		MaxResponseHeaderBytes: http.DefaultMaxHeaderBytes,
	}
	return c
}

// Certificate returns the certificate that the server presents for a name. It does not verify it.
func (s *Endpoint) Certificate(ctx context.Context, serverName string) (*x509.Certificate, error) {
	connection, err := s.DialTLS(ctx, &tls.Config{InsecureSkipVerify: true, ServerName: serverName})
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	return connection.ConnectionState().PeerCertificates[0], nil
}

// RequiresClientCertificate reports whether the server asks for a certificate, and ends the connection
// without one.
func (s *Endpoint) RequiresClientCertificate(ctx context.Context) bool {
	hasAsked := false
	config := &tls.Config{InsecureSkipVerify: true, ServerName: s.URLHost}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		hasAsked = true
		return &tls.Certificate{}, nil
	}
	connection, err := s.DialTLS(ctx, config)
	if err != nil {
		return hasAsked
	}
	defer connection.Close()
	if !hasAsked {
		return false
	}
	// With TLS 1.3, a client learns only after its handshake that the server has rejected it.
	_ = connection.SetReadDeadline(time.Now().Add(300 * time.Millisecond))
	_, err = connection.Read(make([]byte, 1))
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// Close closes the client's idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// ErrTimeout means that a request has not ended within its time limit.
var ErrTimeout = errors.New("no response")

// HTTPResponse is the result of a request.
type HTTPResponse struct {
	// Code, Header and Body are those of the response. Code is 0 if the server has not answered.
	Code   int
	Header http.Header
	Body   []byte
	// Took is the time from the start of the request to the end of the response.
	Took time.Duration
	// Err says why there is no whole response. It wraps a *tls.CertificateVerificationError if the
	// certificate is the reason, and ErrTimeout if the time limit is.
	Err error
}

// Do posts a JSON body to a path, which may have a query. limit is the timeout of the request.
func (c *Client) Do(ctx context.Context, path string, body []byte, limit time.Duration) (response HTTPResponse) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	url := "https://" + c.Server.Address + path
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return HTTPResponse{Err: err}
	}
	request.Header = http.Header{
		"Accept": {"application/json, */*"}, "Content-Type": {"application/json"},
		"User-Agent": {"kube-apiserver-admission"},
	}
	start := time.Now()
	received, err := c.transport.RoundTrip(request)
	if err == nil {
		response.Code, response.Header = received.StatusCode, received.Header
		response.Body, err = manifest.ReadAll(received.Body, maxResponse)
		err = errors.Join(err, received.Body.Close())
	}
	response.Took = time.Since(start)
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded): // even if the canceled handler still answered
		response.Err = fmt.Errorf("%w within %s", ErrTimeout, limit)
	case errors.As(err, new(manifest.TooLargeError)):
		response.Err = fmt.Errorf("the response is larger than %d MiB, which no review needs", maxResponse>>20)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), isConnectionError(err):
		response.Err = errors.New("the connection ends without a response")
	default:
		response.Err = err
	}
	return response
}

// isConnectionError reports whether a connection was made and then broke.
func isConnectionError(err error) bool {
	operation, ok := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.ErrClosedPipe) || (ok && (operation.Op == "read" || operation.Op == "write"))
}
