package runner

import (
	"context"
	"net"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// This file is for clusters with several API servers, which put a change into effect at different times. Probes
// and cases share a connection, but a load balancer may give each request to another server.

// Replicated is implemented by targets that may have several API servers.
type Replicated interface {
	// WaitOnAllServers is like WaitUntilEffective, but takes seconds, and asks on many connections.
	WaitOnAllServers(ctx context.Context, resources ...schema.GroupResource) error
}

// OnNewConnection returns a configuration whose clients share no connection with others.
func OnNewConnection(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	if config.Dial == nil { // with a dialer, client-go creates a transport for each client
		config.Dial = (&net.Dialer{Timeout: 30 * time.Second}).DialContext
	}
	return config
}

// WithLongWaits returns a runner with a new connection, which waits for all API servers. For a target with one
// server, it returns s. The caller must call stop.
func (s *Runner) WithLongWaits() (_ *Runner, stop func()) {
	cluster, isReplicated := s.target.(Replicated)
	if !isReplicated || s.waitsLong {
		return s, func() {}
	}
	other := *s
	other.waitsLong, other.waitUntilEffective = true, cluster.WaitOnAllServers
	other.client, _ = s.monitor.newClient(OnNewConnection(s.target.RESTConfig())) // it has worked for s.client
	return &other, other.client.Close
}
