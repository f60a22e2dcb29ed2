package runner

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// This file is for clusters with several API servers, which put a change into effect at different times. Probes
// and cases share a connection, but a load balancer may give each request to another server.

const (
	// passesAfterFailure is how often a case must pass after it has failed once.
	passesAfterFailure = 3
	// maxConfirmed is the number of repeated failures after which a server is known to be broken.
	maxConfirmed = 100
)

// Replicated is implemented by targets that may have several API servers.
type Replicated interface {
	// WaitOnAllServers is like WaitUntilEffective, but takes seconds, and asks on many connections.
	WaitOnAllServers(ctx context.Context, resources ...schema.GroupResource) error
}

// OnNewConnection returns a configuration whose clients share no connection with others.
func OnNewConnection(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	config.Dial = (&net.Dialer{Timeout: 30 * time.Second}).DialContext // client-go caches transports by their dialers
	return config
}

// withLongWaits returns a runner with a new connection, which waits for all API servers. For a target with one
// server, it returns s. The caller must call stop.
func (s *Runner) withLongWaits() (_ *Runner, stop func()) {
	cluster, isReplicated := s.target.(Replicated)
	if !isReplicated || s.waitsLong {
		return s, func() {}
	}
	other := *s
	other.waitsLong, other.waitUntilEffective = true, cluster.WaitOnAllServers
	other.client, _ = client.New(OnNewConnection(s.target.RESTConfig())) // New has accepted the configuration
	return &other, other.client.Close
}

// runAgain runs a case with long waits.
func runAgain(ctx context.Context, s *Runner, c *format.LoadedCase) (reports.Case, error) {
	s, stop := s.withLongWaits()
	defer stop()
	return runOnce(ctx, s, c)
}

// confirmFailure runs a failed case again with long waits. It returns the first result that is no pass.
func confirmFailure(ctx context.Context, s *Runner, c *format.LoadedCase, first reports.Case) reports.Case {
	if s.confirmed.Load() >= maxConfirmed {
		advice := fmt.Sprintf("after %d failures, cases no longer run again with long waits: run it alone", maxConfirmed)
		first.Failures[0].Advice = cmp.Or(first.Failures[0].Advice, advice)
		return first
	}
	var result reports.Case
	for range passesAfterFailure {
		result, _ = runAgain(ctx, s, c)
		switch result.Outcome {
		case reports.Pass:
			continue
		case reports.Error:
			result = first
		case reports.Fail:
			s.confirmed.Add(1)
		}
		return result
	}
	retry := first.Failures[0]
	retry.Message = fmt.Sprintf("%s; it then passed %d times, with long waits for all API servers", retry,
		passesAfterFailure)
	result.Retries = slices.Concat(first.Retries, []reports.Failure{retry}, result.Retries)
	return result
}
