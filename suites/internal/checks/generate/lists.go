package generate

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// listsIn returns the paths of the lists in a value that are not empty, also inside their first items.
func listsIn(value any, path edit.Path) (found []edit.Path) {
	if list, _ := value.([]any); len(list) > 0 {
		return append([]edit.Path{path}, listsIn(list[0], path.Child(edit.Index(0)))...)
	}
	fields, _ := value.(Object)
	for _, name := range sortedKeys(fields) {
		found = append(found, listsIn(fields[name], path.Child(name))...)
	}
	return found
}

// Duplicates returns edits that repeat the first item of each list in ways that a schema cannot forbid: with its
// name in upper case, and in the other lists of the same object.
func Duplicates(object Object, schema *Schema) []edit.Edits {
	var all []edit.Edits
	for _, path := range listsIn(object, nil) {
		item, parent := path.Child(edit.Index(0)).Get(object), path[:len(path)-1]
		name, hasName := edit.Path{"name"}.Get(item).(string)
		if !hasName || !isContent(path) {
			continue
		}
		all = append(all, edit.Edits{{Op: edit.Append, Path: path, Value: edit.With(item.(Object), strings.ToUpper(name), "name")}})
		siblings := edit.SchemaAt(schema, parent).Properties
		fields := sortedKeys(edit.Items(edit.SchemaAt(schema, path)).Properties)
		for _, other := range sortedKeys(siblings) {
			hasSameItems := slices.Equal(sortedKeys(edit.Items(new(siblings[other])).Properties), fields)
			if other != path[len(path)-1] && hasSameItems {
				all = append(all, edit.Edits{{Op: edit.Append, Path: parent.Child(other), Value: item}})
			}
		}
	}
	return all
}

// Enlarged returns an object in which a list or a map that is not empty has a number of different
// entries, or as many as the schema allows. It also returns this number.
func Enlarged(object Object, schema *Schema, path edit.Path, size int) (Object, int) {
	at := edit.SchemaAt(schema, path)
	if limit := cmp.Or(at.MaxItems, at.MaxProperties); limit != nil {
		size = int(min(int64(size), *limit))
	}
	if list, isList := path.Get(object).([]any); isList {
		for list = slices.Clone(list); len(list) < size; {
			list = append(list, numbered(list[0], len(list)))
		}
		return edit.With(object, list, path...), size
	}
	entries := maps.Clone(path.Get(object).(Object))
	first := sortedKeys(entries)[0]
	for i := 0; len(entries) < size; i++ {
		entries[first+strconv.Itoa(i)] = numbered(entries[first], i)
	}
	return edit.With(object, entries, path...), size
}

// numbered returns a copy of an entry that differs from the copies with other numbers.
func numbered(entry any, number int) any {
	switch entry := entry.(type) {
	case string:
		return entry + strconv.Itoa(number)
	case int64:
		return entry + int64(number)
	case Object:
		fields := maps.Clone(entry)
		for name, value := range fields {
			if slices.Contains(identifiers, name) || strings.HasSuffix(strings.ToLower(name), "port") {
				fields[name] = numbered(value, number)
			}
		}
		return fields
	}
	return entry
}
