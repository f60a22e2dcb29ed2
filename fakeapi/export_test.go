package fakeapi

import (
	"context"
	"fmt"
	"net"
)

// WithDialRecorder returns options whose server calls record before it connects to a webhook. The
// server connects only to loopback addresses.
func WithDialRecorder(options Options, record func(address string, isLoopback bool)) Options {
	options.dialWebhook = func(ctx context.Context, network, address string) (net.Conn, error) {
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
