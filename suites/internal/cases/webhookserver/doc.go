// Package webhookserver runs the webhook servers of fixtures. They answer as a fixture says, and
// record requests and responses.
//
// A [Pool] holds the listeners and certificates of one process. Each case opens its own [Servers]
// in the pool. Their URLs differ only in the path:
//
//	pool, err := webhookserver.NewPool("127.0.0.1")
//	defer pool.Close()
//	servers, err := pool.Open(caseID, file.Webhooks) // now ClientConfigs returns the URLs
//	defer servers.Close()
//	err = servers.Script(resolved.Webhooks)          // sets the responses, with all references resolved
//	...                                              // send one request to the API server
//	calls, err := servers.Drain(ctx)                 // the webhook calls it caused, in order of arrival
package webhookserver

import (
	"net/http"
	"time"
)

// ClientConfig says how an API server reaches one webhook server. URL and CABundle are the fields
// of a webhookClientConfig; the others are parts of the URL.
type ClientConfig struct {
	// URL is clientConfig.url, https://HOST:PORT/PATH.
	URL string
	// CABundle is clientConfig.caBundle, in PEM format. For format.TLSUnknownCA it holds a
	// certificate authority that did not sign the server's certificate.
	CABundle []byte
	// Host is the URL's host: a name or an IP address.
	Host string
	// Port is the URL's port.
	Port int
	// Path is the URL's path, with its leading slash. The server also answers at all paths below
	// it.
	Path string
}

// Call records one call of a webhook server and the server's response.
type Call struct {
	// Webhook is the webhook's name in the fixture.
	Webhook string
	// Conversion reports whether the server is a conversion webhook.
	Conversion bool
	// Review is the AdmissionReview or ConversionReview that the server received, or nil if the
	// body was not a JSON object.
	Review map[string]any
	// Raw is the request body.
	Raw []byte
	// Headers are the request's headers, including Host and, as in HTTP/2, :method.
	Headers http.Header
	// URL is the URL that was called, with its query.
	URL string
	// Protocol is HTTP/1.1 or HTTP/2.0.
	Protocol string
	// ServerName is the name that the caller expected in the certificate. It is empty if the caller
	// used an IP address.
	ServerName string
	// ClientName is the common name in the caller's certificate, or empty if it has sent none.
	ClientName string
	// Response is the response body; for a truncated response, only the part that was sent.
	Response []byte
	// Code is the HTTP status code sent, or 0 if the server closed the connection without a
	// response.
	Code int
	// Received is when the call arrived.
	Received time.Time
	// Answered is when the response was complete, or the server gave up.
	Answered time.Time
	// Abandoned reports whether the caller closed the connection before it got the response.
	Abandoned bool
	// Err says why the server could not respond as configured: for example, a condition could not
	// be evaluated because the review lacks a field.
	Err error
}
