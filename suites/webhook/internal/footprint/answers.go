package footprint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Answers has what each webhook has denied and changed. Its texts are redacted, and its size is limited.
type Answers map[*manifests.Webhook]*answers

type answers struct {
	// denials are by their kinds and their messages without values.
	denials map[string]*denial
	// fields are the changed ones, by kind.
	fields map[string]sets.Set[string]
}

// denial is the first one with some reason.
type denial struct {
	kind, message string
	count         int
}

// The limits for one webhook: the distinct denials, the fields of a kind, and the characters of a text.
const maxDenials, maxFields, maxText = 200, 200, 200

func cut(text string) string {
	if short := fmt.Sprintf("%.*s", maxText, text); short != text {
		return short + "..."
	}
	return text
}

// Add adds a call that has a valid answer.
func (all Answers) Add(c *check.Call) {
	if c.Webhook.IsConversion {
		return
	}
	if all[c.Webhook] == nil {
		all[c.Webhook] = &answers{denials: map[string]*denial{}, fields: map[string]sets.Set[string]{}}
	}
	a, kind := all[c.Webhook], c.Request.Kind.Kind
	if c.Denies() {
		a.addDenial(kind+" "+c.DenialKey(), denial{kind: kind, message: cut(c.Status().Message)})
	}
	for _, change := range c.Changes() {
		if a.fields[kind].Len() < maxFields {
			insert(a.fields, kind, cut(c.Redactor.Text(change.Path.Field().String())))
		}
	}
}

func (a *answers) addDenial(key string, d denial) {
	key = cut(key)
	if a.denials[key] == nil && len(a.denials) >= maxDenials {
		key, d = "", denial{kind: "other denials"}
	}
	a.denials[key] = cmp.Or(a.denials[key], &d)
	a.denials[key].count++
}

// denied returns a line for each of the most frequent denials of some webhooks.
func (all Answers) denied(webhooks []*manifests.Webhook) (lines []string) {
	const maxLines = 10
	counts := map[denial]int{} // equal texts can have different keys
	for _, h := range webhooks {
		for _, d := range cmp.Or(all[h], &answers{}).denials {
			counts[denial{kind: d.kind, message: d.message}] += d.count
		}
	}
	denials := slices.SortedFunc(maps.Keys(counts), func(a, b denial) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a.kind, b.kind), cmp.Compare(a.message, b.message))
	})
	for _, d := range denials[:min(len(denials), maxLines)] {
		lines = append(lines, fmt.Sprintf("%s (%s): “%s”", d.kind, reports.Count(counts[d], "time"), d.message))
	}
	if len(denials) > maxLines {
		lines = append(lines, fmt.Sprintf("and %d rarer ones", len(denials)-maxLines))
	}
	return lines
}

// changed returns a line for each kind that some webhooks have changed.
func (all Answers) changed(webhooks []*manifests.Webhook) (lines []string) {
	fields := map[string]sets.Set[string]{}
	for _, h := range webhooks {
		for kind, names := range cmp.Or(all[h], &answers{}).fields {
			insert(fields, kind, names.UnsortedList()...)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(fields)) {
		lines = append(lines, kind+": "+reports.Some(sets.List(fields[kind]), maxNames))
	}
	return lines
}
