package forwarder

import (
	"sync"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// record has the results that may have a wrong answer, until the checks account for them. It is
// safe for concurrent use.
type record struct {
	mu      sync.Mutex
	results []*check.Result
}

func (d *record) add(r *check.Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const maxOwn = 1000 // nobody takes the results if the user makes the requests, as after webhook.Start
	if r.MayBeWrong() && (r.Request != "" || len(d.results) < maxOwn) {
		d.results = append(d.results, r)
	}
}

func (d *record) take() []*check.Result {
	d.mu.Lock()
	defer d.mu.Unlock()
	results := d.results
	d.results = nil
	return results
}

// Record keeps a result for TakeRecord if it may have a wrong response. The server itself records
// the calls that belong to no step.
func (s *Server) Record(r *check.Result) { s.record.add(r) }

// TakeRecord returns the results that were recorded since its last call.
func (s *Server) TakeRecord() []*check.Result { return s.record.take() }
