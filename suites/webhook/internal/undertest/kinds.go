package undertest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file says what happened to each kind.

// Kinds returns the counts for each kind that has requests or samples. If variations were sent, it
// also returns the other kinds that a webhook rule names.
func (w *Webhook) Kinds() (all []reports.KindCounts) {
	written := map[*check.Resource]int{}
	for _, s := range w.Samples().Written {
		if s.Role == samples.Usable && w.samples != nil {
			written[w.reviewedResource(s.Object)]++
		}
	}
	for _, r := range w.API.Resources() {
		k := w.Counts.OfKind(r)
		k.Samples = written[r]
		isExpected := w.hasVaried && w.Counts.HasCallsForInputs() && w.NamesExactly(r)
		if k == (reports.KindCounts{}) && !isExpected && w.unusable[r.GroupVersionResource] == nil {
			continue
		}
		lists := func(s project.Selection) bool { return s.WithoutWildcards().Names(r) }
		k.Group, k.Version, k.Kind = r.Group, r.Version, r.Kind
		k.Wildcard = w.Names(r) && !slices.ContainsFunc(w.ServedSelections(), lists) && !r.HasConversionWebhook()
		all = append(all, k)
	}
	return all
}

// reviewedResource returns the resource for which a sample counts: its own, or that of pods if the
// webhooks get only the pods of a workload. It returns nil if the API server does not serve the kind.
func (w *Webhook) reviewedResource(sample Object) *check.Resource {
	r := w.ResourceOf(sample)
	if r != nil && w.GetsOnlyPodsOf(r) {
		return w.ResourceOf(Object{"apiVersion": "v1", "kind": "Pod"})
	}
	return r
}

// ListKinds puts the kinds that a webhook rule names on the checklist, if they have no allowed
// sample, or if a request was answered. For the others, their resource or their webhook is the gap.
func (w *Webhook) ListKinds(list *reports.Checklist) {
	for _, r := range w.API.Resources() {
		if kind := w.unusable[r.GroupVersionResource]; kind != nil {
			list.Add(check.KindItem(r), kind.Gap)
		} else if w.Counts.OfKind(r) != (reports.KindCounts{}) && w.NamesExactly(r) {
			list.Check(check.KindItem(r))
		}
	}
}

// gapsOfKinds returns the gaps of the kinds that a webhook gets for some entries of its webhook
// rules, if none of these kinds has an allowed sample. Otherwise it returns nil.
func (w *Webhook) gapsOfKinds(h *installation.Webhook, entries ...schema.GroupResource) (gaps []reports.Gap) {
	for _, r := range w.API.Resources() {
		isEntry := func(entry schema.GroupResource) bool {
			parent, _, _ := strings.Cut(entry.Resource, "/")
			return (entry.Group == "*" || entry.Group == r.Group) && installation.MatchesPattern(parent, r.Resource)
		}
		switch kind := w.unusable[r.GroupVersionResource]; {
		case !slices.ContainsFunc(entries, isEntry) || !(project.Selection{Webhook: h}).Names(r):
		case kind != nil:
			gaps = append(gaps, kind.Gap)
		case w.NamesExactly(r) || w.Counts.OfKind(r).Allowed > 0:
			return nil
		}
	}
	return gaps
}
