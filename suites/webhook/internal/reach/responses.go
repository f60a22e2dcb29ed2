package reach

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Origin says where the object of a request comes from: a case, a sample, or Gatehouse's
// generators. Reports list denials in this order.
type Origin int

// The origins of objects.
const (
	FromCase Origin = iota
	FromSample
	Generated
)

// Responses collects what each webhook denied and changed during a run. The number of entries is
// limited.
type Responses map[*installation.Webhook]*responses

type responses struct {
	// denials holds the first denial for each distinct reason (see addDenial), indexed by Origin
	// and by the hash of the reason.
	denials [Generated + 1]map[[sha256.Size]byte]*denial
	// changes maps a field, such as metadata.labels of a Pod, to the keys in it that the webhook
	// changed.
	changes map[parent]sets.Set[string]
	// omittedDenials and omittedChanges count what exceeded maxEntries.
	omittedDenials, omittedChanges int
}

type denial struct {
	origin        Origin
	kind, message string
	count         int
}

// parent identifies a field in which a webhook changed something, such as metadata.labels of a Pod.
type parent struct {
	kind, path string
	isMetadata bool
}

// maxEntries limits the entries in each map of responses, and maxText the characters in a text.
const maxEntries, maxText = 200, 1000

// Cut shortens a text of a webhook to the length that reports show.
func Cut(text string) string { return reports.ShortenWithCount(text, maxText) }

// keep limits a text that is recorded. That leaves room to redact it before Cut.
func keep(text string) string { return reports.Shorten(text, 64*maxText) }

// Add records the denial or the changes of a webhook call, which must have a valid response.
func (all Responses) Add(c *check.Call, origin Origin) {
	if c.Webhook.IsConversion {
		return
	}
	if all[c.Webhook] == nil {
		all[c.Webhook] = &responses{changes: map[parent]sets.Set[string]{}}
	}
	if c.Denies() {
		all[c.Webhook].addDenial(c, origin)
	}
	for _, change := range c.Changes() {
		for _, field := range fieldsOf(change) {
			all[c.Webhook].addChange(c.Request.Kind.Kind, field)
		}
	}
}

// fieldsOf returns the fields that a change sets or removes, without list indexes. For a new list
// item, it returns only the list, such as spec.containers, and not the fields of the item.
func fieldsOf(change edit.Change) (fields []edit.Path) {
	for _, leaf := range change.Path.Leaves(change.New) {
		last := max(len(change.Path)-1, 0)
		if field := leaf[:last].Field().Child(leaf[last:].OutsideLists()...); len(field) > 0 {
			fields = append(fields, field)
		}
	}
	return fields
}

// token matches a quoted text or a word.
var token = regexp.MustCompile(`"[^"]*"|[\w-]+(\.[\w-]+)*`)

// addDenial counts a denial. Two denials have the same reason if they differ only in the namespace,
// which Gatehouse often chooses, or in the values of generated objects.
func (r *responses) addDenial(c *check.Call, origin Origin) {
	values := sets.New(c.Request.Namespace)
	if origin == Generated {
		values = c.Values()
	}
	message := strings.TrimSpace(c.Reason())
	reason := token.ReplaceAllStringFunc(message, func(text string) string {
		if values.Has(strings.Trim(text, `"`)) {
			return ""
		}
		return text
	})
	if r.denials[origin] == nil {
		r.denials[origin] = map[[sha256.Size]byte]*denial{}
	}
	switch denials, key := r.denials[origin], sha256.Sum256([]byte(c.Request.Kind.Kind+" "+reason)); {
	case denials[key] != nil:
		denials[key].count++
	case len(denials) < maxEntries:
		denials[key] = &denial{origin: origin, kind: c.Request.Kind.Kind, message: keep(message), count: 1}
	default:
		r.omittedDenials++
	}
}

func (r *responses) addChange(kind string, field edit.Path) {
	last := len(field) - 1
	p, key := parent{kind, keep(field[:last].String()), field[0] == "metadata"}, keep(field[last])
	isFull := r.changes[p].Len() >= maxEntries || (r.changes[p] == nil && len(r.changes) >= maxEntries)
	if isFull && !r.changes[p].Has(key) {
		r.omittedChanges++
		return
	}
	if !r.changes[p].Has(key) {
		r.changes[p] = r.changes[p].Union(sets.New(key))
	}
}

// of returns the records of those webhooks that have responded.
func (all Responses) of(webhooks []*installation.Webhook) (recorded []*responses) {
	for _, h := range webhooks {
		if all[h] != nil {
			recorded = append(recorded, all[h])
		}
	}
	return recorded
}

// Denied returns a report line for each distinct reason of a denial. The lines are sorted by
// Origin, and then with the most frequent first. It calls redact before it cuts a message.
func (all Responses) Denied(webhooks []*installation.Webhook, redact func(string) string) (lines []string) {
	var denials []*denial
	omitted := 0
	for _, r := range all.of(webhooks) {
		for _, byReason := range r.denials {
			denials = slices.AppendSeq(denials, maps.Values(byReason))
		}
		omitted += r.omittedDenials
	}
	slices.SortFunc(denials, func(a, b *denial) int {
		return cmp.Or(cmp.Compare(a.origin, b.origin), b.count-a.count, cmp.Compare(a.kind, b.kind),
			cmp.Compare(a.message, b.message))
	})
	var texts []string
	counts := map[string]int{} // a text can have several origins
	for _, d := range denials {
		text := d.kind + ": “" + Cut(redact(d.message)) + "”"
		if counts[text] == 0 {
			texts = append(texts, text)
		}
		counts[text] += d.count
	}
	for _, text := range texts {
		if others := counts[text] - 1; others > 0 {
			text += fmt.Sprintf(" (and %d like it)", others)
		}
		lines = append(lines, text)
	}
	return withOmitted(lines, omitted, "other denial")
}

// Changed returns lines such as "Pod: spec.{containers, volumes}". Those for metadata come last. It
// calls redact as Denied does.
func (all Responses) Changed(webhooks []*installation.Webhook, redact func(string) string) []string {
	changes, omitted := map[parent]sets.Set[string]{}, 0
	for _, r := range all.of(webhooks) {
		for p, keys := range r.changes {
			p.path = Cut(redact(p.path))
			for key := range keys {
				changes[p] = changes[p].Union(sets.New(Cut(redact(key))))
			}
		}
		omitted += r.omittedChanges
	}
	var lines, metadata []string
	for p, keys := range changes {
		text := strings.Join(sets.List(keys), ", ")
		if keys.Len() > 1 {
			text = "{" + text + "}"
		}
		text = p.kind + ": " + strings.TrimPrefix(p.path+"."+text, ".")
		if p.isMetadata {
			metadata = append(metadata, text)
		} else {
			lines = append(lines, text)
		}
	}
	slices.Sort(lines)
	slices.Sort(metadata)
	return withOmitted(append(lines, metadata...), omitted, "other change")
}

func withOmitted(lines []string, count int, noun string) []string {
	if count == 0 {
		return lines
	}
	return append(lines, "and "+reports.Count(count, noun)+" that Gatehouse did not record")
}
