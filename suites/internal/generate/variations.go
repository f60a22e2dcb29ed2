package generate

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// Variations returns edits of an object, the most useful ones first: the entries of values.yaml, then
// removals of fields and other values for them, and the fields of the schema that the object lacks.
// The schema may be nil. API servers reject some of the results.
func Variations(object Object, schema *Schema) []Edits {
	return (*Hints)(nil).Variations(object, schema)
}

// Variations is like the function Variations, but follows the hints.
func (h *Hints) Variations(object Object, schema *Schema) []Edits {
	root := cmp.Or(schema, &Schema{})
	v := &variator{hints: h, keys: h.keys(root)}
	for _, edits := range slices.Concat(table().Metadata, table().Kinds[fmt.Sprint(object["kind"])]) {
		if h.readsAny(edits) {
			v.found = append(v.found, variation{edits: edits})
		}
	}
	for _, name := range []string{"annotations", "labels"} {
		entries, _ := Path{"metadata", name}.Get(object).(Object)
		if h != nil && !h.Names.Has(name) {
			continue
		}
		if len(entries) > 0 {
			v.add(0, Remove, Path{"metadata", name}, nil)
		}
		for _, key := range sortedKeys(entries) { // API servers hardly validate the values
			v.add(1, Remove, Path{"metadata", name, key}, nil)
			v.set(2, Path{"metadata", name, key}, entries[key], "", word, fmt.Sprint(entries[key], ","))
		}
	}
	v.varyMetadata(object)
	if h.reads(root, "status") {
		v.addConditions(root)
	}
	v.vary(object, root, nil)
	return v.sorted()
}

// variator collects variations.
type variator struct {
	hints *Hints
	keys  []string // of maps, from the hints
	found []variation
}

// variation is a list of edits with a cost. A higher cost means that it shows fewer faults.
type variation struct {
	edits Edits
	cost  int
}

// sorted returns the edits, those with the lowest cost first.
func (v *variator) sorted() []Edits {
	slices.SortStableFunc(v.found, func(a, b variation) int { return a.cost - b.cost })
	all := make([]Edits, len(v.found))
	for i, found := range v.found {
		all[i] = found.edits
	}
	return all
}

func (v *variator) add(cost int, op Op, path Path, value any) {
	v.found = append(v.found, variation{Edits{{op, path, value}}, cost})
}

// set adds an edit for each of the values that differs from the current one.
func (v *variator) set(cost int, path Path, current any, values ...any) {
	for _, value := range values {
		if !reflect.DeepEqual(value, current) {
			v.add(cost, Set, path, value)
		}
	}
}

// isContent reports whether a field is one of those that a kind defines, such as spec.
func isContent(path Path) bool {
	return !slices.Contains([]string{"apiVersion", "kind", "metadata"}, path[0])
}

// vary adds the variations of the fields of an object.
func (v *variator) vary(fields Object, schema *Schema, path Path) {
	depth := len(path.Field())
	if _, isPod := fields["containers"].([]any); isPod {
		for _, edits := range table().Pod {
			edits = slices.Clone(edits)
			for i := range edits {
				edits[i].Path = path.Child(edits[i].Path...)
			}
			if v.hints.readsAny(edits) {
				v.found = append(v.found, variation{edits, depth / 2})
			}
		}
	}
	for _, name := range sortedKeys(fields) {
		if path := path.Child(name); isContent(path) && v.hints.reads(schema, name) {
			v.add(depth/2, Remove, path, nil)
			v.varyValue(fields[name], property(schema, name), path)
		}
	}
	for _, name := range slices.Concat(sortedKeys(schema.Properties), v.keysOf(schema)) {
		if path := path.Child(name); fields[name] == nil && isContent(path) && v.hints.reads(schema, name) {
			for _, added := range v.additions(name, property(schema, name), v.hints.levels()) {
				v.add(depth+added.cost, Set, path, added.value)
			}
		}
	}
}

// keysOf returns the keys to try in an object, if it is a map.
func (v *variator) keysOf(schema *Schema) []string {
	if schema.AdditionalProperties == nil {
		return nil
	}
	return v.keys
}

// varyValue adds the variations of a value that the object has.
func (v *variator) varyValue(value any, schema *Schema, path Path) {
	cost := len(path.Field()) - 1
	switch value := value.(type) {
	case Object:
		v.set(cost, path, value, Object{})
		v.vary(value, schema, path)
	case []any:
		if len(value) == 0 {
			return
		}
		v.add(cost/2, Append, path, renamed(value[len(value)-1]))
		v.set(cost, path, value, []any{})
		if v.hints != nil { // many rules are about duplicates
			v.add(cost, Append, path, value[0])
		}
		if schema.Type == "" { // API servers accept null only where there is no schema
			v.add(cost+1, Append, path, nil)
		}
		reversed := slices.Clone(value)
		slices.Reverse(reversed)
		v.set(cost+1, path, value, reversed)
		for _, i := range slices.Compact([]int{0, len(value) - 1}) {
			if len(value) > 1 {
				v.add(cost, Remove, path.Child(strconv.Itoa(i)), nil)
			}
			v.varyValue(value[i], items(schema), path.Child(strconv.Itoa(i)))
		}
	default:
		field := path.Field()
		v.set(cost, path, value, scalars(field[len(field)-1], value, schema)...)
		for _, hinted := range v.hinted(field[len(field)-1], value, schema) {
			v.set(cost+1, path, value, hinted)
			if text, isText := value.(string); isText && len(v.hints.ValuesOf) > 0 { // rules look for parts, too
				v.set(cost+2, path, value, fmt.Sprint(text, hinted))
			}
		}
	}
}

// hinted returns the values of the hints for a field, unless it has only a few possible values.
func (v *variator) hinted(name string, like any, schema *Schema) []any {
	if _, isBool := like.(bool); isBool || len(schema.Enum) > 0 {
		return nil
	}
	if schema.XIntOrString || len(schema.OneOf) > 0 { // such as a quantity
		like = word
	}
	return v.hints.valuesLike(name, like)
}

// scalars returns values of the same type as like for a field: the listed, zero and boundary values.
func scalars(name string, like any, schema *Schema) []any {
	if listed := alternatives(schema); len(listed) > 0 {
		return listed
	}
	switch like.(type) {
	case bool:
		return []any{true, false}
	case string:
		if formats[schema.Format] != "" {
			return []any{stringOf(schema)}
		}
		return slices.Concat(wellKnown(name), []any{"", stringOf(schema)})
	}
	values := []any{int64(0), int64(-1), int64(1)}
	if strings.HasSuffix(strings.ToLower(name), "replicas") { // webhooks may require an odd number, or limit it
		values = append(values, int64(2), int64(100))
	}
	for _, bound := range []*float64{schema.Minimum, schema.Maximum} {
		if bound != nil && *bound > 1 && *bound < 1<<53 {
			values = append(values, int64(*bound))
		}
	}
	return values
}

// addition is a value for an absent field.
type addition struct {
	value any
	cost  int
}

// additions returns values for an absent field. Objects have only their required fields, or one more
// in each of some levels.
func (v *variator) additions(name string, schema *Schema, levels int) []addition {
	var found []addition
	switch least := valueOf(name, schema, 0).(type) {
	case []any:
		for _, item := range v.additions(name, items(schema), levels) {
			found = append(found, addition{[]any{item.value}, item.cost})
		}
	case Object:
		found = append(found, addition{least, 0})
		if entries := schema.AdditionalProperties; entries != nil && entries.Schema != nil {
			found = append(found, addition{Object{word: valueOf(name, entries.Schema, 0)}, 0})
		} else if len(schema.Properties) == 0 {
			found = append(found, addition{Object{word: word}, 0})
		}
		for _, inner := range slices.Concat(sortedKeys(schema.Properties), v.keysOf(schema)) {
			if least[inner] != nil && v.hints == nil || levels == 0 || !v.hints.reads(schema, inner) {
				continue
			}
			for _, added := range v.additions(inner, property(schema, inner), levels-1) {
				fields := maps.Clone(least)
				fields[inner] = added.value
				found = append(found, addition{fields, added.cost + 2})
			}
		}
	default:
		found = append(found, addition{least, 0})
		for _, other := range scalars(name, least, schema) {
			if other != least {
				found = append(found, addition{other, 2 - min(len(schema.Enum), 2)})
			}
		}
		for _, other := range v.hinted(name, least, schema) {
			found = append(found, addition{other, 3})
		}
	}
	return found
}

// comparedType matches the type of a condition in a validation rule.
var comparedType = regexp.MustCompile(`conditions\.\w+\(\w+,\s*\w+\.type\s*==\s*['"](\w+)`)

// addConditions adds a status for each common type of condition, and for those that the schema names.
func (v *variator) addConditions(schema *Schema) {
	types := slices.Clone(table().Conditions)
	for _, validation := range schema.XValidations {
		if match := comparedType.FindStringSubmatch(validation.Rule); match != nil {
			types = append(types, match[1])
		}
	}
	for _, name := range types {
		if status := Status(schema, name); len(status) > 0 {
			v.add(0, Set, Path{"status"}, status)
		}
	}
}

// Status returns the smallest status in which a condition is true. It is empty if the schema of the
// object has no conditions.
func Status(schema *Schema, conditionType string) Object {
	schema = property(cmp.Or(schema, &Schema{}), "status")
	condition, _ := valueOf("", items(property(schema, "conditions")), 0).(Object)
	if property(items(property(schema, "conditions")), "type").Type != "string" {
		return Object{}
	}
	condition["type"], condition["status"] = conditionType, "True"
	return With(objectOf(schema, 0), []any{condition}, "conditions")
}

// identifiers are the fields by which programs recognize the items of a list, besides ports.
var identifiers = []string{"name", "key", "mountPath"}

// renamed returns a copy of a list item with other names and ports, by which programs recognize items.
func renamed(item any) any {
	fields, isObject := item.(Object)
	if !isObject {
		return item
	}
	fields = maps.Clone(fields)
	for name, value := range fields {
		switch value := value.(type) {
		case string:
			if slices.Contains(identifiers, name) {
				fields[name] = "user-" + value
				if strings.HasPrefix(value, "/") {
					fields[name] = "/user" + value
				}
			}
		case int64:
			if strings.HasSuffix(strings.ToLower(name), "port") {
				fields[name] = value + 1000
			}
		case []any:
			if name == "ports" {
				delete(fields, name)
			}
		}
	}
	return fields
}

// InMutatedFields returns edits of an object in the fields that admission adds to it: a list with an item of
// the user, an item with another value, and an object that has only a part of its defaults.
func InMutatedFields(object, mutated Object) []Edits {
	v := &variator{}
	addItem := func(list Path, item any) {
		v.add(0, Append, list, renamed(item))
		if _, hasValue := (Path{"value"}).Get(item).(string); hasValue {
			v.add(0, Append, list, With(item.(Object), word, "value"))
		}
	}
	for _, change := range Diff(object, mutated) {
		if change.Old != nil || !isContent(change.Path) {
			continue
		}
		last := len(change.Path) - 1
		if isIndex(change.Path[last]) {
			addItem(change.Path[:last], change.New)
			continue
		}
		switch added := change.New.(type) {
		case []any:
			for _, item := range added {
				addItem(change.Path, item)
			}
		case Object:
			for _, name := range sortedKeys(added) {
				v.add(0, Set, change.Path, Without(added, name))
			}
		}
	}
	return v.sorted()
}

// ValuesOf returns edits that give an object the values of another one: all at once, and each label,
// annotation and field of the spec alone.
func ValuesOf(object, other Object) []Edits {
	var all Edits
	add := func(path Path) {
		if value := path.Get(other); value == nil && path.Get(object) != nil {
			all = append(all, Edit{Op: Remove, Path: path})
		} else if !reflect.DeepEqual(value, path.Get(object)) {
			all = append(all, Edit{Set, path, value})
		}
	}
	parents := []Path{{"metadata", "labels"}, {"metadata", "annotations"}}
	for _, name := range sets.List(sets.KeySet(object).Union(sets.KeySet(other))) {
		if name != "status" && isContent(Path{name}) {
			parents = append(parents, Path{name})
		}
	}
	for _, parent := range parents {
		own, _ := parent.Get(object).(Object)
		others, _ := parent.Get(other).(Object)
		if own == nil && others == nil {
			add(parent)
		}
		for _, name := range sets.List(sets.KeySet(own).Union(sets.KeySet(others))) {
			add(parent.Child(name))
		}
	}
	var each []Edits
	for _, e := range all {
		each = append(each, Edits{e})
	}
	if len(all) > 1 {
		each = append(each, all)
	}
	return each
}

// Fields returns the fields of a schema that an object has, or all of them if the object is nil.
func Fields(schema *Schema, object any) []string {
	var found []string
	list, _ := object.([]any)
	for _, item := range list {
		if item != nil {
			found = append(found, Fields(items(schema), item)...)
		}
	}
	if object == nil && schema.Type == "array" {
		return Fields(items(schema), nil)
	}
	fields, _ := object.(Object)
	for name, property := range schema.Properties {
		if object == nil || fields[name] != nil {
			found = append(found, name)
			for _, inner := range Fields(&property, fields[name]) {
				found = append(found, name+"."+inner)
			}
		}
	}
	return found
}
