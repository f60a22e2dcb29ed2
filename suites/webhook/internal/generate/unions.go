package generate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file is for unions: structs in which only one of several fields may be set.

// Replacement switches a union to another member: it adds an absent struct and removes a sibling
// field, such as hostPath in place of emptyDir in a volume.
type Replacement struct {
	// Added and Removed are the paths of the two fields.
	Added, Removed edit.Path
	// Minimal gives the struct its required fields. Filled also gives it its optional scalars.
	Minimal, Filled edit.Edits
}

// Replacements returns a replacement for each optional field beside an added struct. It returns nil
// for other additions, and if the object lacks the parent of the struct.
func Replacements(object Object, root *Schema, added Addition) (all []Replacement) {
	if !added.IsObject || !slices.Equal(added.Field.Field(), added.Path.Field()) {
		return nil
	}
	parent, name := added.Path[:len(added.Path)-1], added.Path[len(added.Path)-1]
	schema := edit.SchemaAt(root, parent)
	siblings, _ := parent.Get(object).(Object)
	filled := added.Edit
	filled.Value = withScalars(added.Value, edit.Property(schema, name))
	for _, sibling := range sortedKeys(siblings) {
		if slices.Contains(schema.Required, sibling) || !isContent(parent.Child(sibling)) {
			continue
		}
		others := append(edit.Edits{{Op: edit.Remove, Path: parent.Child(sibling)}},
			switchDiscriminator(siblings, schema, sibling, name).Inside(parent...)...)
		all = append(all, Replacement{
			Added: added.Path, Removed: parent.Child(sibling),
			Minimal: append(edit.Edits{added.Edit}, others...), Filled: append(edit.Edits{filled}, others...),
		})
	}
	return all
}

// withScalars returns a copy of a struct in which every absent scalar field is set. For a list, it
// returns a list with such a copy of the first item.
func withScalars(value any, schema *Schema) any {
	if items, isList := value.([]any); isList {
		return []any{withScalars(items[0], edit.Items(schema))}
	}
	fields := maps.Clone(value.(Object))
	for name, property := range schema.Properties {
		if fields[name] == nil && property.Type != "object" && property.Type != "array" {
			fields[name] = valueOf(name, &property, 0)
		}
	}
	return fields
}

// switchDiscriminator returns the edit that changes a union's discriminator from the member current
// to the member next. A discriminator is a field that names the member in use, as "type: Pods"
// names the field pods. It returns nil if the union has none.
func switchDiscriminator(union Object, schema *Schema, current, next string) edit.Edits {
	names := func(member string) func(any) bool {
		return func(value any) bool { return strings.EqualFold(fmt.Sprint(value), member) }
	}
	for _, field := range sortedKeys(union) {
		if field == current || !names(current)(union[field]) {
			continue
		}
		values := alternatives(edit.Property(schema, field))
		if union[field] != current {
			first, size := utf8.DecodeRuneInString(next)
			values = append(values, string(unicode.ToUpper(first))+next[size:])
		}
		values = append(values, next)
		return edit.Edits{{Op: edit.Set, Path: edit.Path{field}, Value: values[slices.IndexFunc(values, names(next))]}}
	}
	return nil
}
