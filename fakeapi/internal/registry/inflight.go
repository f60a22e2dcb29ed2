package registry

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Write describes a request in progress that may create an object. The deletion of a namespace or
// CRD must wait for such requests, because admission may have allowed them before the deletion
// began.
type Write struct {
	Resource  schema.GroupResource
	Namespace string
}

// inFlight holds the writes in progress. The key of each is a channel that is closed when the write
// ends.
type inFlight struct {
	mu     sync.Mutex
	writes map[chan struct{}]Write
}

// Begin marks a write as in progress until end is called. See WaitForWrites.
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

// WaitForWrites waits for the writes in progress that isSelected accepts, so that the deletion of a
// namespace or CRD does not miss a new object. In a cluster, the controllers sleep five seconds for
// this purpose.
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
