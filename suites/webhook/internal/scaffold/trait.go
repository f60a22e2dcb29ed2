package scaffold

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file says what a response shows about a webhook, and when two responses show the same.

// class is a kind of thing that webhooks do. A table has its cases in this order.
type class int

const (
	// admits means that a sample can be created, or read in another version.
	admits class = iota
	// changes means that a patch sets or removes a field.
	changes
	// keeps means that a field lacks the change that it gets in the sample.
	keeps
	// skips means that a webhook gets the sample, but not this variation of it.
	skips
	denies
	warns
	// permits means that an update can change a field.
	permits
	// rewrites means that a patch only writes a value in another way, as a Go type with omitempty does,
	// or that its request is denied later.
	rewrites
	// answers means that a webhook allows some request for an operation.
	answers
)

// trait is one thing that a webhook has done for a request. The table has a case for each distinct one.
type trait struct {
	key
	// text is the message, or the name of a skipped webhook.
	text string
	// words are those of the message, or those of the new value. values are those of the object.
	words, values sets.Set[string]
	// field is the changed field. before is its value without that change, or that of its list.
	field  edit.Path
	before any
	// edited has the fields in which a denied object differs from its sample. It is nil if the message
	// identifies the rule: it names one of them, and is for a creation.
	edited []edit.Path
}

// key is the part of a trait that must be equal in those that are like it.
type key struct {
	class class
	// webhook is the title of a webhook, and subject has the kind and what else the class needs, such as
	// the operation.
	webhook, subject string
}

func (t trait) hasKeyOf(other trait) bool { return t.key == other.key }

// isLike reports whether another trait shows the same rule as t, for other values.
func (t trait) isLike(other trait) bool {
	isAboutSameField := t.edited == nil || slices.ContainsFunc(t.edited, func(field edit.Path) bool {
		return other.edited == nil || slices.ContainsFunc(other.edited, overlaps(field))
	})
	return t.isPartOf(other) && other.isPartOf(t) && isAboutSameField
}

// isPartOf reports whether another trait has the text of t, apart from values. It may have more: many
// validators join the messages of all broken rules.
func (t trait) isPartOf(other trait) bool {
	if t.key != other.key {
		return false
	}
	for word := range t.words {
		if !other.words.Has(word) && !t.values.Has(word) && !other.values.Has(word) {
			return false
		}
	}
	return true
}

// joins reports whether a denial only has the messages of other ones.
func (t trait) joins(others []trait) bool {
	rest, parts := t.words.Difference(t.values), 0
	for _, other := range others {
		if other.isPartOf(t) && !t.isPartOf(other) {
			rest, parts = rest.Difference(other.words), parts+1
		}
	}
	return t.class == denies && parts > 0 && len(rest) == 0
}

// acts reports whether the webhook has done more than to allow a request.
func (t trait) acts() bool {
	return slices.Contains([]class{changes, denies, warns, rewrites}, t.class)
}

func overlaps(a edit.Path) func(edit.Path) bool {
	return func(b edit.Path) bool { return a.HasPrefix(b) || b.HasPrefix(a) }
}

var (
	token = regexp.MustCompile(`[\pL\d]+|[<>]`)
	// particular matches the parts of a message that differ for one rule: a printed struct, a number or an id.
	particular = regexp.MustCompile(`[\w.*&]*\{.*\}|\b[0-9a-f-]{36}\b|\w*\d\w*`)
)

func wordsIn(text string) sets.Set[string] {
	return sets.New(token.FindAllString(strings.ToLower(text), -1)...)
}

// valuesOf returns the words in the values of a review.
func valuesOf(c *check.Call) sets.Set[string] {
	return wordsIn(generate.Word+" "+strings.Join(c.Values().UnsortedList(), " ")).Delete("<", ">") // of <nil>
}

// traitsOf returns what a result shows. base is the creation of the sample from which it was made.
func traitsOf(r, base *check.Result) (all []trait) {
	if r.Denied() {
		all = []trait{denialOf(r, base)}
		for _, c := range r.Calls {
			if len(c.Changes()) > 0 {
				all = append(all, trait{key: key{rewrites, c.Webhook.Title(), ""}})
			}
		}
		return all
	}
	if !r.Allowed() && !r.IsConnected() {
		return nil
	}
	for _, c := range reviewsOf(r) {
		all = append(all, trait{key: key{answers, c.Webhook.Title(), operationOf(c)}})
		for _, warning := range c.Response.Warnings {
			all = append(all, messageOf(warns, c, warning))
		}
		all = append(all, changesOf(c)...)
	}
	if r.Verb == check.Create {
		all = append(all, omissionsOf(r, base)...)
	}
	return all
}

// reviewsOf returns the calls of admission webhooks.
func reviewsOf(r *check.Result) []*check.Call {
	return slices.DeleteFunc(slices.Clone(r.Calls), func(c *check.Call) bool { return c.Webhook.IsConversion })
}

func operationOf(c *check.Call) string {
	return fmt.Sprint(c.Request.Kind.Kind, " ", c.Request.Operation, " ", c.Request.SubResource)
}

func messageOf(class class, c *check.Call, text string) trait {
	return trait{
		key:  key{class, c.Webhook.Title(), c.Request.Kind.Kind},
		text: text, words: wordsIn(particular.ReplaceAllString(text, " ")), values: valuesOf(c),
	}
}

func denialOf(r, base *check.Result) trait {
	t := messageOf(denies, r.Denial, r.Denial.Reason())
	t.subject = operationOf(r.Denial)
	before, after := reviewsOf(r)[0].Objects() // no webhook has changed them yet
	isCreation := before == nil
	if ofSample := reviewsOf(base); isCreation && len(ofSample) > 0 {
		_, before = ofSample[0].Objects()
	}
	isNamed := func(field edit.Path) bool { // spec itself says too little
		return len(field) > 1 && wordsIn(t.text).IsSuperset(wordsIn(field[len(field)-1]))
	}
	if fields := changedFields(before, after); !isCreation || !slices.ContainsFunc(fields, isNamed) {
		t.edited = fields
	}
	return t
}

// changedFields returns the fields in which two objects of reviews differ, without list indexes. It
// returns none if one of them is nil.
func changedFields(before, after object) (fields []edit.Path) {
	if before == nil || after == nil {
		return nil
	}
	for _, e := range edit.Between(check.AsWritten(before), check.AsWritten(after)) {
		fields = append(fields, e.Path.Field())
	}
	return fields
}

// changesOf returns a trait for each field that a patch changes, in however many items of a list.
func changesOf(c *check.Call) (all []trait) {
	if len(c.Changes()) == 0 {
		return nil
	}
	_, before := c.Objects()
	before, values := workloads.WithoutToken(before), valuesOf(c)
	for _, change := range c.Changes() {
		for _, inside := range fieldsIn(change) {
			path, value := change.Path.Child(inside...), inside.Get(change.New)
			t := trait{key: key{rewrites, c.Webhook.Title(), ""}, field: path, before: path.OutsideLists().Get(before)}
			if !isRewritten(inside.Get(change.Old), value) {
				t.class, t.subject = changes, fmt.Sprint(c.Request.Kind.Kind, " ", path.Field())
				t.words, t.values = wordsIn(fmt.Sprint(value)), values
			}
			if i := slices.IndexFunc(all, t.hasKeyOf); i >= 0 {
				all[i].words = all[i].words.Union(t.words)
			} else {
				all = append(all, t)
			}
		}
	}
	return all
}

// fieldsIn returns the paths of the fields in the new value of a change. A list or an item is one field.
func fieldsIn(change edit.Change) (paths []edit.Path) {
	if edit.IsIndex(change.Path[len(change.Path)-1]) {
		return []edit.Path{nil}
	}
	for _, leaf := range (edit.Path{}).Leaves(change.New) {
		paths = append(paths, leaf.OutsideLists())
	}
	return slices.CompactFunc(paths, slices.Equal)
}

// isRewritten reports whether a change can come from decoding and encoding an object. A new 0 or false
// can too, but it may also be a default.
func isRewritten(old, value any) bool {
	_, isBoolean := value.(bool)
	_, isNumber := value.(int64)
	isEmpty := edit.IsZero(old) && edit.IsZero(value) && !isBoolean && !isNumber
	oldQuantity, oldErr := resource.ParseQuantity(fmt.Sprint(old))
	quantity, err := resource.ParseQuantity(fmt.Sprint(value))
	isSameQuantity := oldErr == nil && err == nil && quantity.Equal(oldQuantity)
	return isEmpty || isSameQuantity || edit.IsEquivalent(&edit.Schema{}, old, value)
}

// omissionsOf returns what the webhooks do for a sample, but not for the creation of its variation.
func omissionsOf(r, base *check.Result) (all []trait) {
	for _, c := range reviewsOf(base) {
		isSame := func(other *check.Call) bool { return other.Webhook.Title() == c.Webhook.Title() }
		if !slices.ContainsFunc(r.Calls, isSame) {
			all = append(all, trait{key: key{skips, c.Webhook.Title(), c.Request.Kind.Kind}, text: c.Webhook.Name})
			continue
		}
		for _, t := range changesOf(c) {
			outer := t.field.OutsideLists()
			usual, own := outer.Get(workloads.WithoutToken(base.Mutated)), outer.Get(r.Mutated)
			hasParent := t.field[:len(t.field)-1].Get(r.Mutated) != nil || t.field[0] == "metadata"
			isUsual := reflect.DeepEqual(t.field.Get(r.Mutated), t.field.Get(base.Mutated))
			if t.class == changes && hasParent && !isUsual && reflect.DeepEqual(own, outer.Get(r.Sent)) {
				all = append(all, trait{key: key{keeps, t.webhook, t.subject}, field: t.field, before: usual})
			}
		}
	}
	return all
}
