package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file finds the kinds without an allowed sample. Most rules need one, so such a kind is one
// gap in place of theirs.

// UnusableKind is a version of a kind that a webhook rule lists, but of which no sample is allowed;
// see [Environment.ListedAs].
type UnusableKind struct {
	Resource *Resource
	Gap      reports.Gap

	sample *Sample // the one whose rejection the gap shows
}

// KindItem returns the entry that represents a version of a kind in a report.
func KindItem(r *Resource) reports.Item {
	return reports.Item{Kind: "kind", Name: r.GroupVersion().String() + " " + r.Kind}
}

const (
	allowedSampleKey = "allowed-sample"
	addSamples       = "Add an allowed example of each kind to the samples, in gatehouse.yaml or else with --samples. " +
		"The project's documentation may have one."
)

// NeedsAllowedSample returns the outcome of a rule that cannot go on because the sample is not
// allowed.
func NeedsAllowedSample(p *Pass) Outcome {
	return NotChecked(reports.Gap{
		Key: allowedSampleKey, Reason: "the rule needs an allowed object, but the sample is rejected",
		Detail: KindItem(p.ResourceOf(p.Sample.Object)).Name + ": " + p.Base().rejection(), Fix: addSamples,
	})
}

// rejection says why a request is not allowed.
func (r *Result) rejection() string {
	if r.Denied() {
		return strings.TrimSuffix("denied: "+edit.Unescape(r.ReasonWithoutName()), ": ")
	}
	return "invalid: " + edit.Unescape(cmp.Or(r.ReasonWithoutName(), r.Gap.Reason))
}

// unusableKind returns the kind of p.Sample if it is unusable, and that is the reason for the
// outcome. Otherwise it returns nil.
func (r *run) unusableKind(p *Pass, outcome part) *UnusableKind {
	if outcome.why.Key != allowedSampleKey {
		return nil
	}
	listedAs := p.Environment().ListedAs
	resource := listedAs(p.ResourceOf(p.Sample.Object))
	if kind, isKnown := r.kinds[resource]; isKnown || resource == nil {
		return kind
	}
	isUsable := func(s *Sample) bool {
		isAlike := s.Object["kind"] == resource.Kind && listedAs(p.ResourceOf(s.Object)) == resource
		return isAlike && s != p.Sample && s.IsVaried() && p.DoUnobserved(s.Creation()).Allowed()
	}
	var kind *UnusableKind
	if !slices.ContainsFunc(r.Samples, isUsable) {
		kind = &UnusableKind{Resource: resource, sample: p.Sample, Gap: outcome.why}
		kind.Gap.Key = KindItem(resource).String()
		kind.Gap.Reason = "most rules did not run for a kind without an allowed sample"
	}
	r.kinds[resource] = kind
	return kind
}

// addUnusable records that the rule was not checked for a webhook with an input of an unusable kind.
func (s *Summary) addUnusable(tested string, kind *UnusableKind) {
	if s.unusable == nil {
		s.unusable = map[string][]*UnusableKind{}
	}
	if !slices.Contains(s.unusable[tested], kind) {
		s.unusable[tested] = append(s.unusable[tested], kind)
	}
}

// UnusableKinds returns the kinds for which the rule needed an allowed sample and had none.
func (s Summary) UnusableKinds() []*UnusableKind {
	return s.unusableFor(func(string) bool { return true })
}

// blockingKinds returns the unusable kinds of the webhooks for which the rule has checked no input.
func (s Summary) blockingKinds() []*UnusableKind { return s.unusableFor(s.isBlocked) }

func (s Summary) isBlocked(tested string) bool {
	isChecked := s.tallies[tested].checked > 0 || (tested == wholeRule && s.IsChecked())
	return len(s.unusable[tested]) > 0 && !isChecked
}

func (s Summary) unusableFor(isSelected func(tested string) bool) (kinds []*UnusableKind) {
	for tested, own := range s.unusable {
		if isSelected(tested) {
			kinds = append(kinds, own...)
		}
	}
	slices.SortFunc(kinds, func(a, b *UnusableKind) int { return cmp.Compare(a.Gap.Key, b.Gap.Key) })
	return slices.Compact(kinds)
}
