package generate

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

type (
	// Object is a Kubernetes object as decoded JSON.
	Object = edit.Object
	// Schema is the schema of an object or of a field.
	Schema = edit.Schema
)

// Variations returns edits of an object, the most useful ones first: the entries of values.yaml,
// then removals of fields and other values for them. [Additions] covers the fields that the object
// lacks. The schema may be nil. API servers reject some of the results.
func Variations(object Object, schema *Schema) []edit.Edits {
	root, v := cmp.Or(schema, &Schema{}), &variator{object: object}
	for _, edits := range slices.Concat(table().Metadata, table().Kinds[fmt.Sprint(object["kind"])]) {
		v.found = append(v.found, variation{edits: edits})
	}
	for _, name := range []string{"annotations", "labels"} {
		entries, _ := edit.Path{"metadata", name}.Get(object).(Object)
		if len(entries) > 0 {
			v.add(0, edit.Remove, edit.Path{"metadata", name}, nil)
		}
		for _, key := range sortedKeys(entries) { // API servers hardly validate the values
			v.add(1, edit.Remove, edit.Path{"metadata", name, key}, nil)
			v.set(1, edit.Path{"metadata", name, key}, entries[key], "", Word, fmt.Sprint(entries[key], ","))
		}
	}
	v.addConditions(root)
	v.vary(object, root, nil)
	return v.sorted()
}

// FirstRemovals returns the few most useful variations that only remove a field.
func FirstRemovals(object Object) []edit.Edits {
	const limit = 4
	removals := slices.DeleteFunc(Variations(object, nil), func(edits edit.Edits) bool {
		return edits[0].Op != edit.Remove || len(edits) > 1
	})
	return removals[:min(len(removals), limit)]
}

// podEdits returns the pod edits of values.yaml, relocated to path. It returns nil unless fields,
// the object at path, looks like a pod spec.
func podEdits(fields Object, path edit.Path) (all []edit.Edits) {
	if _, isPod := fields["containers"].([]any); !isPod {
		return nil
	}
	for _, edits := range table().Pod {
		all = append(all, withExistingRemovals(edits, fields).Inside(path...))
	}
	return all
}

// withExistingRemovals returns edits in which each removal is repeated for all list items of an
// object that have its field. It leaves out the removals of absent fields.
func withExistingRemovals(edits edit.Edits, object Object) (fitted edit.Edits) {
	for _, e := range edits {
		if e.Op != edit.Remove {
			fitted = append(fitted, e)
			continue
		}
		for _, path := range e.Path.InAllItems(object) {
			if path.Get(object) != nil {
				fitted = append(fitted, edit.Edit{Op: edit.Remove, Path: path})
			}
		}
	}
	return fitted
}

// variator collects variations.
type variator struct {
	object Object
	found  []variation
	// pod is the path of the last spec of a pod that was visited.
	pod edit.Path
}

// depth returns the number of field names in a path. Inside a pod template, it counts as if the
// object were a Pod, so that a field gets the same priority in every kind of workload.
func (v *variator) depth(path edit.Path) int {
	if len(v.pod) > 0 && path.HasPrefix(v.pod) {
		return 1 + len(path[len(v.pod):].Field())
	}
	return len(path.Field())
}

// variation is a list of edits with a cost, by which variations are sorted. A higher cost means
// that the edits are less likely to find a bug.
type variation struct {
	edits edit.Edits
	cost  int
}

// sorted returns the edits, those with the lowest cost first.
func (v *variator) sorted() []edit.Edits {
	slices.SortStableFunc(v.found, func(a, b variation) int { return a.cost - b.cost })
	all := make([]edit.Edits, len(v.found))
	for i, found := range v.found {
		all[i] = found.edits
	}
	return all
}

func (v *variator) add(cost int, op edit.Op, path edit.Path, value any) {
	v.found = append(v.found, variation{edit.Edits{{Op: op, Path: path, Value: value}}, cost})
}

// set adds an edit for each of the values that differs from the current one.
func (v *variator) set(cost int, path edit.Path, current any, values ...any) {
	for _, value := range values {
		if !reflect.DeepEqual(value, current) {
			v.add(cost, edit.Set, path, value)
		}
	}
}

// isContent reports whether a field is one of those that a kind defines, such as spec.
func isContent(path edit.Path) bool {
	return !slices.Contains([]string{"apiVersion", "kind", "metadata"}, path[0])
}

// vary adds the variations of the fields of an object.
func (v *variator) vary(fields Object, schema *Schema, path edit.Path) {
	ofPod := podEdits(fields, path)
	if ofPod != nil {
		v.pod = path
	}
	depth := v.depth(path)
	for _, edits := range ofPod {
		v.found = append(v.found, variation{edits, depth / 2})
	}
	for _, name := range sortedKeys(fields) {
		field := path.Child(name)
		if !isContent(field) {
			continue
		}
		if !isImplied(nameOf(path), name) {
			v.add(depth/2, edit.Remove, field, nil)
		}
		v.varyValue(fields[name], edit.Property(schema, name), field)
	}
}

// nameOf returns the name of the field at a path, or that of its list. It is "" for the whole object.
func nameOf(path edit.Path) string {
	if field := path.Field(); len(field) > 0 {
		return field[len(field)-1]
	}
	return ""
}

// varyValue adds the variations of a value that the object has.
func (v *variator) varyValue(value any, schema *Schema, path edit.Path) {
	cost := v.depth(path) - 1
	switch value := value.(type) {
	case Object:
		emptied := maps.Clone(value)
		maps.DeleteFunc(emptied, func(name string, _ any) bool { return !isImplied(nameOf(path), name) })
		v.set(cost, path, value, emptied)
		v.vary(value, schema, path)
	case []any:
		if len(value) == 0 {
			return
		}
		v.add(cost/2, edit.Append, path, renamed(value[len(value)-1]))
		v.set(cost, path, value, []any{})
		if schema.Type == "" { // API servers accept null only where there is no schema
			v.add(cost+1, edit.Append, path, nil)
		}
		reversed := slices.Clone(value)
		slices.Reverse(reversed)
		v.set(cost+1, path, value, reversed)
		for _, i := range slices.Compact([]int{0, len(value) - 1}) {
			if len(value) > 1 {
				v.add(cost, edit.Remove, path.Child(edit.Index(i)), nil)
			}
			v.varyValue(value[i], edit.Items(schema), path.Child(edit.Index(i)))
		}
	default:
		if _, isInteger := value.(int64); isInteger { // programs often take 0 for an absent value
			v.set(0, path, value, int64(0))
		}
		for _, other := range everyday(value, schema) { // upper bounds are among the most common validations
			v.found = append(v.found, variation{v.withinLimit(path, other), min(cost, 1)})
		}
		if image, isText := value.(string); isText && strings.HasSuffix(strings.ToLower(nameOf(path)), "image") {
			v.set(min(cost, 1), path, value, withoutTag(image))
		}
		v.set(cost, path, value, scalars(nameOf(path), value, schema)...)
	}
}

// withoutTag returns the name of an image without its tag and its digest. Unlike another image, it
// still passes a webhook's check of the registry.
func withoutTag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if colon := strings.LastIndex(image, ":"); colon > strings.LastIndex(image, "/") {
		return image[:colon]
	}
	return image
}

// withinLimit returns the edits that set a field. If the field is a resource request that has a
// limit, they set the limit to the same value, so that the request does not exceed it.
func (v *variator) withinLimit(path edit.Path, value any) edit.Edits {
	edits := edit.Edits{{Op: edit.Set, Path: path, Value: value}}
	if n := len(path); n > 2 && path[n-2] == "requests" {
		if limit := path[:n-2].Child("limits", path[n-1]); limit.Get(v.object) != nil {
			edits = append(edits, edit.Edit{Op: edit.Set, Path: limit, Value: value})
		}
	}
	return edits
}

// comparedType extracts the condition type from a CRD validation rule such as
// conditions.exists(c, c.type == 'Ready').
var comparedType = regexp.MustCompile(`conditions\.\w+\(\w+,\s*\w+\.type\s*==\s*['"](\w+)`)

// addConditions adds a variation that sets a status condition, for each type in values.yaml and
// each type that a top-level CRD validation rule mentions.
func (v *variator) addConditions(schema *Schema) {
	types := slices.Clone(table().Conditions)
	for _, validation := range schema.XValidations {
		if match := comparedType.FindStringSubmatch(validation.Rule); match != nil {
			types = append(types, match[1])
		}
	}
	for _, name := range types {
		if status := Status(schema, name); len(status) > 0 {
			v.add(0, edit.Set, edit.Path{"status"}, status)
		}
	}
}

// Status returns the smallest status in which a condition is true. It is empty if the schema of the
// object has no conditions.
func Status(schema *Schema, conditionType string) Object {
	schema = edit.Property(cmp.Or(schema, &Schema{}), "status")
	condition, _ := valueOf("", edit.Items(edit.Property(schema, "conditions")), 0).(Object)
	if edit.Property(edit.Items(edit.Property(schema, "conditions")), "type").Type != "string" {
		return Object{}
	}
	condition["type"], condition["status"] = conditionType, "True"
	return edit.With(objectOf("status", schema, 0), []any{condition}, "conditions")
}

// identifiers are the fields by which programs recognize the items of a list, besides ports.
var identifiers = []string{"name", "key", "mountPath"}

// copyPrefix is prepended to the name of a copied list item, to keep it distinct from the original.
const copyPrefix = "user-"

// renamed returns a copy of a list item with different identifiers and port numbers, so that it can
// be added to the list without being a duplicate.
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
				fields[name] = copyPrefix + value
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
