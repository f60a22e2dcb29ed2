package fakeapi

import (
	"context"
	"fmt"
	"net"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/memconn"
)

// WithDialRecorder returns options whose server calls record before it connects to a webhook. The
// server connects only to loopback addresses.
func WithDialRecorder(options Options, record func(address string, isLoopback bool)) Options {
	if options.DialWebhook != nil { // see WithWebhookListener
		return options
	}
	options.DialWebhook = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
		record(address, isLoopback)
		if !isLoopback {
			return nil, fmt.Errorf("%s is not a loopback address", address)
		}
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	return options
}

// WithWebhookListener returns options whose server finds all webhooks at a listener in memory.
func WithWebhookListener(options Options, listener *memconn.Listener) Options {
	options.DialWebhook = func(ctx context.Context, _, _ string) (net.Conn, error) { return listener.Dial(ctx) }
	return options
}
