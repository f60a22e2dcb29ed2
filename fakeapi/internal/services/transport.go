package services

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/rest"
)

// UserAgent is the User-Agent header of the API server's webhook calls.
const UserAgent = "kube-apiserver-admission"

// ClientConfig returns the settings of all connections to webhooks.
func (r Resolver) ClientConfig() *rest.Config {
	config := &rest.Config{
		Timeout:   30 * time.Second, // unless the webhook or the API request has one
		UserAgent: UserAgent,
		// Ignore proxy settings of the environment, so that calls reach webhooks on the local machine.
		Proxy: func(*http.Request) (*url.URL, error) { return nil, nil },
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return limitedTransport{handlerTransport{r.Handlers, next}}
		},
	}
	dial := r.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}).DialContext
	}
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		address = cmp.Or(r.Addresses[address], address)
		if r.OnlyAddresses && !slices.Contains(slices.Collect(maps.Values(r.Addresses)), address) {
			return nil, fmt.Errorf("not connecting to %s, because only a manifest names this address", address)
		}
		return dial(ctx, network, address)
	}
	return config
}

// ForConversion is a webhook.AuthenticationInfoResolverWrapper. It makes Kubernetes' client for
// conversion webhooks use ClientConfig.
func (r Resolver) ForConversion(webhook.AuthenticationInfoResolver) webhook.AuthenticationInfoResolver {
	return &webhook.AuthenticationInfoResolverDelegator{
		ClientConfigForFunc:        func(string) (*rest.Config, error) { return r.ClientConfig(), nil },
		ClientConfigForServiceFunc: func(string, string, int) (*rest.Config, error) { return r.ClientConfig(), nil },
	}
}

// maxResponse limits the size of a webhook's response in bytes, so that a faulty webhook cannot use
// up all memory. A kube-apiserver has no limit.
const maxResponse = 64 << 20

// limitedTransport limits the bodies of responses to maxResponse bytes.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	response.Body = &limitedBody{response.Body, maxResponse}
	return response, nil
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (t limitedTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.RoundTripper}).CloseIdleConnections()
}

type limitedBody struct {
	io.ReadCloser
	left int
}

func (b *limitedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.left -= n; b.left < 0 {
		return 0, fmt.Errorf("the response has more than %d bytes", maxResponse)
	}
	return n, err
}
