package undertest

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// writeTimes knows when Gatehouse has last written each resource. The zero value is empty.
type writeTimes struct {
	times sync.Map // has a time.Time for each schema.GroupResource
}

// latest returns the time of the last write of some resources. It is zero if there was none.
func (w *writeTimes) latest(matches func(schema.GroupResource) bool) (last time.Time) {
	for resource, at := range w.times.Range {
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
	answer, err := t.next.RoundTrip(r)
	if err == nil && answer.StatusCode/100 == 2 && r.Method != http.MethodGet && !request.DryRun {
		t.writes.times.Store(request.GroupResource(), time.Now())
	}
	return answer, err
}

// lastCachedWrite returns when Gatehouse has last written a resource that the program lists or watches.
func (p *Program) lastCachedWrite() time.Time { return p.api.writes.latest(p.Proxy.HasListed) }

// waitForCaches waits until the caches of the program can have all that Gatehouse has written. No program says
// when they have, and a controller may have to work on an object first.
func (p *Program) waitForCaches(ctx context.Context) {
	if left := p.options.Waits.Caches - time.Since(p.lastCachedWrite()); left > 0 {
		p.options.Waits.Sleep(ctx, left)
		p.WaitUntilIdle(ctx)
	}
}

// readsObjects reports whether the program has read anything but webhook configurations and discovery.
func (p *Program) readsObjects() bool {
	return slices.ContainsFunc(p.Proxy.Requests(), func(request apiproxy.Request) bool {
		r := request.GroupResource()
		return request.Method == http.MethodGet && !r.Empty() && r.Group != admissionregistrationv1.GroupName
	})
}
