package check

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// CaseResult is the outcome of one of the author's cases, with the requests that it made.
type CaseResult struct {
	reports.Case
	// Namespace is the name of the namespace that was created for the case.
	Namespace string
	// Requests are the results of the requests of the case's steps, including those that read a
	// stored object back. Setup requests are left out.
	Requests []*Result
	// Explanations describe the responses of the webhooks for each step, for --explain.
	Explanations []reports.Evidence
	// Gap says why the case counts as not checked although it was sent. Normally its Reason is empty.
	Gap reports.Gap
	// IsSporadic means that the case has failed, but passed when it ran again.
	IsSporadic bool
	// StaleDenial is the reason of a denial that a stale cache explains, or "". The case has passed since.
	StaleDenial string
	// Redactor knows the values of the run in which the case was sent. The texts above are raw.
	Redactor secrets.Redactor
}

// Last returns the result of the case's last request, or an empty result if it made none.
func (c CaseResult) Last() *Result {
	if len(c.Requests) == 0 {
		return &Result{}
	}
	return c.Requests[len(c.Requests)-1]
}

// Redacted returns the result with redacted copies of its requests; see [Redaction].
func (c CaseResult) Redacted() CaseResult {
	redaction := NewRedaction(c.Redactor)
	c.Requests = slices.Clone(c.Requests)
	for i, r := range c.Requests {
		c.Requests[i] = redaction.Result(r)
	}
	return c
}

// HasOtherMessage reports whether the case got the denial that it expects, but with another text.
func (c CaseResult) HasOtherMessage() bool {
	return c.Last().Denied() && len(c.Failures) > 0 && c.Failures[0].Path == "expect.denied"
}
