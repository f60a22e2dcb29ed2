package apiproxy

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// This file lets a check delay the watch events and the writes of the webhook's process.

// HoldEvents holds back the events of the current watches until release is called, as if the network was slow. It does
// not affect new watches, because a request of the webhook may wait for their first events.
func (p *Proxy) HoldEvents() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	released := make(chan struct{})
	p.heldAt, p.released = time.Now(), released
	return sync.OnceFunc(func() { close(released) })
}

// IsHoldingEvents reports whether the events of the last HoldEvents are still held back.
func (p *Proxy) IsHoldingEvents() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.released:
		return false
	default:
		return p.released != nil
	}
}

// waitForRelease waits while the events of a watch are held back.
func (p *Proxy) waitForRelease(ctx context.Context, watch *Request) {
	p.mu.Lock()
	released, isHeld := p.released, watch.ReceivedAt.Before(p.heldAt)
	p.mu.Unlock()
	if !isHeld {
		return
	}
	select {
	case <-released:
	case <-ctx.Done():
	}
}

// beginWrite waits while some writes are held back, and calls onCancel if the client gives up in that
// time. HoldWrites then waits until end is called.
func (p *Proxy) beginWrite(r *http.Request, writes string, onCancel func()) (end func()) {
	lock := p.lockOf(writes)
	if !lock.TryRLock() {
		bodyOf(r) // only then does net/http notice a closed connection
		defer context.AfterFunc(r.Context(), onCancel)()
		lock.RLock()
	}
	return lock.RUnlock
}

// HoldWrites waits for the running writes of a resource, such as pods, or of a [Request.Object]. It holds
// back new ones until release is called.
func (p *Proxy) HoldWrites(of string) (release func()) {
	p.lockOf(of).Lock()
	return p.lockOf(of).Unlock
}

// IsHoldingWrites reports whether HoldWrites holds back the writes of a resource or an object.
func (p *Proxy) IsHoldingWrites(of string) bool {
	lock := p.lockOf(of)
	if !lock.TryRLock() {
		return true
	}
	lock.RUnlock()
	return false
}

func (p *Proxy) lockOf(writes string) *sync.RWMutex {
	lock, _ := p.writes.LoadOrStore(writes, &sync.RWMutex{})
	return lock.(*sync.RWMutex)
}
