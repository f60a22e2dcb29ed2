package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file reports the findings that did not occur again; see check.Weight.

// addUnconfirmed adds the findings of a check that were not reproducible. Crashes share one key for
// each webhook, because they hit another request in each run. So do timeouts.
func (b *builder) addUnconfirmed(result *reports.Result, o check.Summary) {
	var crashes []check.Finding
	for _, f := range o.Unconfirmed {
		switch f.Weight() {
		case check.Proven:
			f.Key = webhookOf(f) + " unconfirmed"
		case check.Late:
			f.Key, f.Level = webhookOf(f)+" unconfirmed timeout", reports.LevelWarning
		default:
			b.noteUnconfirmed(result, f)
			continue
		}
		if !slices.ContainsFunc(crashes, func(other check.Finding) bool { return other.Covers(f) }) {
			crashes = append(crashes, f)
		}
	}
	for _, f := range crashes {
		finding := newFinding(b.Webhook, f)
		finding.Evidence, finding.Excerpt = evidenceOf(b.Webhook, f), excerptOf(b.Webhook, f, false)
		finding.IsSporadic = true
		if f.Place() == "" { // nothing shows that it is one of the confirmed crashes
			finding.Cause = ""
		}
		finding.Message += " (this did not occur again for the same request)"
		if o.UnconfirmedFix != "" {
			finding.Fix = cmp.Or(finding.Fix, f.Check.Fix) + " " + o.UnconfirmedFix
		}
		b.addWithRequest(result, f.Check.Documented(), finding, f)
	}
	for _, f := range o.Races {
		result.Add(raceRule(), reports.Finding{
			Key: f.Check.ID + " " + f.Key, Item: check.RuleItem(f.Check.ID),
			Message: "a finding did not occur again after the webhook's process changed the object: " + f.Message,
			Fix:     "Nothing, if a controller in the webhook's process made the change.",
		})
	}
}

// webhookOf returns the name of the webhook whose call has failed for a finding, or "".
func webhookOf(f check.Finding) string {
	switch {
	case f.IsCrash():
		return f.Result.Broken.Webhook.String()
	case f.Webhook != nil:
		return f.Webhook.String()
	}
	return ""
}

// noteUnconfirmed adds a note with the evidence of a finding that is a gap, or that is harmless.
func (b *builder) noteUnconfirmed(result *reports.Result, f check.Finding) {
	note := reports.Finding{
		Key: f.Check.ID + " " + f.Key, Item: check.RuleItem(f.Check.ID), Evidence: evidenceOf(b.Webhook, f),
		Message: fmt.Sprintf("a finding of %s did not occur again: %s", f.Check.ID, strings.TrimSpace(f.Message)),
	}
	if f.Weight() == check.Inconclusive {
		b.addWithRequest(result, raceRule(), note, f)
	} else {
		result.Add(raceRule(), note)
	}
}
