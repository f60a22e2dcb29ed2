package undertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/traces"
)

// This file finds out which calls of a request are denials and which are crashes, and keeps the record of them.

// record has the results that may have a wrong answer, until the checks account for them. It is safe for
// concurrent use.
type record struct {
	mu      sync.Mutex
	results []*check.Result
}

func (d *record) add(r *check.Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const maxOwn = 1000 // nobody takes the results if the user makes the requests, as after webhook.Start
	if r.MayBeWrong() && (r.Request != "" || len(d.results) < maxOwn) {
		d.results = append(d.results, r)
	}
}

func (d *record) take() []*check.Result {
	d.mu.Lock()
	defer d.mu.Unlock()
	results := d.results
	d.results = nil
	return results
}

// sortValidating sorts the calls of the validating webhooks among themselves. API servers make them at the same
// time, and keys must not depend on which one ends first.
func sortValidating(calls []*check.Call) {
	isOther := func(c *check.Call) bool { return c.Webhook.Mutating || c.Webhook.IsConversion }
	sorted := slices.DeleteFunc(slices.Clone(calls), isOther)
	slices.SortStableFunc(sorted, func(a, b *check.Call) int {
		return cmp.Or(cmp.Compare(a.Webhook.Name, b.Webhook.Name),
			cmp.Compare(a.Webhook.Configuration, b.Webhook.Configuration))
	})
	for i, c := range calls {
		if !isOther(c) {
			calls[i], sorted = sorted[0], sorted[1:]
		}
	}
}

// classify finds the call that ended the request. It lets the API server decide which answers are
// valid: its error names the webhook.
func (s *sender) classify(r *check.Result) {
	for _, c := range slices.Backward(r.Calls) {
		if c.Webhook.IsConversion {
			continue
		}
		name := fmt.Sprintf("webhook %q", c.Webhook.Name)
		problem := c.Problem()
		switch {
		case problem != "":
		case c.Crash != "":
			problem = c.Crash
		case strings.Contains(r.RawMessage, name+" denied the request"):
			if !c.Response.Allowed {
				r.Denial = c
			}
		case strings.Contains(r.RawMessage, name) && !meansNamesake(r, c):
			_, reason, _ := strings.Cut(strings.ReplaceAll(r.Message, string(c.Request.UID), "UID"), name)
			problem = "the API server rejects the answer: " + strings.TrimLeft(reason, ": ")
		}
		if problem != "" {
			r.Denial, r.Broken, r.Problem = nil, c, problem
			r.Defect = s.defectOf(c)
			return
		}
	}
}

// meansNamesake reports whether an error that names the webhook of a call is about another webhook.
// API servers do not name the configuration.
func meansNamesake(r *check.Result, c *check.Call) bool {
	return looksValid(c) && slices.ContainsFunc(r.Calls, func(other *check.Call) bool {
		return other.Webhook.Name == c.Webhook.Name && !looksValid(other)
	})
}

// looksValid reports whether a response has the fields that API servers require.
func looksValid(c *check.Call) bool {
	var sent, received metav1.TypeMeta
	_ = utiljson.Unmarshal(c.Review, &sent)   // the API server has encoded it
	_ = utiljson.Unmarshal(c.Body, &received) // another body has no kind
	hasPatch := len(c.Response.Patch) > 0
	return c.Problem() == "" && sent == received && c.Response.UID == c.Request.UID &&
		hasPatch == (c.Response.PatchType != nil) && (c.Webhook.Mutating || !hasPatch)
}

func (s *sender) defectOf(broken *check.Call) check.Defect {
	switch {
	case isUntrusted(broken):
		return check.Untrusted
	case broken.Code == http.StatusNotFound && !s.counts.hasAnswered(broken.Webhook):
		return check.NotServed
	case broken.Took >= answerLimit(broken.Webhook):
		return check.Hangs
	}
	return 0
}

func isUntrusted(c *check.Call) bool { return errors.As(c.Err, new(*tls.CertificateVerificationError)) }

// findCulprit returns the call that has ended the process. Other validating webhooks get no answer either if they
// are called at the same time, so it sends their reviews one by one.
func (s *sender) findCulprit(ctx context.Context, r *check.Result) *check.Call {
	unanswered := slices.DeleteFunc(slices.Clone(r.Calls), func(c *check.Call) bool { return c.Err == nil })
	for _, c := range unanswered {
		if c != r.Broken && s.registration.Post(ctx, c, c.Review).Err != nil && s.registration.Recover(ctx) != "" {
			return c
		}
	}
	return r.Broken
}

// panicPrefix begins the message with which controller-runtime answers after a panic.
const panicPrefix = "panic: "

// denial has the facts that say whether a denial is deliberate.
type denial struct {
	metav1.Status
	// isExpected means that a case asks for its text.
	isExpected bool
	// hasTrace means that the program prints the trace of an exception for its review.
	hasTrace bool
}

// crash describes the panic or the exception that a framework has turned into a denial. It returns "" for a deliberate
// one.
func (d denial) crash() string {
	text, isPanic := strings.CutPrefix(d.Message, panicPrefix)
	switch {
	case d.Code < http.StatusInternalServerError, d.isExpected:
		return ""
	case isPanic:
		return "the webhook panics: " + text
	case d.hasTrace:
		return "the webhook answers with an exception: " + d.Message
	}
	return ""
}

// setCrash sets Crash in a call whose denial is not deliberate, by the stack traces that it has so far.
func (e *expectedDenials) setCrash(c *check.Call) {
	if c.Denies() {
		c.Crash = denial{Status: c.Status(), isExpected: e.asksFor(c), hasTrace: len(c.Traces) > 0}.crash()
	}
}

// needsTrace reports whether a stack trace would say something about a call.
func (e *expectedDenials) needsTrace(c *check.Call) bool {
	isExpected := c.Denies() && e.asksFor(c)
	return hasConnected(c) && c.Code != http.StatusNotFound && !isExpected
}

// needingTraces returns the calls of a request for which needsTrace is true.
func (e *expectedDenials) needingTraces(r *check.Result) []*check.Call {
	return slices.DeleteFunc(slices.Clone(r.Calls), func(c *check.Call) bool { return !e.needsTrace(c) })
}

// findCrashes sets Crash and Traces in the calls of a request. output returns what the program has
// printed since it began.
func (s *sender) findCrashes(ctx context.Context, r *check.Result, output func() string, p patience) {
	for _, c := range r.Calls {
		s.expected.notice(c)
		s.expected.setCrash(c)
		if c.Err != nil && !s.program.isProcess() { // the server of a Handler logs only its panics, and does so at once
			c.Traces = traces.Find(output())
		}
	}
	if !s.program.isProcess() {
		return
	}
	s.tracer.findAll(ctx, r, s.expected.needingTraces(r), output, p)
	for _, c := range r.Calls {
		s.expected.setCrash(c)
	}
}

// findLateTraces implements check.UnderTest.LateTraces.
func (s *sender) findLateTraces(ctx context.Context) (results []*check.Result) {
	for _, c := range s.late.find(ctx) {
		r := *c.result
		r.Assessment = ""
		s.expected.setCrash(c.Call)
		s.classify(&r)
		s.registration.forwarder.record.add(&r)
		results = append(results, &r)
	}
	return results
}

// BackgroundTrace returns the stack traces that the program has printed without a review, or "".
func (w *Webhook) BackgroundTrace() string {
	if w.sender == nil {
		return ""
	}
	return w.sender.tracer.known.background().String()
}

// findDropped sets Dropped in the calls of a request. Schemas do not say everywhere which fields exist, so a field must
// also be absent in what the API server has made of the object.
func (s *sender) findDropped(r *check.Result) {
	result := r.Object
	if result == nil {
		result = r.Mutated
	}
	for _, c := range r.Calls {
		if result == nil || len(c.Changes()) == 0 {
			continue
		}
		kind := c.Request.Kind
		shape := s.api.SchemaOf(Object{"apiVersion": path.Join(kind.Group, kind.Version), "kind": kind.Kind})
		for _, change := range c.Changes() {
			for _, field := range change.Path.Leaves(change.New) {
				isSet := !edit.IsZero(field[len(change.Path):].Get(change.New))
				if isSet && field.Get(result) == nil && !s.hasField(shape, field) {
					c.Dropped = append(c.Dropped, field)
				}
			}
		}
	}
}

// hasField is like edit.HasField, but knows the metadata, which the schemas in CRDs leave out.
func (s *sender) hasField(shape *edit.Schema, field edit.Path) bool {
	if field[0] == "metadata" {
		shape = s.api.SchemaOf(Object{"apiVersion": "v1", "kind": "ConfigMap"})
	}
	return edit.HasField(shape, field)
}

// expectedDenials are the steps of cases that expect a denial. They are safe for concurrent use.
type expectedDenials struct {
	steps []format.Step

	mu sync.Mutex
	// texts are those that may belong to a denial with a code of 500 or more.
	texts []string
}

func newExpectedDenials(cases []*format.LoadedCase) *expectedDenials {
	e := &expectedDenials{}
	for _, c := range cases {
		for _, step := range c.KnownSteps() {
			if step.Expect.Denied != nil || step.Expect.Error != nil {
				e.steps = append(e.steps, step)
			}
			if text := ptr.Deref(step.Expect.Denied, ""); text != "" {
				e.texts = append(e.texts, text)
			}
		}
	}
	return e
}

// notice forgets the texts of a denial that is no server error. A word such as "size" also occurs in exceptions.
func (e *expectedDenials) notice(c *check.Call) {
	if c.Denies() && !c.HasServerError() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.texts = slices.DeleteFunc(e.texts, func(text string) bool { return strings.Contains(c.Status().Message, text) })
	}
}

// asksFor reports whether a case asks for the text of a denial. For a panic, it must name that.
func (e *expectedDenials) asksFor(c *check.Call) bool {
	message := c.Status().Message
	isPanic := strings.HasPrefix(message, panicPrefix)
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.texts, func(text string) bool {
		return strings.Contains(message, text) && isPanic == strings.HasPrefix(text, panicPrefix)
	})
}

// has reports whether a case expects the denial of a deletion of the same kind as a step, or of the same subresource.
func (e *expectedDenials) has(step check.Step) bool {
	return slices.ContainsFunc(e.steps, func(other format.Step) bool {
		if step.Subresource == "" {
			return other.Delete["kind"] == step.Old["kind"]
		}
		kind := cmp.Or(other.Create["kind"], other.Update["kind"], other.Patch["kind"])
		isSameKind := kind != nil && (kind == step.Old["kind"] || kind == step.Body["kind"])
		return isSameKind && other.Subresource == step.Subresource
	})
}
