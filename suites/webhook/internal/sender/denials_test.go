package sender_test

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// slowCache is a webhook that denies ConfigMaps as duplicates for some time after a deletion. A name
// selects another response.
type slowCache struct {
	*undertest.Webhook
	staleUntil atomic.Pointer[time.Time]
	reviews    atomic.Int64
}

func startSlowCache(t *testing.T) *slowCache {
	t.Parallel()
	c, p := &slowCache{}, checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	p.Handler = checktest.Caching(c.Handle)
	c.Webhook = checktest.Start(t, p)
	return c
}

// Handle implements admission.Handler.
func (c *slowCache) Handle(_ context.Context, r admission.Request) admission.Response {
	reviews := c.reviews.Add(1)
	isStale := c.Waits.Clock.Now().Before(*c.staleUntil.Load())
	switch {
	case r.Name == "crash" && isStale:
		panic("nil")
	case r.Name == "error" && isStale:
		return admission.Errored(http.StatusInternalServerError, http.ErrNoCookie)
	case r.Name == "duplicate", isStale, r.Name == "flaky" && reviews%3 == 1:
		return admission.Denied("it exists")
	case r.Name == "allowed", r.Name == "flaky":
		return admission.Allowed("")
	}
	return admission.Denied("not_" + r.Name)
}

// create sends a CREATE right after a deletion that the cache sees after lag. It returns the result and
// how long the sender has waited.
func (c *slowCache) create(
	t *testing.T, name string, lag time.Duration, setup ...edit.Object,
) (*check.Result, time.Duration) {
	c.Sender.Prepare(t.Context(), check.Step{Old: checktest.ConfigMap("earlier"), Setup: setup})
	start, step := c.Waits.Clock.Now(), check.Creation(checktest.ConfigMap(name))
	c.staleUntil.Store(new(start.Add(lag)))
	step.Setup = setup
	return c.Sender.Send(t.Context(), step), c.Waits.Clock.Since(start)
}

func TestDuplicateOfADeletedObjectIsRepeated(t *testing.T) {
	c := startSlowCache(t)
	wantAllowed := func(situation string, lag time.Duration) {
		t.Helper()
		if r, _ := c.create(t, "allowed", lag); !r.Allowed() {
			t.Errorf("%s: got %q", situation, r.Reason())
		}
	}
	if r, _ := c.create(t, "duplicate", 0, checktest.ConfigMap("original")); !r.Denied() {
		t.Error("a real duplicate is allowed")
	}
	if r, _ := c.create(t, "invalid", c.Waits.Reaction); r.Reason() != "not_invalid" {
		t.Errorf("got %q, want the denial that stays", r.Reason())
	}
	wantAllowed("after a real duplicate and an invalid object", c.Waits.Caches/4)
	wantAllowed("for a known denial", c.Waits.Caches)
	if r, waited := c.create(t, "allowed", time.Hour); !r.Denied() || waited.Round(time.Second/10) != c.Waits.Caches {
		t.Errorf("got the code %d after %s, want a denial after %s", r.Code, waited, c.Waits.Caches)
	}
}

func TestAllowedRequestIsRepeatedForAnyDenial(t *testing.T) {
	c := startSlowCache(t)
	c.create(t, "allowed", 0)
	c.create(t, "duplicate", 0) // its denial stays
	if r, _ := c.create(t, "allowed", c.Waits.Caches); !r.Allowed() {
		t.Errorf("got %q", r.Reason())
	}
}

func TestFlakyDenialCounts(t *testing.T) {
	c := startSlowCache(t)
	if r, _ := c.create(t, "flaky", 0); !r.Denied() {
		t.Error("a denial that comes back with current caches does not count")
	}
}

func TestDenialAfterAnAllowedRequestCounts(t *testing.T) {
	c := startSlowCache(t)
	allowed, _ := c.create(t, "allowed", 0)
	c.staleUntil.Store(new(c.Waits.Clock.Now().Add(time.Millisecond)))
	if r := c.Sender.Send(t.Context(), allowed.Step); !r.Denied() {
		t.Error("the request was repeated, although the cache had caught up")
	}
}

func TestCrashAfterADeletionIsNotRepeated(t *testing.T) {
	c := startSlowCache(t)
	for _, name := range []string{"crash", "error"} {
		c.reviews.Store(0)
		if r, _ := c.create(t, name, c.Waits.Reaction); r.Allowed() || c.reviews.Load() != 1 {
			t.Errorf("%s: got the code %d after %d reviews", name, r.Code, c.reviews.Load())
		}
	}
}

func TestManyDenialsNeedFewWaits(t *testing.T) {
	c := startSlowCache(t)
	c.create(t, "allowed", 0)
	var total time.Duration
	for i := range 100 {
		_, waited := c.create(t, fmt.Sprintf("%c", 'a'+i%20), 0)
		total += waited
	}
	if limit := c.Waits.Caches; total > limit {
		t.Errorf("got waits of %s for 20 distinct denials, want at most %s", total, limit)
	}
	if r, _ := c.create(t, "allowed", 2*c.Waits.Reaction); !r.Allowed() {
		t.Errorf("the first duplicate after many other denials is not repeated: %s", r.Reason())
	}
}

// TestDenialThatNeedsItsSetupGetsTheFullWait has a webhook that allows a duplicate until its cache has the original.
func TestDenialThatNeedsItsSetupGetsTheFullWait(t *testing.T) {
	t.Parallel()
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	var start time.Time
	p.Handler = checktest.Caching(func(context.Context, admission.Request) admission.Response {
		return admission.ValidationResponse(p.Waits.Clock.Since(start) < p.Waits.Caches, "it is taken")
	})
	w := checktest.Start(t, p)
	sample := &check.Sample{
		Source: check.Denied, Object: checktest.ConfigMap("second"), Setup: []edit.Object{checktest.ConfigMap("first")},
	}
	start = p.Waits.Clock.Now()
	if r := w.Sender.Send(t.Context(), sample.Creation()); !r.Denied() {
		t.Errorf("got the code %d, want a denial", r.Code)
	}
}

func TestFlakyDenialAfterASetupCounts(t *testing.T) {
	c := startSlowCache(t)
	c.staleUntil.Store(new(time.Time))
	step := check.Creation(checktest.ConfigMap("flaky"))
	step.Setup = []edit.Object{checktest.ConfigMap("new")}
	if r := c.Sender.Send(t.Context(), step); !r.Denied() {
		t.Error("a denial that comes back with current caches does not count")
	}
}
