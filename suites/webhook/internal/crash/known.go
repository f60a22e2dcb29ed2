package crash

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// response is a map key that groups the calls which a webhook answers in the same way.
type response struct {
	webhook      *installation.Webhook
	httpCode     int
	statusCode   int32
	denialReason string
}

func responseOf(c *check.Call) response {
	r := response{webhook: c.Webhook, httpCode: c.Code, statusCode: c.Status().Code}
	if !c.Response.Allowed {
		r.denialReason = fmt.Sprintf("%.1000q", c.DenialKey())
	}
	return r
}

// knownStackTraces is what a run has learned about the stack traces of a program. It is safe for
// concurrent use. The zero value knows nothing.
type knownStackTraces struct {
	mu sync.Mutex
	// byResponse holds the stack traces that came with each kind of response. An empty list means
	// that none came in time.
	byResponse map[response]stacktrace.List
	// unprompted are the background stack traces: those printed while the program received no
	// review.
	unprompted stacktrace.List
	// pauses has an entry for each time that listen stopped the reviews, with the stack traces that
	// it was looking for.
	pauses []stacktrace.List
	// longestDelay is the longest time between a response and its stack trace.
	longestDelay time.Duration
}

// of returns the stack traces of the calls with the same response as c.
func (k *knownStackTraces) of(c *check.Call) stacktrace.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.byResponse) == 0 { // avoid the cost of responseOf, which decodes the object
		return nil
	}
	return k.byResponse[responseOf(c)].Except(k.unprompted)
}

// attributed returns the stack traces of all calls.
func (k *knownStackTraces) attributed() (all stacktrace.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, own := range k.byResponse {
		all = all.With(own...)
	}
	return all
}

// isSilent reports whether no stack trace has come for the response of a call, although a step has waited.
func (k *knownStackTraces) isSilent(c *check.Call) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	own, isKnown := k.byResponse[responseOf(c)]
	return isKnown && len(own) == 0
}

func (k *knownStackTraces) forgetSilence() {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.byResponse, func(_ response, own stacktrace.List) bool { return len(own) == 0 })
}

// add records the stack traces of a call, and how long after its response they came.
func (k *knownStackTraces) add(c *check.Call, own stacktrace.List, delay time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byResponse == nil {
		k.byResponse = map[response]stacktrace.List{}
	}
	key := responseOf(c)
	k.byResponse[key] = k.byResponse[key].With(own...)
	k.longestDelay = max(k.longestDelay, delay)
}

// unexplained returns the stack traces in seen that are neither background nor those of a call.
func (k *knownStackTraces) unexplained(seen stacktrace.List) stacktrace.List {
	return seen.Except(k.background()).Except(k.attributed())
}

func (k *knownStackTraces) background() stacktrace.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.unprompted
}

func (k *knownStackTraces) addBackground(unprompted stacktrace.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unprompted = k.unprompted.With(unprompted...)
}

// maxPauses limits how often listen stops the reviews in a run.
const maxPauses = 40

// takePause reports whether listen may stop the reviews once more for the stack traces in seen, and
// counts that pause. It returns false once each of them has had limit pauses, or the run has had
// too many.
func (k *knownStackTraces) takePause(seen stacktrace.List, limit int) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.pauses) == maxPauses || !hasRareStackTrace(seen, k.pauses, limit) {
		return false
	}
	k.pauses = append(k.pauses, seen)
	return true
}

// hasRareStackTrace reports whether any stack trace in seen occurs in fewer than limit of the
// earlier lists.
func hasRareStackTrace(seen stacktrace.List, earlier []stacktrace.List, limit int) bool {
	return slices.ContainsFunc(seen, func(t stacktrace.Trace) bool {
		return len(slices.DeleteFunc(slices.Clone(earlier), func(l stacktrace.List) bool { return !l.Has(t) })) < limit
	})
}

func (k *knownStackTraces) delay() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.longestDelay
}
