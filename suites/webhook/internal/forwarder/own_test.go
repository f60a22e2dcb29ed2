package forwarder

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func TestTakeWaitsForTheInspectionsThatHaveBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOwnRequests("", nil, project.DefaultWaits())
		o.startCollecting()
		inspect := func(takes time.Duration) {
			r := &check.Result{}
			o.beginInspection(r)
			time.AfterFunc(takes, func() {
				o.add(r)
				o.endInspection(r)
			})
		}
		inspect(3 * time.Second)
		time.AfterFunc(time.Second, func() { inspect(time.Second) })
		if got := o.take(t.Context()); len(got) != 2 {
			t.Errorf("got %d results, want also that of the slow inspection", len(got))
		}
	})
}
