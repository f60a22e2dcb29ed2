package runner

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file is for clusters with several API servers, which put a change into effect at different times. Probes
// and cases share a connection, but a load balancer may give each request to another server.

// Replicated is implemented by targets that may have several API servers.
type Replicated interface {
	// WaitOnAllServers is like WaitUntilEffective, but takes seconds, and asks on many connections.
	WaitOnAllServers(ctx context.Context, resources ...schema.GroupResource) error
}

// WithLongWaits returns a runner with a new connection, which waits for all API servers. For a target with one
// server, it returns s. The caller must call stop.
func (s *Runner) WithLongWaits() (_ *Runner, stop func()) {
	replicated, isReplicated := s.target.(Replicated)
	if !isReplicated || s.waitsLong {
		return s, func() {}
	}
	other := *s
	other.waitsLong, other.waitUntilEffective = true, replicated.WaitOnAllServers
	other.client, _ = s.monitor.NewClient(cluster.OnNewConnection(s.target.RESTConfig())) // it has worked for s.client
	return &other, other.client.Close
}
