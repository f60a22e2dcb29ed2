package undertest

import (
	"net/http"
	"sync"
	"time"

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
