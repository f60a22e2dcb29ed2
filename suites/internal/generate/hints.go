package generate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// Hints are the words in the expressions under test. With them, variations change only the fields that
// matter, go deeper, and have the values that matter. A nil *Hints means that nothing is known.
type Hints struct {
	// Names are the names of the fields and the keys that the expressions read.
	Names sets.Set[string]
	// Values are the strings and the integers with which any of them may be compared. ValuesOf has more, for the
	// fields with a name, and under "" for the keys of maps.
	Values   []any
	ValuesOf map[string][]any
}

// reads reports whether a field of an object may matter. All entries of a map do.
func (h *Hints) reads(object *Schema, name string) bool {
	return h == nil || len(object.Properties) == 0 || h.Names.Has(name)
}

// readsAny reports whether the expressions may read a field that the edits change.
func (h *Hints) readsAny(edits Edits) bool {
	return h == nil || slices.ContainsFunc(edits, func(e Edit) bool { return h.Names.HasAll(e.Path.Field()...) })
}

// levels returns how many levels of optional fields an edit adds.
func (h *Hints) levels() int {
	if h == nil {
		return 2
	}
	return 6
}

// valuesLike returns the values for a field that has a string or a number. Strings can contain numbers.
func (h *Hints) valuesLike(name string, like any) []any {
	if h == nil {
		return nil
	}
	_, wantsText := like.(string)
	var values []any
	for _, value := range slices.Concat(h.ValuesOf[name], h.Values) {
		switch number, isNumber := value.(int64); {
		case isNumber && wantsText:
			values = append(values, fmt.Sprint(number), fmt.Sprint(number+1))
		case isNumber:
			values = append(values, number-1, number, number+1)
		case wantsText:
			values = append(values, value)
		}
	}
	return values
}

// keys returns the words that may be keys of maps in objects with a schema.
func (h *Hints) keys(root *Schema) []string {
	if h == nil {
		return nil
	}
	all := sets.List(h.Names.Difference(FieldNames(root)).Delete("metadata", "labels", "annotations", "name",
		"namespace"))
	for _, value := range slices.Concat(h.ValuesOf[""], h.Values) {
		if text, isText := value.(string); isText && text != "" && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}

// FieldNames returns the names of the fields in schemas, at any depth.
func FieldNames(schemas ...*Schema) sets.Set[string] {
	names := sets.New[string]()
	var add func(schema Schema)
	add = func(schema Schema) {
		for name, field := range schema.Properties {
			names.Insert(name)
			add(field)
		}
		if schema.Items != nil && schema.Items.Schema != nil {
			add(*schema.Items.Schema)
		}
		if entries := schema.AdditionalProperties; entries != nil && entries.Schema != nil {
			add(*entries.Schema)
		}
	}
	for _, schema := range schemas {
		add(*schema)
	}
	return names
}

// Fields returns the fields of a schema that an object has and that the expressions read.
func (h *Hints) Fields(schema *Schema, object Object) []string {
	return slices.DeleteFunc(Fields(schema, object), func(field string) bool {
		return h != nil && !h.Names.HasAll(strings.Split(field, ".")...)
	})
}

// varyMetadata adds labels, annotations and names with the words of the hints.
func (v *variator) varyMetadata(object Object) {
	if v.hints == nil {
		return
	}
	texts := v.hints.valuesLike("name", word)
	for _, name := range []string{"labels", "annotations"} {
		for _, key := range v.keys {
			path := Path{"metadata", name, key}
			if v.hints.Names.Has(name) {
				v.set(1, path, path.Get(object), word)
				v.set(6, path, path.Get(object), texts...)
			}
		}
	}
	for _, path := range []Path{{"metadata", "name"}, {"metadata", "namespace"}} {
		if v.hints.Names.HasAll(path...) {
			v.set(5, path, path.Get(object), texts...)
		}
	}
}

// SchemaAt returns the schema of a field, or an empty schema.
func SchemaAt(schema *Schema, path Path) *Schema {
	for _, name := range path {
		if schema.Type == "array" {
			schema = items(schema)
		} else {
			schema = property(schema, name)
		}
	}
	return schema
}

// Example returns a value that fits the schema of a field. A list has an item. The value for a string
// about which nothing is known is also a number.
func Example(name string, schema *Schema) any {
	value := valueOf(name, schema, 0)
	if list, isList := value.([]any); isList && len(list) == 0 {
		return []any{valueOf(name, items(schema), 0)}
	}
	if schema.Type == "" || value == word && schema.Pattern == "" && schema.MinLength == nil {
		return "1"
	}
	return value
}

// Collections returns the paths of the lists and the maps of an object that the expressions read.
func (h *Hints) Collections(object Object, schema *Schema) []Path {
	var found []Path
	var visit func(value any, path Path)
	visit = func(value any, path Path) {
		at := SchemaAt(schema, path)
		if list, _ := value.([]any); len(list) > 0 {
			found = append(found, path)
			visit(list[0], path.Child("0"))
		}
		fields, _ := value.(Object)
		if len(fields) > 0 && len(at.Properties) == 0 && !slices.Equal(path, Path{"metadata"}) {
			found = append(found, path)
		}
		for _, name := range sortedKeys(fields) {
			if h == nil || h.Names.Has(name) {
				visit(fields[name], path.Child(name))
			}
		}
	}
	visit(object, nil)
	return found
}

// Duplicates returns edits that repeat the first item of each list in ways that a schema cannot forbid: with its
// name in upper case, and in the other lists of the same object.
func Duplicates(object Object, schema *Schema) []Edits {
	var all []Edits
	for _, path := range (*Hints)(nil).Collections(object, schema) {
		if len(path) == 0 { // the schema has no properties
			continue
		}
		item, parent := path.Child("0").Get(object), path[:len(path)-1]
		name, hasName := Path{"name"}.Get(item).(string)
		if !hasName || !isContent(path) {
			continue
		}
		all = append(all, Edits{{Append, path, With(item.(Object), strings.ToUpper(name), "name")}})
		siblings, fields := SchemaAt(schema, parent).Properties, sortedKeys(items(SchemaAt(schema, path)).Properties)
		for _, other := range sortedKeys(siblings) {
			if other != path[len(path)-1] && slices.Equal(sortedKeys(items(new(siblings[other])).Properties), fields) {
				all = append(all, Edits{{Append, parent.Child(other), item}})
			}
		}
	}
	return all
}

// Enlarged returns an object in which a list or a map that is not empty has a number of different
// entries, or as many as the schema allows. It also returns this number.
func Enlarged(object Object, schema *Schema, path Path, size int) (Object, int) {
	at := SchemaAt(schema, path)
	if limit := cmp.Or(at.MaxItems, at.MaxProperties); limit != nil {
		size = int(min(int64(size), *limit))
	}
	if list, isList := path.Get(object).([]any); isList {
		for list = slices.Clone(list); len(list) < size; {
			list = append(list, numbered(list[0], len(list)))
		}
		return With(object, list, path...), size
	}
	entries := maps.Clone(path.Get(object).(Object))
	first := sortedKeys(entries)[0]
	for i := 0; len(entries) < size; i++ {
		entries[first+strconv.Itoa(i)] = numbered(entries[first], i)
	}
	return With(object, entries, path...), size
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
