package apiproxy

import (
	"net/http"
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// This file follows the traffic of the webhook's process, to find out when it has reacted to a write.

// Activity is the state of the traffic through a proxy.
type Activity struct {
	// Count grows whenever a request begins or ends, and whenever a watch delivers events.
	Count int
	// IsRequesting means that the API server is working on a request other than a watch.
	IsRequesting bool
	// IsBehind means that a watch has not delivered a write yet; see [Proxy.Announce].
	IsBehind bool
}

// traffic is the source of an Activity. It is safe for concurrent use.
type traffic struct {
	mu      sync.Mutex
	count   int
	running int
	watches sets.Set[*watch]
}

// watch is an open watch without selectors, which gets an event for each write of its objects.
type watch struct {
	resource  schema.GroupResource
	namespace string // "" for all
	// delivered counts the parts of the response so far. The watch is behind until it reaches awaited.
	delivered, awaited int
}

func isWatch(r *http.Request) bool {
	isSet, _ := strconv.ParseBool(r.URL.Query().Get("watch")) // false for any other value
	return isSet
}

func (t *traffic) change(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count++
	do()
}

// begin adds a request to the traffic. Call deliver for each part of the response, and then end.
func (t *traffic) begin(r *http.Request, request Request) (deliver, end func()) {
	if !isWatch(r) {
		t.change(func() { t.running++ })
		return func() {}, func() { t.change(func() { t.running-- }) }
	}
	w := &watch{resource: request.GroupResource(), namespace: request.Info().Namespace}
	t.change(func() {
		if query := r.URL.Query(); query.Get("labelSelector") == "" && query.Get("fieldSelector") == "" {
			t.watches.Insert(w)
		}
	})
	return func() { t.change(func() { w.delivered++ }) }, func() { t.change(func() { t.watches.Delete(w) }) }
}

// Announce tells the proxy that another client is about to send a write. Call hasSucceeded if it
// does succeed: the watches of that object are then behind until their next event.
func (p *Proxy) Announce(write Request) (hasSucceeded func()) {
	p.dependents.noteDeletion(write)
	t, resource, namespace := &p.traffic, write.GroupResource(), write.Info().Namespace
	t.mu.Lock()
	defer t.mu.Unlock()
	next := map[*watch]int{}
	for w := range t.watches {
		if w.resource == resource && (w.namespace == "" || w.namespace == namespace) {
			next[w] = w.delivered + 1
		}
	}
	if !p.HasListed(resource) {
		return func() {}
	}
	return func() {
		t.change(func() {
			for w, count := range next {
				w.awaited = count
			}
		})
	}
}

// ForgetAnnounced stops expecting events for the announced writes. A write that changes nothing has
// no event.
func (p *Proxy) ForgetAnnounced() {
	p.traffic.mu.Lock()
	defer p.traffic.mu.Unlock()
	for w := range p.traffic.watches {
		w.awaited = 0
	}
}

// Activity returns the current state of the traffic. It ignores what the proxy holds back.
func (p *Proxy) Activity() Activity {
	t, isHolding := &p.traffic, p.IsHoldingEvents()
	t.mu.Lock()
	defer t.mu.Unlock()
	activity := Activity{Count: t.count, IsRequesting: t.running > 0}
	for w := range t.watches {
		activity.IsBehind = activity.IsBehind || (w.delivered < w.awaited && !isHolding)
	}
	return activity
}
