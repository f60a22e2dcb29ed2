package report

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// MaxSaved limits how many findings are saved for each rule.
const MaxSaved = 20

// Requests has the requests of the findings in a result.
type Requests struct {
	// FirstReviews has the path of the first review that Save has written for each webhook.
	FirstReviews map[*installation.Webhook]string

	cases map[string]check.CaseResult
	// byFinding has the findings of checks, by their indexes in the result.
	byFinding map[int]check.Finding
}

func newRequests(run Run) *Requests {
	return &Requests{
		FirstReviews: map[*installation.Webhook]string{}, cases: run.CaseResults,
		byFinding: map[int]check.Finding{},
	}
}

// Save writes the requests of failures, warnings and inconclusive findings below root, or if that is "",
// below a new temporary directory. It saves one finding for each cause, and skips those that the
// baseline accepts.
func (q *Requests) Save(result *reports.Result, root string) (err error) {
	counts, causes := map[string]int{}, sets.New[string]()
	for i, finding := range result.Findings {
		found, isOfCheck := q.byFinding[i]
		hasRequests := isOfCheck || finding.Case != ""
		isRead := finding.Accepted == "" && (finding.Level != reports.LevelNote || finding.Rule == raceRule().ID) &&
			(finding.Cause == "" || !causes.Has(finding.Rule+finding.Cause))
		if !hasRequests || !isRead || counts[finding.Rule] == MaxSaved {
			continue
		}
		if root == "" {
			if root, err = os.MkdirTemp("", "gatehouse-failures-*"); err != nil {
				return err
			}
		}
		counts[finding.Rule]++
		causes.Insert(finding.Rule + finding.Cause)
		result.Findings[i].Saved = reports.Saved{Root: root, Name: fmt.Sprint(finding.Rule, "/", counts[finding.Rule])}
		if c := result.Case(finding.Case); c != nil {
			c.Saved = result.Findings[i].Saved
		}
		bundle := output.Bundle{Review: q.reviewOf(result.Findings[i], decidingCall(found)), Case: tableOf(found.Case)}
		err = errors.Join(err, bundle.Save(*result, result.Findings[i]))
	}
	return err
}

// reviewOf returns the body of the review that reproduces a finding. It returns "" for a finding
// without a review. call may be nil.
func (q *Requests) reviewOf(finding reports.Finding, call *check.Call) string {
	deciding := cmp.Or(call, q.cases[finding.Case].Redacted().Last().Deciding())
	if deciding == nil {
		return ""
	}
	if q.FirstReviews[deciding.Webhook] == "" {
		q.FirstReviews[deciding.Webhook] = filepath.Join(finding.Saved.Dir(), output.ReviewFile)
	}
	return string(deciding.Review)
}

// tableOf returns a table with one case, or "" if the case is "".
func tableOf(regression string) string {
	if regression == "" {
		return ""
	}
	return "# This case fails until the bug is fixed. Copy the file to your tables, or add the case to one of them.\n" +
		"cases:\n" + regression
}
