package edit

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Change is a difference between two objects. Old is nil if a field or a list item was added, and
// New is nil if it was removed. Indexes in Path are those of the old object. Added items are
// numbered after the old ones, wherever they are in the new list.
type Change struct {
	Path     Path
	Old, New any
}

// IsRemoval reports whether a field or a list item was removed.
func (c Change) IsRemoval() bool { return c.New == nil }

// String describes the change, such as "spec.replicas changes from 1 to 2".
func (c Change) String() string {
	switch last := len(c.Path) - 1; {
	case c.Old == nil && last > 0 && IsIndex(c.Path[last]): // the index is not the item's position
		return fmt.Sprintf("%s gets an item: %s", c.Path[:last], Brief(c.New))
	case c.Old == nil:
		return fmt.Sprintf("%s is added: %s", c.Path, Brief(c.New))
	case c.New == nil:
		return fmt.Sprintf("%s is removed: %s", c.Path, Brief(c.Old))
	}
	from, to := reports.TrimCommonStart(jsonText(c.Old), jsonText(c.New), briefLimit, "...")
	return fmt.Sprintf("%s changes from %s to %s", c.Path,
		reports.Shorten(from, briefLimit), reports.Shorten(to, briefLimit))
}

// Diff returns the changes from one object to another. It uses the schema, which may be nil, to
// ignore the order in lists of type set or map, and the notation of quantities (1Gi or 1024Mi). It
// ignores the notation of durations and times (1m or 60s) in all strings, because schemas do not
// reliably mark such fields.
func Diff(schema *Schema, from, to Object) []Change {
	return diff(cmp.Or(schema, &Schema{}), nil, from, to)
}

// Except removes the changes whose path is at or below the path of an ignored change.
func Except(changes, ignored []Change) []Change {
	return slices.DeleteFunc(changes, func(c Change) bool {
		return slices.ContainsFunc(ignored, func(other Change) bool { return c.Path.HasPrefix(other.Path) })
	})
}

func diff(schema *Schema, path Path, from, to any) []Change {
	var changes []Change
	oldFields, wasObject := from.(Object)
	newFields, isObject := to.(Object)
	oldItems, wasList := from.([]any)
	newItems, isList := to.([]any)
	switch {
	case wasObject && isObject:
		for _, name := range sets.List(sets.KeySet(oldFields).Union(sets.KeySet(newFields))) {
			changes = append(changes, diff(Property(schema, name), path.Child(name), oldFields[name], newFields[name])...)
		}
	case wasList && isList:
		pairs, isReordered := pair(schema, oldItems, newItems)
		if isReordered && (schema.XListType == nil || *schema.XListType == "atomic") {
			changes = []Change{{Path: path, Old: from, New: to}}
		}
		for i, item := range pairs {
			changes = append(changes, diff(Items(schema), path.Child(Index(i)), item.Old, item.New)...)
		}
	case !IsEquivalent(schema, from, to):
		changes = []Change{{Path: path, Old: from, New: to}}
	}
	return changes
}

// pair matches the items of an old and a new list. It returns each old item with its counterpart in
// the new list (nil if it was removed), followed by the added items. It also reports whether the
// common items changed their order.
func pair(list *Schema, from, to []any) (pairs []Change, isReordered bool) {
	keys := list.XListMapKeys
	if len(keys) == 0 {
		keys = []string{"name"}
	}
	keyOf := func(item any) (key []any) {
		for _, name := range keys {
			if value := (Path{name}).Get(item); value != nil && value != "" {
				key = append(key, value)
			}
		}
		return key
	}
	partners := slices.Repeat([]int{-1}, len(from)) // indexes in to
	match := func(isSame func(a, b any) bool) {
		for i := range from {
			for j := 0; j < len(to) && partners[i] < 0; j++ {
				if !slices.Contains(partners, j) && isSame(from[i], to[j]) {
					partners[i] = j
				}
			}
		}
	}
	match(reflect.DeepEqual)
	match(func(a, b any) bool { return keyOf(a) != nil && reflect.DeepEqual(keyOf(a), keyOf(b)) })
	isReordered = !slices.IsSorted(slices.DeleteFunc(slices.Clone(partners), func(j int) bool { return j < 0 }))
	gotDefaultKey := func(a, b any) bool { return len(keyOf(a)) < len(keyOf(b)) && keepsValues(Items(list), a, b) }
	match(func(a, b any) bool { return gotDefaultKey(a, b) && len(diff(Items(list), nil, a, b)) == 1 })
	match(gotDefaultKey) // and other defaults
	match(func(a, b any) bool { return keyOf(a) == nil && keyOf(b) == nil })
	for i, j := range partners {
		pairs = append(pairs, Change{Old: from[i]})
		if j >= 0 {
			pairs[i].New = to[j]
		}
	}
	for j, item := range to {
		if !slices.Contains(partners, j) {
			pairs = append(pairs, Change{New: item})
		}
	}
	return pairs, isReordered
}

// HasItemLike reports whether a list has an item that is equal to the given one, or has its name.
func HasItemLike(list []any, item any) bool { return slices.ContainsFunc(list, isLike(item)) }

func isLike(item any) func(other any) bool {
	name := Get(item, "name")
	return func(other any) bool {
		return reflect.DeepEqual(item, other) || (name != nil && reflect.DeepEqual(name, Get(other, "name")))
	}
}

// SortAdded returns a copy of the object to, in which the list items that from lacks are sorted. The
// other items keep their positions. If from is nil, all lists are sorted.
func SortAdded(from, to Object) Object {
	sorted := maps.Clone(to)
	for name, value := range to {
		sorted[name] = sortAdded(from[name], value)
	}
	return sorted
}

func sortAdded(from, to any) any {
	switch to := to.(type) {
	case Object:
		oldFields, _ := from.(Object)
		return SortAdded(oldFields, to)
	case []any:
		oldItems, _ := from.([]any)
		return sortAddedItems(oldItems, to)
	}
	return to
}

func sortAddedItems(from, to []any) []any {
	sorted, unmatched := slices.Clone(to), slices.Clone(from)
	var added []any
	var positions []int
	for i, item := range to {
		if old := slices.IndexFunc(unmatched, isLike(item)); old >= 0 {
			sorted[i] = sortAdded(unmatched[old], item)
			unmatched = slices.Delete(unmatched, old, old+1)
		} else {
			added, positions = append(added, sortAdded(nil, item)), append(positions, i)
		}
	}
	// The name comes first, because another field may have a new value each time.
	keyOf := func(item any) string { return jsonText([]any{Get(item, "name"), item}) }
	slices.SortFunc(added, func(a, b any) int { return cmp.Compare(keyOf(a), keyOf(b)) })
	for i, position := range positions {
		sorted[position] = added[i]
	}
	return sorted
}

// keepsValues reports whether the value to could be the result of defaulting the value from: all
// non-zero fields are unchanged. If at least one field is unchanged, strings may also grow or
// change their case, as when nginx becomes nginx:latest.
func keepsValues(schema *Schema, from, to any) bool {
	changes := slices.DeleteFunc(diff(schema, nil, from, to), func(c Change) bool { return IsZero(c.Old) })
	isLost := func(c Change) bool {
		old, wasText := c.Old.(string)
		text, _ := c.New.(string)
		return !wasText || !strings.Contains(strings.ToLower(text), strings.ToLower(old))
	}
	hasUnchanged := len(changes) < len(Path{}.Leaves(from))
	return len(changes) == 0 || (hasUnchanged && !slices.ContainsFunc(changes, isLost))
}

// IsEquivalent reports whether two values are equal, or the same quantity, duration or time.
func IsEquivalent(schema *Schema, a, b any) bool {
	if reflect.DeepEqual(a, b) {
		return true
	}
	x, y := fmt.Sprint(a), fmt.Sprint(b)
	if IsQuantity(schema) {
		return parseAlike(x, y, resource.ParseQuantity, resource.Quantity.Equal)
	}
	_, wasText := a.(string)
	_, isText := b.(string)
	if !wasText || !isText {
		return !wasText && !isText && jsonText(a) == jsonText(b) // such as 1 and 1.0
	}
	return parseAlike(x, y, time.ParseDuration, func(a, b time.Duration) bool { return a == b }) ||
		parseAlike(x, y, func(s string) (time.Time, error) { return time.Parse(time.RFC3339, s) }, time.Time.Equal)
}

// IsQuantity reports whether a schema describes a resource.Quantity. In a built-in kind, such a
// schema allows strings and numbers. In a CRD, it has a pattern that lists the unit suffixes.
func IsQuantity(s *Schema) bool {
	isNumber := func(alternative Schema) bool { return alternative.Type == "number" }
	return slices.ContainsFunc(s.OneOf, isNumber) || (s.XIntOrString && strings.Contains(s.Pattern, "KMGTPE"))
}

func parseAlike[T any](a, b string, parse func(string) (T, error), equal func(a, b T) bool) bool {
	x, errX := parse(a)
	y, errY := parse(b)
	return errX == nil && errY == nil && equal(x, y)
}

// IsZero reports whether a value contains only zero values, which many programs omit.
func IsZero(value any) bool {
	switch value := value.(type) {
	case Object:
		return IsZero(slices.Collect(maps.Values(value)))
	case []any:
		return !slices.ContainsFunc(value, func(item any) bool { return !IsZero(item) })
	}
	return value == nil || reflect.ValueOf(value).IsZero()
}

// Between returns the edits that make one object into another.
func Between(from, to Object) Edits { return between(nil, from, to) }

func between(path Path, from, to any) (edits Edits) {
	oldFields, wasObject := from.(Object)
	newFields, isObject := to.(Object)
	oldItems, _ := from.([]any)
	newItems, _ := to.([]any)
	switch {
	case wasObject && isObject:
		for _, name := range sets.List(sets.KeySet(oldFields).Union(sets.KeySet(newFields))) {
			edits = append(edits, between(path.Child(name), oldFields[name], newFields[name])...)
		}
	case len(oldItems) > 0 && len(oldItems) == len(newItems):
		for i := range oldItems {
			edits = append(edits, between(path.Child(Index(i)), oldItems[i], newItems[i])...)
		}
	case reflect.DeepEqual(from, to):
	case to == nil:
		edits = Edits{{Op: Remove, Path: path}}
	default:
		edits = Edits{{Op: Set, Path: path, Value: to}}
	}
	return edits
}
