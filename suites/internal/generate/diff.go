package generate

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
)

// Change is a difference between two objects. Old is nil if a field or a list item was added, and
// New is nil if it was removed. Indexes in Path are those of the old object.
type Change struct {
	Path     Path
	Old, New any
}

// String describes the change, such as "spec.replicas changes from 1 to 2".
func (c Change) String() string {
	switch {
	case c.Old == nil:
		return fmt.Sprintf("%s is added: %s", c.Path, Brief(c.New))
	case c.New == nil:
		return fmt.Sprintf("%s is removed: %s", c.Path, Brief(c.Old))
	}
	return fmt.Sprintf("%s changes from %s to %s", c.Path, Brief(c.Old), Brief(c.New))
}

// Diff returns the changes from one object to another. It ignores the order of lists, and how
// quantities and durations are written.
func Diff(from, to Object) []Change { return diff(nil, from, to) }

// Changes is like Diff, but omits the changes in the fields of other changes.
func Changes(from, to Object, ignored []Change) []Change {
	return slices.DeleteFunc(Diff(from, to), func(c Change) bool {
		return slices.ContainsFunc(ignored, func(other Change) bool { return c.Path.HasPrefix(other.Path) })
	})
}

func diff(path Path, from, to any) []Change {
	var changes []Change
	oldFields, wasObject := from.(Object)
	newFields, isObject := to.(Object)
	oldItems, wasList := from.([]any)
	newItems, isList := to.([]any)
	switch {
	case wasObject && isObject:
		all := maps.Clone(newFields)
		if all == nil {
			all = Object{}
		}
		maps.Copy(all, oldFields)
		for _, name := range sortedKeys(all) {
			changes = append(changes, diff(path.Child(name), oldFields[name], newFields[name])...)
		}
	case wasList && isList:
		for i, item := range pair(oldItems, newItems) {
			changes = append(changes, diff(path.Child(strconv.Itoa(i)), item.Old, item.New)...)
		}
	case !isEquivalent(from, to):
		changes = []Change{{path, from, to}}
	}
	return changes
}

// pair returns each old item with the new item that it has become, followed by the added items.
func pair(from, to []any) []Change {
	pairs, rest := make([]Change, len(from)), slices.Clone(to)
	nameOf := Path{"name"}.Get
	for _, isSame := range []func(a, b any) bool{
		reflect.DeepEqual,
		func(a, b any) bool { return nameOf(a) != nil && reflect.DeepEqual(nameOf(a), nameOf(b)) },
		func(a, b any) bool { return nameOf(a) == nil && nameOf(b) == nil },
	} {
		for i, item := range from {
			pairs[i].Old = item
			j := slices.IndexFunc(rest, func(other any) bool { return isSame(item, other) })
			if pairs[i].New == nil && j >= 0 {
				pairs[i].New = rest[j]
				rest = slices.Delete(rest, j, j+1)
			}
		}
	}
	for _, item := range rest {
		pairs = append(pairs, Change{New: item})
	}
	return pairs
}

// isEquivalent reports whether two values are equal, or the same quantity, duration or time.
func isEquivalent(a, b any) bool {
	if reflect.DeepEqual(a, b) {
		return true
	}
	x, y := fmt.Sprint(a), fmt.Sprint(b)
	return parseAlike(x, y, resource.ParseQuantity, resource.Quantity.Equal) ||
		parseAlike(x, y, time.ParseDuration, func(a, b time.Duration) bool { return a == b }) ||
		parseAlike(x, y, func(s string) (time.Time, error) { return time.Parse(time.RFC3339, s) }, time.Time.Equal)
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
		return !slices.ContainsFunc(sortedKeys(value), func(name string) bool { return !IsZero(value[name]) })
	case []any:
		return !slices.ContainsFunc(value, func(item any) bool { return !IsZero(item) })
	}
	return value == nil || reflect.ValueOf(value).IsZero()
}

// MergePatch returns the JSON merge patch that makes one object into another.
func MergePatch(from, to Object) Object {
	patch := Object{}
	for name := range from {
		if _, isKept := to[name]; !isKept {
			patch[name] = nil
		}
	}
	for name, value := range to {
		before, wasObject := from[name].(Object)
		switch after, isObject := value.(Object); {
		case reflect.DeepEqual(from[name], value):
		case wasObject && isObject:
			patch[name] = MergePatch(before, after)
		default:
			patch[name] = value
		}
	}
	return patch
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
