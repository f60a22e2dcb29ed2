package registry

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Write is a request that may create an object. Admission may have allowed it before the deletion of its namespace or
// its CRD began.
type Write struct {
	Resource  schema.GroupResource
	Namespace string
}

// inFlight has the writes that have not ended, by the channels that are closed when they end.
type inFlight struct {
	mu     sync.Mutex
	writes map[chan struct{}]Write
}

// Begin records a write until end is called.
func (r *Registry) Begin(w Write) (end func()) {
	f, done := &r.inFlight, make(chan struct{})
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writes == nil {
		f.writes = map[chan struct{}]Write{}
	}
	f.writes[done] = w
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.writes, done)
		close(done)
	}
}

// WaitForWrites waits for the end of some of the writes that have begun. The controllers of a cluster wait five
// seconds instead.
func (r *Registry) WaitForWrites(ctx context.Context, isSelected func(Write) bool) error {
	var pending []chan struct{}
	r.inFlight.mu.Lock()
	for done, w := range r.inFlight.writes {
		if isSelected(w) {
			pending = append(pending, done)
		}
	}
	r.inFlight.mu.Unlock()
	for _, done := range pending {
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
