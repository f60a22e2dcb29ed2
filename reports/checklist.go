package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// ItemKind is a noun in the singular, such as "webhook".
type ItemKind string

// The kinds of items that several commands have, or that have a section in a result.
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

// Item is something that the user has given to a command, or that follows from it.
type Item struct {
	// Kind says what the item is.
	Kind ItemKind `json:"kind"`
	// Name is made of ids and paths.
	Name string `json:"name"`
	// Position is where the user has written it.
	Position model.Position `json:"position,omitzero"`
	// Requests is the number of requests for the item, if they were counted.
	Requests int `json:"requests,omitempty"`
}

// String returns the kind and the name.
func (i Item) String() string { return strings.TrimSpace(string(i.Kind) + " " + i.Name) }

// WithoutCount returns the item as it was before it was checked.
func (i Item) WithoutCount() Item {
	i.Requests = 0
	return i
}

// Gap is a reason for which items were not checked.
type Gap struct {
	// Key identifies the gap in a baseline. It begins with the word gap, and is made of ids and paths.
	Key string `json:"key"`
	// Items were not checked.
	Items []Item `json:"items"`
	// Reason says why.
	Reason string `json:"reason"`
	// Fix says how to get them checked.
	Fix string `json:"remedy,omitempty"`
	// Accepted says why the baseline accepts the gap. It is empty if the gap counts.
	Accepted string `json:"accepted,omitempty"`
}

// Checklist has the items of a run. An item is not checked until Check is called for it, so code that
// skips an item cannot make a run pass. The zero value is an empty list.
type Checklist struct {
	order   []Item
	entries map[Item]*entry
}

type entry struct {
	gap                  Gap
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

// Add puts an item on the list, with the gap that it has unless it is checked. The gap needs no items.
// Its key has only ids; by default, those of the item. Items whose gaps have the same key share one.
func (l *Checklist) Add(item Item, unlessChecked Gap) {
	if e := l.entryOf(item); !e.isSkipped {
		e.gap = unlessChecked
	}
}

// Skip is like Add for an item that is not checked completely, even if Check is called for it.
func (l *Checklist) Skip(item Item, gap Gap) {
	l.Add(item, gap)
	l.entryOf(item).isSkipped = true
}

// Check records that an item was evaluated, and adds up its requests. The item may be new.
func (l *Checklist) Check(item Item) {
	e := l.entryOf(item)
	e.isChecked = true
	e.requests += item.Requests
}

// AddCases puts the selected cases on the list. A case is checked if it was executed.
func (l *Checklist) AddCases(cases []Case) {
	const fix = "Remove the cause, and run the case again."
	for _, c := range cases {
		switch {
		case c.Outcome.IsExecuted():
			l.Check(c.Item())
		case c.Outcome == Error:
			l.Add(c.Item(), Gap{Reason: "it ended in an error", Fix: fix})
		case c.Cause != CauseDeselected:
			l.Add(c.Item(), Gap{Reason: c.NotRunReason(), Fix: fix})
		}
	}
}

// AddChecklist adds the items that were checked, and gaps for the others.
func (r *Result) AddChecklist(l *Checklist) {
	byKey := map[string]int{}
	for _, item := range l.order {
		e := l.entries[item]
		item.Requests = e.requests
		if e.isChecked && !e.isSkipped {
			r.Checked = append(r.Checked, item)
			continue
		}
		gap := e.gap
		gap.Key = newKey(GapRule(), cmp.Or(gap.Key, item.String()))
		i, isKnown := byKey[gap.Key]
		if !isKnown {
			i = len(r.Gaps)
			byKey[gap.Key] = i
			r.Gaps = append(r.Gaps, gap)
		}
		r.Gaps[i].Items = append(r.Gaps[i].Items, item)
	}
}

// Tally counts the items of one kind.
type Tally struct {
	Kind         ItemKind
	Checked, All int
}

// Tallies counts the items by kind. The first kind is the unit of the result.
func (r Result) Tallies() []Tally {
	tallies := []Tally{{Kind: r.Unit}}
	count := func(item Item) *Tally {
		i := slices.IndexFunc(tallies, func(t Tally) bool { return t.Kind == item.Kind })
		if i < 0 {
			i = len(tallies)
			tallies = append(tallies, Tally{Kind: item.Kind})
		}
		tallies[i].All++
		return &tallies[i]
	}
	for _, item := range r.Checked {
		count(item).Checked++
	}
	isCounted := map[Item]bool{} // an item can have several gaps
	for _, gap := range r.Gaps {
		for _, item := range gap.Items {
			if !isCounted[item] {
				isCounted[item] = true
				count(item)
			}
		}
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

// Some joins at most limit names, and counts the others.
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
