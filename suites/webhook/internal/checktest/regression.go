package checktest

import (
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// regression tests the case that is saved with the finding for a bug.
type regression struct {
	t    *testing.T
	bug  Bug
	text string // of the case, or ""
}

// expectFailure makes the case, which runs it on the faulty webhook.
func (r *regression) expectFailure(w *undertest.Webhook, summaries []check.Summary) {
	found := summaries[0].Findings
	i := slices.IndexFunc(found, func(f check.Finding) bool { return f.Key == r.bug.Key })
	if i < 0 || found[i].Check.Expect == nil || found[i].IsSporadic() {
		return
	}
	w.AddCases(r.t.Context(), found[i:i+1], func(check.Finding) bool { return true }, 1)
	r.text = found[i].Case
	if (r.text == "") != r.bug.HasNoCase {
		r.t.Errorf("got the case %q of %q, but HasNoCase is %t", r.text, w.CaseWriter("").RegressionCases(found[i:i+1]),
			r.bug.HasNoCase)
	}
}

// expectPass runs the case on the fixed webhook.
func (r *regression) expectPass(w *undertest.Webhook, _ []check.Summary) {
	if r.bug.FailsCaseIfFixed {
		r.expect(w, reports.Fail)
	} else {
		r.expect(w, reports.Pass)
	}
}

func (r *regression) expect(w *undertest.Webhook, want reports.Outcome) {
	if r.text == "" {
		return
	}
	got := w.Cases.Run(r.t.Context(), loadTable(r.t, "cases:\n"+r.text).Cases[0])
	if got.Outcome != want {
		r.t.Errorf("the saved case got the outcome %s, want %s: %s%s\n%s", got.Outcome, want, got.Finding().Message,
			got.Reason, r.text)
	}
}
