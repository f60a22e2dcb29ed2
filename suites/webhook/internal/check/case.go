package check

import "github.com/gatehouse-dev/gatehouse/reports"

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
}

// Last returns the result of the case's last request, or an empty result if it made none.
func (c CaseResult) Last() *Result {
	if len(c.Requests) == 0 {
		return &Result{}
	}
	return c.Requests[len(c.Requests)-1]
}

// HasOtherMessage reports whether the case got the denial that it expects, but with another text.
func (c CaseResult) HasOtherMessage() bool {
	return c.Last().Denied() && len(c.Failures) > 0 && c.Failures[0].Path == "expect.denied"
}
