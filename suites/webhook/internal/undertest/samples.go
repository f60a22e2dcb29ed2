package undertest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file says what happened to each of the author's samples.

// listSamples puts the author's samples on the checklist, and marks those that reached a webhook as
// checked. It returns those that no webhook gets, unless the user has named their files: those are gaps.
func (w *Webhook) listSamples(list *reports.Checklist) (unused []reach.Omission) {
	skipReason := w.SkipReason(check.NeedWebhook)
	for _, s := range slices.Concat(w.Samples().Written, w.Samples().Unlisted) {
		item, gap := s.Item(), w.whyUnmatched(s)
		item.Requests = w.Counts.RequestsFor(s.Sample)
		isSkipped := skipReason.Reason != "" && !skipReason.IsNote && s.Source != check.Unlisted
		if s.Role == samples.Usable {
			gap = w.whyUnsent(s.Sample)
		}
		omit := func(reason string) {
			item.Name = fmt.Sprint(s.Object["kind"], " ", edit.NameOf(s.Object)) // one line names many
			unused = append(unused, reach.Omission{Item: item, Reason: reason})
		}
		switch {
		case s.Role == samples.Usable && (item.Requests > 0 || s.IsInvalid):
			list.Check(item)
		case s.Role == samples.Usable && isSkipped:
			skipReason.Key = gap.Key
			list.Add(item, skipReason)
		case s.Role == samples.Stray:
			omit(s.Rejection.Error())
		case gap.Reason == "":
		case w.NamesSample(s.Position.File):
			list.Add(item, gap)
		default:
			omit(strings.TrimSuffix(gap.Reason+": "+gap.Detail, ": "))
		}
	}
	return unused
}

// whyUnsent returns the gap that a usable sample has if no request for it reaches a webhook.
func (w *Webhook) whyUnsent(s *check.Sample) reports.Gap {
	gap := reports.Gap{
		Key:    s.Item().String() + " " + filepath.ToSlash(s.Position.File),
		Reason: "no request for the sample reaches a webhook", Detail: s.String(),
		Fix: "Correct the sample or the webhook configuration. If the namespace needs labels, add the Namespace " +
			"to the samples. If the webhook gets only other requests, add a case.",
	}
	for _, h := range w.Served() {
		if skip := w.Counts.NearestSkip(h, s.Object); skip != "" {
			gap.Detail = skip
			break
		}
	}
	return gap
}

// whyUnmatched returns a gap for a sample that no webhook gets, unless another sample needs it, or a
// case expects that.
func (w *Webhook) whyUnmatched(s samples.Written) reports.Gap {
	if s.Role != samples.Unmatched {
		return reports.Gap{}
	}
	if other := w.OtherWebhookFor(w.ResourceOf(s.Object)); other != nil {
		gap := w.NotServed(other)
		gap.Key = check.WebhookItem(other).String()
		return gap
	}
	if w.Samples().IsExpectedToSkip(s.Object, w.Tables.Cases) {
		return reports.Gap{}
	}
	kind := format.Object(s.Object).Unstructured().GroupVersionKind().GroupKind().String()
	return reports.Gap{
		Key:    "unmatched " + kind,
		Reason: "no webhook rule matches the kind " + kind + ", and no other sample needs the object",
		Fix: "If a webhook should get this kind, add it to the manifests. If not, remove the sample, or add " +
			"a case that says so: {create: FILE, expect: skipped}.",
	}
}

// listForeignSamples puts the samples of other projects on the checklist, as one gap. Its key has
// their API groups, so that a baseline does not accept a misspelled one.
func (w *Webhook) listForeignSamples(list *reports.Checklist) {
	foreign := slices.DeleteFunc(slices.Clone(w.Samples().Written), func(s samples.Written) bool {
		return s.Role != samples.Foreign
	})
	groups, kinds := sets.New[string](), sets.New[string]()
	for _, s := range foreign {
		kind := format.Object(s.Object).Unstructured().GroupVersionKind().GroupKind()
		groups.Insert(kind.Group)
		kinds.Insert(kind.String())
	}
	gap := reports.Gap{
		Key:    "foreign-samples " + strings.Join(sets.List(groups), " "),
		Reason: "the manifests do not define the API groups of these kinds, so Gatehouse left their samples out",
		Detail: strings.Join(sets.List(kinds), ", "),
		Fix:    "If the webhook reads such objects, add their CRDs to the manifests. Otherwise, remove the samples.",
	}
	for _, s := range foreign {
		list.Add(s.Item(), gap)
	}
}

// SampleTests returns a JUnit test for each of the author's samples.
func (w *Webhook) SampleTests() (tests []reports.Test) {
	for _, s := range w.Samples().Written {
		t := reports.Test{Item: s.Item()}
		if s.Role != samples.Usable {
			t.State = reports.TestNotApplicable
		} else if w.Counts.RequestsFor(s.Sample) == 0 {
			t.State = reports.TestNotChecked
		}
		tests = append(tests, t)
	}
	return tests
}
