package crash

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// panicPrefix begins the message with which controller-runtime answers after a panic.
const panicPrefix = "panic: "

// denial has the facts that say whether a denial is deliberate.
type denial struct {
	metav1.Status
	// isExpected means that a case expects the message of the denial.
	isExpected bool
	// hasStackTrace means that the program prints a stack trace when it receives the denied review.
	hasStackTrace bool
}

// crash describes the panic or the exception that a framework has turned into a denial. It returns
// "" for a deliberate one.
func (d denial) crash() string {
	text, isPanic := strings.CutPrefix(d.Message, panicPrefix)
	switch {
	case d.Code < http.StatusInternalServerError, d.isExpected:
		return ""
	case isPanic:
		return "the webhook panics: " + text
	case d.hasStackTrace:
		return "the webhook answers with an exception: " + cmp.Or(stacktrace.Find(d.Message).Exception(), d.Message)
	}
	return ""
}

// expectedDenials are the denials that cases expect. They are safe for concurrent use.
type expectedDenials struct {
	mu sync.Mutex
	// texts are the expected message fragments, except those that were seen in a denial with a code
	// below 500.
	texts []string
}

func newExpectedDenials(cases []*format.LoadedCase) *expectedDenials {
	e := &expectedDenials{}
	for _, c := range cases {
		for _, step := range c.KnownSteps() {
			if text := ptr.Deref(step.Expect.Denied, ""); text != "" {
				e.texts = append(e.texts, text)
			}
		}
	}
	return e
}

// notice drops the expected texts that occur in a denial with a code below 500. A case that expects
// "size" then means that denial, and must not hide an exception whose message also contains "size".
func (e *expectedDenials) notice(c *check.Call) {
	if c.Denies() && !c.HasServerError() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.texts = slices.DeleteFunc(e.texts, func(text string) bool { return strings.Contains(c.Reason(), text) })
	}
}

// asksFor reports whether a case expects the message of a denial. For a panic, the expected text
// must itself begin with "panic: ".
func (e *expectedDenials) asksFor(c *check.Call) bool {
	message := c.Status().Message
	isPanic := strings.HasPrefix(message, panicPrefix)
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.texts, func(text string) bool {
		return strings.Contains(message, text) && isPanic == strings.HasPrefix(text, panicPrefix)
	})
}

// setCrash sets c.Crash if the call was denied because of a panic or an exception. The decision
// depends on c.StackTraces, so call it again after they are set.
func (e *expectedDenials) setCrash(c *check.Call) {
	if c.Denies() {
		c.Crash = denial{Status: c.Status(), isExpected: e.asksFor(c), hasStackTrace: len(c.StackTraces) > 0}.crash()
	}
}

// needsStackTrace reports whether it is worth looking for a stack trace of a call. It is not if the
// call never reached a handler, or if a case expects the denial.
func (e *expectedDenials) needsStackTrace(c *check.Call) bool {
	isExpected := c.Denies() && e.asksFor(c)
	return c.HasConnected() && c.Code != http.StatusNotFound && !isExpected
}

// needingStackTraces returns the calls of a request for which needsStackTrace is true.
func (e *expectedDenials) needingStackTraces(r *check.Result) []*check.Call {
	return slices.DeleteFunc(slices.Clone(r.Calls), func(c *check.Call) bool { return !e.needsStackTrace(c) })
}
