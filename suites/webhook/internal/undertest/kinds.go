package undertest

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/sender"
)

// This file says what happened to each kind.

// Kinds returns the counts for each kind that has requests or samples. If variations were sent, it
// also returns the other kinds that a webhook rule names.
func (w *Webhook) Kinds() (all []reports.KindCounts) {
	written := map[*check.Resource]int{}
	if w.samples != nil {
		for _, s := range samples.Sent(slices.Concat(w.samples.Written, w.samples.Unlisted)) {
			written[w.reviewedResource(s.Object)]++
		}
	}
	for _, r := range w.API.Resources() {
		k := w.Counts.OfKind(r)
		k.Samples = written[r]
		isExpected := w.hasVaried && w.Counts.HasCallsForInputs() && w.listedAs(r) == r
		if k == (reports.KindCounts{}) && !isExpected && w.unusable[r.GroupVersionResource] == nil {
			continue
		}
		k.Group, k.Version, k.Kind = r.Group, r.Version, r.Kind
		k.Wildcard = w.Names(r) && !w.Lists(r) && !r.HasConversionWebhook()
		all = append(all, k)
	}
	return all
}

// listedAs implements check.Environment.ListedAs. The versions that only a wildcard matches are
// joined with a version that a webhook rule lists, or else with the preferred one.
func (w *Webhook) listedAs(r *check.Resource) *check.Resource {
	switch {
	case !w.ListsExactly(r):
		return nil
	case w.ListsVersion(r):
		return r
	}
	versions := slices.DeleteFunc(w.API.Resources(), func(other *check.Resource) bool {
		return other.GroupResource() != r.GroupResource() || !w.ListsExactly(other)
	})
	slices.SortFunc(versions, func(a, b *check.Resource) int {
		return version.CompareKubeAwareVersionStrings(b.Version, a.Version)
	})
	return versions[max(slices.IndexFunc(versions, w.ListsVersion), 0)]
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

// listKinds puts the kinds that a webhook rule names on the checklist, if they have no allowed
// sample, or if a request was answered. For the others, their resource or their webhook is the gap. It
// also adds the kinds whose made-up statuses were skipped.
func (w *Webhook) listKinds(list *reports.Checklist) {
	for _, r := range w.API.Resources() {
		listed := w.listedAs(r)
		if kind := w.unusable[r.GroupVersionResource]; kind != nil {
			list.Add(check.KindItem(r), kind.Gap)
		} else if listed != nil && w.unusable[listed.GroupVersionResource] == nil &&
			w.Counts.OfKind(r) != (reports.KindCounts{}) {
			list.Check(check.KindItem(listed))
		}
	}
	for _, status := range w.FatalStatuses() {
		if status.Skipped > 0 {
			list.Skip(check.KindItem(w.ResourceOf(status.Object)), status.Gap())
		}
	}
}

// FatalStatuses returns the made-up statuses for which the process ended outside a review.
func (w *Webhook) FatalStatuses() []*sender.FatalStatus {
	if w.Sender == nil { // only the manifests are checked
		return nil
	}
	return w.Sender.FatalStatuses()
}

// gapsOfKinds returns the gaps of the kinds that a webhook gets for some entries of its webhook
// rules, if none of these kinds has an allowed sample. Otherwise it returns nil.
func (w *Webhook) gapsOfKinds(h *installation.Webhook, entries ...schema.GroupResource) (gaps []reports.Gap) {
	for _, r := range w.API.Resources() {
		isEntry := func(entry schema.GroupResource) bool {
			entry.Resource, _, _ = strings.Cut(entry.Resource, "/")
			return installation.MatchesEntry(entry, r.GroupResource())
		}
		switch kind := w.unusable[r.GroupVersionResource]; {
		case !slices.ContainsFunc(entries, isEntry) || !(project.Selection{Webhook: h}).Names(r):
		case kind != nil:
			gaps = append(gaps, kind.Gap)
		case w.listedAs(r) == r || w.Counts.OfKind(r).Allowed > 0:
			return nil
		}
	}
	return gaps
}
