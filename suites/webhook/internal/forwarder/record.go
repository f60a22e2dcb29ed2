package forwarder

import (
	"sync"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// recordedCalls holds the results of requests that may have failed because of a bug in a webhook,
// until package check takes and evaluates them. It is safe for concurrent use.
type recordedCalls struct {
	mu      sync.Mutex
	results []*check.Result
}

func (d *recordedCalls) add(r *check.Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const maxOwn = 1000 // nobody takes the results if the user makes the requests, as after webhook.Start
	if r.MayBeWrong() && (r.Request != "" || len(d.results) < maxOwn) {
		d.results = append(d.results, r)
	}
}

func (d *recordedCalls) take() []*check.Result {
	d.mu.Lock()
	defer d.mu.Unlock()
	results := d.results
	d.results = nil
	return results
}

// Record keeps the result of a request for TakeRecordedCalls if it may show a bug in a webhook.
// The server itself records the calls that belong to no step.
func (s *Server) Record(r *check.Result) { s.recorded.add(r) }

// TakeRecordedCalls returns the results that were recorded since its last call.
func (s *Server) TakeRecordedCalls() []*check.Result { return s.recorded.take() }
