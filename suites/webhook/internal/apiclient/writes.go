package apiclient

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// writeTimes records when Gatehouse last wrote each resource, so that it can give the webhook's
// caches time to catch up.
type writeTimes struct {
	clock clock.PassiveClock
	times sync.Map // has a time.Time for each schema.GroupResource
	// proxy is that of the program, or nil before the program starts.
	proxy atomic.Pointer[apiproxy.Proxy]
}

// AnnounceWritesTo makes the client announce its writes to the proxy of the program.
func (c *Client) AnnounceWritesTo(proxy *apiproxy.Proxy) { c.writes.proxy.Store(proxy) }

// BeginWrite records a write that does not go through the client. Call hasSucceeded if it succeeds.
func (c *Client) BeginWrite(path string) (hasSucceeded func()) {
	return c.writes.begin(apiproxy.Request{Method: http.MethodPut, Path: path})
}

func (w *writeTimes) begin(write apiproxy.Request) (hasSucceeded func()) {
	announce := func() {}
	if proxy := w.proxy.Load(); proxy != nil {
		announce = proxy.Announce(write)
	}
	return func() {
		announce()
		w.times.Store(write.GroupResource(), w.clock.Now())
	}
}

// LastWrite returns when Gatehouse last wrote a resource for which matches is true, or the zero
// time if it never did.
func (c *Client) LastWrite(matches func(schema.GroupResource) bool) (last time.Time) {
	for resource, at := range c.writes.times.Range {
		if at := at.(time.Time); at.After(last) && matches(resource.(schema.GroupResource)) {
			last = at
		}
	}
	return last
}

// record returns a copy of a client configuration whose writes are recorded.
func (w *writeTimes) record(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return recordingTransport{w, next} })
	return config
}

type recordingTransport struct {
	writes *writeTimes
	next   http.RoundTripper
}

func (t recordingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = new(*r)
	request := apiproxy.NewRequest(r)
	if r.Method == http.MethodGet || request.DryRun {
		return t.next.RoundTrip(r)
	}
	hasSucceeded := t.writes.begin(*request)
	response, err := t.next.RoundTrip(r)
	if err == nil && response.StatusCode/100 == 2 {
		hasSucceeded()
	}
	return response, err
}
