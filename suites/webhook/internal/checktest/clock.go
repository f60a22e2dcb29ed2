package checktest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// This file lets a check and a test webhook share a fake time, so that the speed of the machine
// cannot change the order of their events. Time passes only while one of them waits. The wait of a
// check ends as soon as the webhook has done all that is due by then.

// hangLimit only ends a test that hangs.
const hangLimit = 10 * time.Minute

// Clock is the fake clock of a check. It advances only when the check waits, and ends each wait at
// once. The function of an AfterFunc runs during that wait.
type Clock struct {
	*clocktesting.FakeClock
	// Pass is called for each wait, and must advance the time.
	Pass func(time.Duration)
}

// NewClock returns a Clock whose waits only advance the time.
func NewClock() *Clock {
	fake := clocktesting.NewFakeClock(time.Now())
	return &Clock{fake, fake.Step}
}

// OnWait calls work at the start of each wait. A program can do there what its controllers would do in
// that time.
func (c *Clock) OnWait(work func(time.Duration)) {
	c.Pass = func(d time.Duration) {
		work(d)
		c.Step(d)
	}
}

// After implements clock.Clock.
func (c *Clock) After(d time.Duration) <-chan time.Time {
	c.Pass(max(d, 0))
	return time.After(0)
}

// Timers replaces the functions of package time in a test webhook. It is safe for concurrent use.
type Timers struct {
	clock    *clocktesting.FakeClock
	sleeping sync.Mutex

	mu      sync.Mutex
	pending []timer // the earliest first
}

type timer struct {
	due time.Time
	run func()
}

func newTimers() *Timers { return &Timers{clock: clocktesting.NewFakeClock(time.Now())} }

// AfterFunc calls run after d. The time stands still until run returns, so run must not wait for a
// request that reaches a webhook.
func (t *Timers) AfterFunc(d time.Duration, run func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending = append(t.pending, timer{t.clock.Now().Add(d), run})
	slices.SortStableFunc(t.pending, func(a, b timer) int { return a.due.Compare(b.due) })
}

// Every is like AfterFunc, but calls run after each period.
func (t *Timers) Every(period time.Duration, run func()) {
	t.AfterFunc(period, func() {
		run()
		t.Every(period, run)
	})
}

// Sleep advances the time by d, and runs the timers that become due.
func (t *Timers) Sleep(d time.Duration) {
	t.sleeping.Lock()
	defer t.sleeping.Unlock()
	end := t.clock.Now().Add(d)
	for next, isDue := t.takeDue(end); isDue; next, isDue = t.takeDue(end) {
		t.clock.Step(max(next.due.Sub(t.clock.Now()), 0))
		next.run()
	}
	t.clock.SetTime(end)
}

func (t *Timers) takeDue(end time.Time) (next timer, isDue bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.pending) == 0 || t.pending[0].due.After(end) {
		return timer{}, false
	}
	next, t.pending = t.pending[0], t.pending[1:]
	return next, true
}

// timedProgram is a test webhook as the clock of a check sees it: a *Server or a *remoteServer.
type timedProgram interface {
	// Sleep advances the time of the webhook and of the check.
	Sleep(time.Duration)
	// catchUp returns when the webhook has reacted to all objects, of which widgets is the list.
	catchUp(context.Context, metav1.PartialObjectMetadataList)
}

// awaitWatches returns when a webhook has reacted to the watch events that the proxy has let through,
// or when the forwarder delays a review for that reaction.
func awaitWatches(ctx context.Context, w *undertest.Webhook, program timedProgram) {
	proxy := w.Program.Proxy()
	if proxy.IsHoldingEvents() || proxy.IsHoldingWrites("widgets") || w.Forwarder.IsDelaying() {
		return
	}
	var widgets metav1.PartialObjectMetadataList
	response := w.API.Do(ctx, http.MethodGet, "/apis/example.com/v1/widgets", nil)
	_ = json.Unmarshal(response.Body, &widgets) // after an error, the list is empty
	reacting, end := context.WithCancel(ctx)
	go func() { // ends at the latest with the pause
		defer end()
		program.catchUp(ctx, widgets)
	}()
	_ = wait.PollUntilContextCancel(reacting, time.Millisecond, false, func(context.Context) (bool, error) {
		return w.Forwarder.IsDelaying(), nil
	})
}

// remoteServer controls a Server in another process, through the paths of handleClock. Many tests
// let that process end, so it ignores errors.
type remoteServer struct {
	clock *clocktesting.FakeClock
	// client returns nil until the process has started.
	client   func() *deploy.Client
	sleeping sync.Mutex
}

// Sleep also waits until the check can read what the process has logged in that time.
func (s *remoteServer) Sleep(d time.Duration) {
	s.sleeping.Lock()
	defer s.sleeping.Unlock()
	defer s.clock.Step(d)
	ctx, client := context.Background(), s.client()
	if client == nil {
		return
	}
	output := client.Server.Follow()
	logged := client.Do(ctx, "/sleep", fmt.Append(nil, int64(d)), hangLimit).Body
	hasArrived := func(context.Context) (bool, error) { return strings.Contains(output(), string(logged)), nil }
	Must(wait.PollUntilContextTimeout(ctx, time.Millisecond, hangLimit, true, hasArrived))
}

func (s *remoteServer) catchUp(ctx context.Context, widgets metav1.PartialObjectMetadataList) {
	body, _ := json.Marshal(widgets) // no error for an API type
	if client := s.client(); client != nil {
		client.Do(ctx, "/catch-up", body, hangLimit)
	}
}

// handleClock serves the requests of a remoteServer.
func (s *Server) handleClock(mux *http.ServeMux) {
	mux.HandleFunc("/sleep", func(w http.ResponseWriter, r *http.Request) {
		var d time.Duration
		Must(json.NewDecoder(r.Body).Decode(&d))
		s.Sleep(d)
		if count := s.unflushed.Swap(0); count > 0 {
			last := fmt.Sprintln("flushed", count, "log entries")
			fmt.Print(last)
			fmt.Fprint(w, last)
		}
	})
	mux.HandleFunc("/catch-up", func(_ http.ResponseWriter, r *http.Request) {
		var widgets metav1.PartialObjectMetadataList
		Must(json.NewDecoder(r.Body).Decode(&widgets))
		s.catchUp(r.Context(), widgets)
	})
}
