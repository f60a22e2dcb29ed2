package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// maxSaved limits how many findings are saved for each rule.
const maxSaved = 20

// save writes the requests of failures, warnings and inconclusive findings to disk, if SaveFindings is set. It
// saves one finding for each cause, and skips the findings that the baseline accepts.
func (j *job) save(result *reports.Result) (err error) {
	root, counts, causes := j.Failures, map[string]int{}, sets.New[string]()
	for i, finding := range result.Findings {
		found, isOfCheck := j.withRequests[i]
		hasRequests := isOfCheck || finding.Case != ""
		isRead := finding.Accepted == "" && (finding.Level != reports.LevelNote || finding.Rule == raceRule().ID) &&
			(finding.Cause == "" || !causes.Has(finding.Rule+finding.Cause))
		if !j.SaveFindings || !hasRequests || !isRead || counts[finding.Rule] == maxSaved {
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
		bundle := output.Bundle{Review: j.reviewOf(result.Findings[i], decidingCall(found))}
		if isOfCheck {
			bundle.Case = tableOf(j.webhook.RegressionCase(found))
		}
		err = errors.Join(err, bundle.Save(*result, result.Findings[i]))
	}
	return err
}

// reviewOf returns the body of the review that reproduces a finding. It returns "" for a finding
// without a review. call may be nil.
func (j *job) reviewOf(finding reports.Finding, call *check.Call) string {
	deciding := cmp.Or(call, j.webhook.Cases.ResultOf(finding.Case).Last().Deciding())
	if deciding == nil {
		return ""
	}
	if j.savedReviews[deciding.Webhook] == "" {
		j.savedReviews[deciding.Webhook] = filepath.Join(finding.Saved.Dir(), output.ReviewFile)
	}
	return deciding.Evidence().Review
}

// tableOf returns a table with one case, or "" if the case is "".
func tableOf(regression string) string {
	if regression == "" {
		return ""
	}
	return "# This case fails until the bug is fixed. Copy the file to your tables, or add the case to one of them.\n" +
		"cases:\n" + regression
}
