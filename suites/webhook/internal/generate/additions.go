package generate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Addition sets one value in a field that an object lacks. Its edit also adds the missing parents
// of the field, with their required fields.
type Addition struct {
	edit.Edit
	// Key identifies the field and the choice of value.
	Key string
	// IsObject means that the value is a struct or a map.
	IsObject bool
	// IsNearTop marks the additions that are also worth sending alone: the first value for a field
	// whose parent exists, or whose path has at most three names, as spec.tls.enabled does.
	IsNearTop bool
}

// The level of an absent field is the number of its parents that are absent too. Fields beyond
// maxLevel get no value.
const (
	maxLevel = 4
	// maxVariedLevel is the last level in which fields get more than one value.
	maxVariedLevel = 2
)

// Additions returns values for the fields of a schema that an object lacks, in batches that can be
// applied at once. The most useful batches come first.
//
// There are two types of batches. One gives a first value to all fields with the same number of
// absent parents; structs get only their required fields. The other gives each field its second
// value, or its third, and so on. Fields of the status are in separate batches.
func Additions(object Object, schema *Schema) (batches [][]Addition) {
	a := collect(object, schema)
	for _, rank := range slices.Sorted(maps.Keys(a.batches)) {
		var content, status []Addition
		for _, added := range a.batches[rank] {
			if added.Field[0] == "status" {
				status = append(status, added)
			} else {
				content = append(content, added)
			}
		}
		batches = append(batches, content, status)
	}
	return slices.DeleteFunc(batches, func(batch []Addition) bool { return batch == nil })
}

// DottedNames returns a batch that puts a name with dots, such as gatehouse-1.example.com, into the
// fields outside the status that may refer to another object, even if they are already set. See
// [Domain] for why such names find bugs.
func DottedNames(object Object, schema *Schema) []Addition { return collect(object, schema).dotted }

func collect(object Object, schema *Schema) *adder {
	a := &adder{root: cmp.Or(schema, &Schema{}), batches: map[int][]Addition{}}
	a.visit(object, a.root, nil)
	return a
}

// adder collects additions.
type adder struct {
	root    *Schema
	batches map[int][]Addition // by priority; the lowest number comes first
	dotted  []Addition
	words   int
}

// absence describes a field that the object lacks, and how to set it.
type absence struct {
	field edit.Path
	level int
	// with returns the edit that gives the field a value.
	with func(value any) edit.Edit
}

// setting returns the edit of at.with, with its Field.
func (at absence) setting(value any) edit.Edit {
	e := at.with(value)
	e.Field = at.field
	return e
}

// directlyAt returns the absence for a field whose parent exists, so that its edit need not add any
// parents.
func directlyAt(path edit.Path) absence {
	with := func(value any) edit.Edit { return edit.Edit{Op: edit.Merge, Path: path, Value: value} }
	return absence{field: path, with: with}
}

// visit walks an existing value and collects additions for the schema's fields that it lacks. In a
// list, it visits only the first item.
func (a *adder) visit(value any, schema *Schema, path edit.Path) {
	switch value := value.(type) {
	case string:
		if len(schema.Enum) == 0 {
			a.addDottedName(directlyAt(path))
		}
	case []any:
		if len(value) > 0 {
			a.visit(value[0], edit.Items(schema), path.Child(edit.Index(0)))
		}
	case Object:
		for _, name := range sortedKeys(schema.Properties) {
			if path := path.Child(name); value[name] == nil && isContent(path) {
				a.fill(name, edit.Property(schema, name), directlyAt(path))
			}
		}
		for _, name := range sortedKeys(value) {
			if isContent(path.Child(name)) {
				a.visit(value[name], edit.Property(schema, name), path.Child(name))
			}
		}
	}
}

// fill adds the values for an absent field, and for the fields inside of it.
func (a *adder) fill(name string, schema *Schema, at absence) {
	switch least := valueOf(name, schema, 0).(type) {
	case []any:
		with := func(item any) edit.Edit { return at.with([]any{item}) }
		a.fill(name, edit.Items(schema), absence{at.field.Child(edit.Index(0)), at.level, with})
	case Object:
		a.add(at, least)
		a.fillInside(name, least, schema, at)
	default:
		var others []any
		if at.level <= maxVariedLevel {
			others = slices.DeleteFunc(slices.Clone(scalars(name, least, schema)), func(v any) bool { return v == least })
			for _, value := range everyday(least, schema) {
				if value != least && !slices.Contains(others, value) {
					others = append(others, value)
				}
			}
		}
		if least == Word {
			a.addDottedName(at)
		}
		// Make each string unique. Otherwise, a value that a webhook drops would seem to have moved
		// to another field with the same value.
		if least == Word && schema.Pattern == "" && len(schema.Enum) == 0 {
			a.words++
			least = fmt.Sprint(Word, a.words)
		}
		a.add(at, append([]any{least}, others...)...)
	}
}

// fillInside adds the values for the optional fields of an absent object, or for one entry of a map.
func (a *adder) fillInside(name string, least Object, schema *Schema, at absence) {
	inside := func(key string) absence {
		with := func(value any) edit.Edit { return at.with(edit.With(least, value, key)) }
		return absence{at.field.Child(key), at.level + 1, with}
	}
	switch {
	case at.level == maxLevel:
	case edit.IsMap(schema):
		a.fill(name, edit.Property(schema, Word), inside(Word))
	case len(schema.Properties) == 0:
		a.add(inside(Word), Word)
	default:
		for _, key := range sortedKeys(schema.Properties) {
			switch least[key].(type) {
			case nil, Object, []any:
				a.fill(key, edit.Property(schema, key), inside(key))
			}
		}
		// Add these last: each of the edits above resets the required fields, and would overwrite
		// the name.
		for _, key := range sortedKeys(least) {
			if least[key] == Word {
				a.addDottedName(inside(key))
			}
		}
	}
}

// add puts each value for a field into its batch. The batches alternate between depth and variety:
// the first value of a field gets an even rank that grows with its level, and its further values
// get odd ranks.
func (a *adder) add(at absence, values ...any) {
	const topDepth = 3
	for i, value := range values {
		rank := 2*i + 1
		if i == 0 {
			rank = 2 * at.level
		}
		added := Addition{Edit: at.setting(value), Key: fmt.Sprint(at.field, " ", i)}
		_, added.IsObject = value.(Object)
		added.IsNearTop = i == 0 && (at.level == 0 || len(at.field.Field()) <= topDepth)
		a.batches[rank] = append(a.batches[rank], added)
	}
}

// addDottedName adds a name with dots for a string field that may refer to another object.
func (a *adder) addDottedName(at absence) {
	if at.level > maxVariedLevel || at.field[0] == "status" || !mayBeReference(at.field, a.root) {
		return
	}
	name := fmt.Sprint(Word, "-", len(a.dotted)+1, Domain)
	a.dotted = append(a.dotted, Addition{Edit: at.setting(name), Key: fmt.Sprint(at.field, " dots")})
}
