package properties

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file tells the changes that a check causes from values that vary by themselves, such as times.

// Varying returns the fields that differ between equal requests. repeat must send a request again, and
// return how its result differs from the first one. If it gets another decision, Varying returns no
// fields.
//
// One repetition is enough, unless one of the suspected changes only reorders a string. If that is
// joined from a Go map with two entries, it has another order in only one of eight calls.
func Varying(
	suspects []edit.Change, repeat func() (differences []edit.Change, hasSameDecision bool),
) (varying []edit.Change, hasSameDecision bool) {
	const maxRepetitions = 100
	for range maxRepetitions {
		differences, hasSameDecision := repeat()
		if !hasSameDecision {
			return nil, false
		}
		varying = append(varying, differences...)
		if !slices.ContainsFunc(edit.Except(slices.Clone(suspects), varying), reordersString) {
			break
		}
	}
	return varying, true
}

func reordersString(c edit.Change) bool {
	old, wasText := c.Old.(string)
	text, isText := c.New.(string)
	sorted := func(text string) []byte { return slices.Sorted(slices.Values([]byte(text))) }
	return wasText && isText && slices.Equal(sorted(old), sorted(text))
}

// Lasting returns the changes from one object to another, except in the fields of varying, which
// differ even between equal requests (a timestamp or a token, for example). A list or a map that
// grows or shrinks counts as changed, even if its entries vary.
func Lasting(p *check.Pass, from, to object, varying []edit.Change) []edit.Change {
	size := func(value any) int {
		items, _ := value.([]any)
		entries, _ := value.(object)
		return len(items) + len(entries)
	}
	return slices.DeleteFunc(p.Diff(from, to), func(c edit.Change) bool {
		parent := c.Path[:len(c.Path)-1]
		isReplaced := (c.Old != nil && c.New != nil) || size(parent.Get(from)) == size(parent.Get(to))
		return isReplaced && slices.ContainsFunc(varying, func(v edit.Change) bool { return c.Path.HasPrefix(v.Path) })
	})
}
