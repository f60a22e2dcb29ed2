package webhook

import (
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file says which entries of a baseline a run has tested; see driver.Scope.

func (j *job) scope() driver.Scope {
	scope := driver.Scope{WouldFind: j.wouldFind, Items: j.tested()}
	if j.Inputs > DefaultInputs { // a run with the default may not send the request that shows a finding
		scope.Arguments = []string{"--inputs", strconv.Itoa(j.Inputs)}
	}
	return scope
}

// wouldFind reports whether this run was complete enough to find the problem with a baseline key.
// Only then can the report say that the baseline entry no longer occurs.
func (j *job) wouldFind(r reports.Result, key string) bool {
	if i := slices.IndexFunc(r.Cases, func(c reports.Case) bool { return c.Key() == key }); i >= 0 {
		return r.Cases[i].Outcome == reports.Pass
	}
	id, _, _ := strings.Cut(key, " ")
	i := slices.IndexFunc(checks(), func(c *check.Check) bool { return c.ID == id })
	if i < 0 {
		return !r.Selection.Partial()
	}
	hasFinished := func(summary check.Summary) bool { return summary.Check.ID == id && summary.IsComplete() }
	return j.sendsAllRequestsFor(checks()[i]) && slices.ContainsFunc(j.summaries, hasFinished)
}

// sendsAllRequestsFor reports whether the run sends each request that a check evaluates in a whole run.
func (j *job) sendsAllRequestsFor(c *check.Check) bool {
	// Such a check runs last, and may repeat earlier requests, or look at what they have caused.
	followsOthers := c.Scope == check.Once && c.Needs != check.NeedManifests
	switch {
	case c.Observe != nil, followsOthers:
		return !j.selection().Partial()
	case c.Scope == check.Inputs, c.Scope == check.References:
		return j.run.Inputs >= DefaultInputs
	}
	return true
}

// tested returns the webhooks and the samples that the run has used. The result does not list them in a
// selection, or if they have a gap.
func (j *job) tested() (items []reports.Item) {
	if j.load() != nil {
		return nil
	}
	isStarted := j.cancel != nil // otherwise, only the manifests were checked
	for _, h := range j.webhook.Manifests.AllWebhooks() {
		if j.webhook.Reached(h) || !isStarted {
			asInKeys := reports.Item{Kind: reports.KindWebhook, Name: h.String()}
			items = append(items, check.WebhookItem(h), asInKeys)
		}
	}
	for _, s := range slices.Concat(j.webhook.Samples().Written, j.webhook.Samples().Unlisted) {
		isSetup := s.Role == samples.OnlySetup || s.Role == samples.Unmatched
		if isSetup || j.webhook.Counts.RequestsFor(s.Sample) > 0 {
			items = append(items, s.Item())
		}
	}
	return items
}
