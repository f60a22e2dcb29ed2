package runner

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file supports clusters with several API servers, which put a change into effect at different
// times. Normally, the suite checks that a change is in effect on the connection that the cases use
// too. That is not enough if a load balancer sends each request to a different server.

// Replicated is implemented by targets that may have several API servers.
type Replicated interface {
	// WaitOnAllServers is like APIServer.WaitUntilEffective, but checks on many connections, to
	// reach every API server behind a load balancer. It takes several seconds.
	WaitOnAllServers(ctx context.Context, resources ...schema.GroupResource) error
}

// WithLongWaits returns a copy of s that uses a new connection, and waits until each change is in
// effect on all API servers. For a target with one server, it returns s. The caller must call stop.
func (s *Runner) WithLongWaits() (_ *Runner, stop func()) {
	replicated, isReplicated := s.target.(Replicated)
	if !isReplicated || s.waitsLong {
		return s, func() {}
	}
	other := *s
	other.waitsLong, other.waitUntilEffective = true, replicated.WaitOnAllServers
	other.client, _ = s.monitor.NewClient(cluster.OnNewConnection(s.target.RESTConfig())) // worked in New too
	return &other, other.client.Close
}
