package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// ItemKind says what an Item is. It is a singular noun, such as "webhook".
type ItemKind string

// The kinds of items that several commands use, or that reports list separately. A command may
// define further kinds.
const (
	KindBehavior   ItemKind = "behavior"
	KindCase       ItemKind = "case"
	KindExpression ItemKind = "expression"
	KindFile       ItemKind = "file"
	KindObject     ItemKind = "object"
	KindRule       ItemKind = "rule"
	KindSample     ItemKind = "sample"
	KindWebhook    ItemKind = "webhook"
)

// Item is one thing that a command is expected to check, such as a file, a case, a webhook or a
// behavior.
type Item struct {
	// Kind says what the item is.
	Kind ItemKind `json:"kind"`
	// Name identifies the item. It consists of ids and paths, so it is the same in every run.
	Name string `json:"name" redact:"-"`
	// Position is where the item is defined in the user's files.
	Position model.Position `json:"position,omitzero" redact:"-"`
	// Requests is the number of requests for the item, if they were counted. For a webhook, it is
	// the number of its calls.
	Requests int `json:"requests,omitempty"`
}

// String returns the kind and the name.
func (i Item) String() string { return strings.TrimSpace(string(i.Kind) + " " + i.Name) }

// WithoutCount returns the item with Requests set to 0, so that it can be compared or used as a map
// key.
func (i Item) WithoutCount() Item {
	i.Requests = 0
	return i
}

// Gap lists items that were not checked, and says why.
type Gap struct {
	// Key identifies the gap in a baseline. It begins with the word gap, and is made of ids and
	// paths.
	Key string `json:"key" redact:"-"`
	// Items are the items that were not checked.
	Items []Item `json:"items"`
	// Reason says why the items were not checked.
	Reason string `json:"reason"`
	// Detail, if not empty, is one line that distinguishes gaps with the same reason, such as
	// a kind with its denial. It names its subject, so reports show it in place of the items' names.
	Detail string `json:"detail,omitempty"`
	// FromFinding means that a failure or a warning reports the cause of the gap. A terminal does
	// not repeat it.
	FromFinding bool `json:"fromFinding,omitempty"`
	// Fix says what the user can do to get the items checked.
	Fix string `json:"remedy,omitempty"`
	// Accepted says why the baseline accepts the gap. It is empty if no baseline accepts it.
	Accepted string `json:"accepted,omitempty" redact:"-"`

	// IsNote means that the gap must not fail a run, because the user has chosen it, or because it
	// comes from a limit of Gatehouse or from the speed of the machine. AddChecklist makes it a note.
	IsNote bool `json:"-"`
	// IsSporadic means that the gap comes only now and then, so a run without it proves no fix.
	IsSporadic bool `json:"-"`
	// Follows, if not "", is the id of the rule whose findings cause the gap. A baseline that accepts
	// all of them also accepts the gap.
	Follows string `json:"-" redact:"-"`
}

// Checklist tracks which items of a run were checked. An item counts as not checked until Check is
// called for it, so code that skips an item cannot make a run pass. The zero value is an empty
// list.
type Checklist struct {
	order   []Item
	entries map[Item]*entry
}

type entry struct {
	gaps                 []Gap
	requests             int
	isChecked, isSkipped bool
}

func (l *Checklist) entryOf(item Item) *entry {
	item = item.WithoutCount()
	if l.entries == nil {
		l.entries = map[Item]*entry{}
	}
	if l.entries[item] == nil {
		l.entries[item] = &entry{}
		l.order = append(l.order, item)
	}
	return l.entries[item]
}

// Add puts an item on the list. If Check is never called for the item, it is reported in the gaps
// unlessChecked. Leave Gap.Items empty, and omit the prefix "gap" from Gap.Key: AddChecklist adds
// both. The key defaults to the item's kind and name. Items whose gaps have the same key are
// reported in one gap.
func (l *Checklist) Add(item Item, unlessChecked ...Gap) {
	if e := l.entryOf(item); !e.isSkipped {
		e.gaps = unlessChecked
	}
}

// Skip is like Add, but the gaps are reported even if Check is called for the item. Use it for an
// item that cannot be checked completely.
func (l *Checklist) Skip(item Item, gaps ...Gap) {
	l.Add(item, gaps...)
	l.entryOf(item).isSkipped = true
}

// Check records that an item was evaluated, and adds item.Requests to its total. It puts the item
// on the list if necessary.
func (l *Checklist) Check(item Item) {
	e := l.entryOf(item)
	e.isChecked = true
	e.requests += item.Requests
}

// Append puts the items of another list at the end. The lists must not share an item.
func (l *Checklist) Append(other Checklist) {
	for _, item := range other.order {
		*l.entryOf(item) = *other.entries[item]
	}
}

// AddCases puts the selected cases on the list. A case is checked if it was executed.
func (l *Checklist) AddCases(cases []Case) {
	const fix = "Fix what kept the case from completing, and run it again."
	for _, c := range cases {
		switch {
		case c.Outcome.IsExecuted():
			l.Check(c.Item())
		case c.Outcome == Error:
			l.Add(c.Item(), Gap{Reason: "the case ended in an error", Fix: fix})
		case c.Cause != CauseDeselected:
			l.Add(c.Item(), Gap{Reason: c.NotRunReason(), Fix: fix})
		}
	}
}

// AddChecklist adds the items that were checked, and gaps or notes for the others.
func (r *Result) AddChecklist(l *Checklist) {
	for _, item := range l.order {
		if e := l.entries[item]; e.isChecked && !e.isSkipped {
			item.Requests = e.requests
			r.Checked = append(r.Checked, item)
		}
	}
	for _, gap := range l.gaps() {
		if gap.IsNote {
			r.Add(leftOutRule(), gap.note())
		} else {
			gap.Key = newKey(GapRule(), gap.Key)
			r.Gaps = append(r.Gaps, gap)
		}
	}
}

// gaps returns one gap for each key, with its items.
func (l *Checklist) gaps() (gaps []Gap) {
	byKey := map[string]int{}
	for _, item := range l.order {
		e := l.entries[item]
		if e.isChecked && !e.isSkipped {
			continue
		}
		item.Requests = e.requests
		if len(e.gaps) == 0 { // an unchecked item is a gap even without a reason
			e.gaps = []Gap{{}}
		}
		for _, gap := range e.gaps {
			gap.Key = cmp.Or(gap.Key, item.String())
			id := fmt.Sprint(newKey(GapRule(), gap.Key), gap.IsNote) // a note must not hide a gap
			i, isKnown := byKey[id]
			if !isKnown {
				i, byKey[id] = len(gaps), len(gaps)
				gaps = append(gaps, gap)
			}
			gaps[i].Items = append(gaps[i].Items, item)
		}
	}
	return gaps
}

// note returns the finding for a gap with IsNote.
func (g Gap) note() Finding {
	const maxNames = 2
	var names []string
	for _, item := range g.Items {
		names = append(names, item.String())
	}
	return Finding{Key: g.Key, Message: "not checked: " + Some(names, maxNames) + ": " + g.Reason, Fix: g.Fix}
}

// Tally counts the items of one kind.
type Tally struct {
	Kind         ItemKind
	Checked, All int
}

// Evaluated returns the items that count as checked: r.Checked, and those that have answered requests
// but also have a gap, such as a webhook that has never denied one.
func (r Result) Evaluated() []Item {
	items := slices.Clone(r.Checked)
	for _, item := range r.itemsInGaps() {
		if item.Requests > 0 {
			items = append(items, item)
		}
	}
	return items
}

// itemsInGaps returns each item once, although it can have several gaps.
func (r Result) itemsInGaps() (items []Item) {
	seen := sets.New[Item]()
	for _, gap := range r.Gaps {
		for _, item := range gap.Items {
			if !seen.Has(item) {
				seen.Insert(item)
				items = append(items, item)
			}
		}
	}
	return items
}

// Tallies counts the evaluated items and all items, by kind. The first tally is always for r.Unit,
// the main kind of item that the command checks.
func (r Result) Tallies() []Tally {
	tallies := []Tally{{Kind: r.Unit}}
	tallyOf := func(item Item) *Tally {
		i := slices.IndexFunc(tallies, func(t Tally) bool { return t.Kind == item.Kind })
		if i < 0 {
			i = len(tallies)
			tallies = append(tallies, Tally{Kind: item.Kind})
		}
		return &tallies[i]
	}
	for _, item := range slices.Concat(r.Checked, r.untested(), r.itemsInGaps()) {
		tallyOf(item).All++
	}
	for _, item := range r.Evaluated() {
		tallyOf(item).Checked++
	}
	return tallies
}

// Count returns a number with a regular noun, such as "1 policy" or "2 policies".
func Count[Noun ~string](n int, noun Noun) string {
	word := string(noun)
	stem, endsInY := strings.CutSuffix(word, "y")
	switch {
	case n == 1:
	case endsInY:
		word = stem + "ies"
	default:
		word += "s"
	}
	return strconv.Itoa(n) + " " + word
}

// Some joins the first limit names and counts the rest, as in "a, b and 3 more". If only one name
// would be left out, it lists them all.
func Some(names []string, limit int) string {
	if len(names) <= limit+1 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// JoinOr joins at least one word for a sentence: "a, b or c".
func JoinOr(words []string) string { return join(words, " or ") }

// JoinAnd joins at least one word for a sentence: "a, b and c".
func JoinAnd(words []string) string { return join(words, " and ") }

func join(words []string, conjunction string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + conjunction + words[last]
}
