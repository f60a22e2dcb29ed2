package sender

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// fill copies the request line and the API server's response into r.
func (s *Sender) fill(r *check.Result, request string, response *client.Response) {
	r.Request, r.Code, r.Object = request, response.Code, response.Fields()
	r.Warnings = response.Warnings
	isOwnTimeout := response.Status().Reason == metav1.StatusReasonTimeout && len(r.Calls) == 0
	if response.Code == 0 || isOwnTimeout {
		s.api.Fail(response.Err())
	}
	status := response.Status()
	r.Message = status.Message
	if status.Details != nil {
		r.Causes = status.Details.Causes
	}
	isValidation := slices.ContainsFunc(r.Causes, func(c metav1.StatusCause) bool { return c.Type != "" })
	if r.IsChanged() || (r.HasReached() && !isValidation) { // the API server may quote a webhook or its patch
		s.project.Hear(r.Message)
	}
}

// countSkips records why webhooks did not get a request, as long as a gap may need that: if the request
// has reached none, or a webhook has not got any.
func (s *Sender) countSkips(r *check.Result, auditID string) {
	record := sync.OnceValue(func() decision.Record { return s.api.Decision(auditID) })
	for _, h := range s.project.Manifests.Webhooks {
		isNeeded := !r.HasReached() || (s.counts.Calls(h) == 0 && !r.Called(h))
		if !isNeeded || r.Verb == check.Get { // the webhooks skip the user who stores the object of a Get
			continue
		}
		if reason := s.registration.WhySkipped(h, record()); reason != "" {
			s.counts.AddSkip(h, record().Request, reason)
		}
	}
}

// sortValidating sorts the calls of validating webhooks by name, and leaves the other calls in
// place. API servers make these calls in parallel, and the keys of findings must not depend on
// which call ends first.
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

// defectOf classifies a failed call as an untrusted certificate, a path that is not served, or a
// hang. It returns 0 for other failures, and if broken is nil.
func (s *Sender) defectOf(broken *check.Call) check.Defect {
	switch {
	case broken == nil:
	case broken.IsUntrusted():
		return check.Untrusted
	case broken.Code == http.StatusNotFound && !s.counts.HasAnswered(broken.Webhook):
		return check.NotServed
	case broken.HasHung():
		return check.Hangs
	}
	return 0
}

// findCulprit returns the call that made the process exit. Validating webhooks are called in
// parallel, so several calls can be left without a response. It sends their reviews again, one by
// one.
func (s *Sender) findCulprit(ctx context.Context, r *check.Result) *check.Call {
	unanswered := slices.DeleteFunc(slices.Clone(r.Calls), func(c *check.Call) bool { return c.Err == nil })
	for _, c := range unanswered {
		if c != r.Broken && s.endsFor(ctx, c) {
			return c
		}
	}
	return r.Broken
}

// LateStackTraces waits for the remaining output of the program. It returns and records a corrected
// result for each earlier step whose stack trace was printed only after Send returned.
func (s *Sender) LateStackTraces(ctx context.Context) []*check.Result {
	results := s.detector.FindLate(ctx, func(step check.Step) { s.arrangeFor(ctx, step) })
	for _, r := range results {
		r.Defect = s.defectOf(r.Broken)
		s.forwarder.Record(r)
	}
	return results
}
