package scaffold

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
)

// example is a request of the search.
type example struct {
	check.Input
	// verb is Create, Patch for an update from the sample to the input, or Delete.
	verb check.Verb
	mode check.Mode
	// other, if its ID is not "", replaces that request for an unedited sample.
	other check.Step
}

func (e example) kind() string { return fmt.Sprint(e.Sample.Object["kind"]) }

// id is equal for examples that send one sample, or that make the same edits in one kind.
func (e example) id() string {
	if !e.IsEdited() {
		return fmt.Sprint(e.verb, e.Sample)
	}
	return fmt.Sprint(e.verb, e.kind(), e.Edits)
}

// with returns the example for another object.
func (e example) with(o object) example {
	e.Input = check.Input{Sample: e.Sample, Edits: edit.Between(e.Sample.Object, o)}
	return e
}

// step returns the request as a case has it.
func (e example) step() check.Step {
	step := check.Creation(e.Object())
	switch {
	case e.other.ID != "":
		step = e.other
		if step.Old != nil {
			step.Old = e.Sample.Object
		}
	case e.verb == check.Patch:
		step = check.Update("update", "UPDATE", e.Sample.Object, e.Object())
	case e.verb == check.Delete:
		step = properties.Deleting(e.Object())
	}
	return e.Sample.Complete(step).InMode(e.mode)
}

// storesRaw reports whether the old object of the example is not that of its sample.
func (e example) storesRaw() bool { return e.verb == check.Delete && e.IsEdited() }

// finding is a trait with a request that shows it.
type finding struct {
	trait
	example
	rank rank
}

// rank says how good an example is for a trait. In each field, the lower value is better, and an earlier
// field counts more.
type rank struct {
	operation, origin, message int
	// leaves counts the values in which the object differs from its sample, and form ranks their edits.
	leaves, form int
	setup, size  int
}

func (a rank) compare(b rank) int {
	return cmp.Or(a.operation-b.operation, a.origin-b.origin, a.message-b.message, a.leaves-b.leaves, a.form-b.form,
		a.setup-b.setup, a.size-b.size)
}

// findingsOf returns a finding for each trait of an example.
func findingsOf(e example, traits []trait) (all []finding) {
	r := rank{operation: int(e.verb), setup: len(e.Sample.Setup), size: len(edit.Leaves(e.Sample.Object))}
	if e.other.ID != "" {
		r.operation = math.MaxInt32
	}
	if e.Sample.IsGenerated() {
		r.origin = 1
	}
	edits := edit.Between(e.Sample.Object, e.Object())
	for _, change := range edits {
		r.leaves += max(len(edit.Leaves(change.Value)), len(edit.Leaves(change.Path.Get(e.Sample.Object))), 1)
	}
	for _, t := range traits {
		r.message, r.form = min(len(t.edited), 1), formOf(edits, t.class, e.verb)
		all = append(all, finding{trait: t, example: e, rank: r})
	}
	return all
}

// formOf ranks edits. A number can show a limit, a removal shows a default or a required field, and an
// update should change a value.
func formOf(edits edit.Edits, c class, verb check.Verb) int {
	setsNumber := slices.ContainsFunc(edits, func(e edit.Edit) bool {
		_, isNumber := e.Value.(int64)
		return isNumber
	})
	removes := slices.ContainsFunc(edits, func(e edit.Edit) bool { return e.Op == edit.Remove })
	setsZero := slices.ContainsFunc(edits, func(e edit.Edit) bool { return edit.IsZero(e.Value) })
	switch {
	case setsNumber && c == denies:
		return 0
	case removes && verb == check.Create:
		return 1
	case !setsZero:
		return 2
	}
	return 3
}

// maxValues is the largest number of cases for the values that a patch gives to one field.
const maxValues = 3

// distinct returns the best finding for each distinct trait.
func distinct(all []finding) (best []finding) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b finding) int { return a.rank.compare(b.rank) })
	known := map[key][]trait{}
	for _, f := range all {
		limit := maxCases
		if f.class == changes {
			limit = maxValues
		}
		isLike := func(t trait) bool { return t.isLike(f.trait) }
		if len(known[f.key]) < limit && !slices.ContainsFunc(known[f.key], isLike) {
			known[f.key], best = append(known[f.key], f.trait), append(best, f)
		}
	}
	return slices.DeleteFunc(best, func(f finding) bool { return f.joins(known[f.key]) })
}
