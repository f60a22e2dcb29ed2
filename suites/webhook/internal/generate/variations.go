package generate

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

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

// largeNumber exceeds the upper bounds that most webhooks enforce, for example on replicas.
const largeNumber = 100

// everyday returns realistic alternatives for the value like: a large number for a number, a larger
// amount and other units for a quantity, and both forms for an int-or-string. It returns nil for
// other values.
func everyday(like any, schema *Schema) []any {
	text := fmt.Sprint(like)
	quantity, err := resource.ParseQuantity(text)
	_, isNumber := like.(int64)
	_, isFraction := like.(float64)
	isString := func(alternative Schema) bool { return alternative.Type == "string" }
	switch {
	case len(schema.Enum) > 0:
		return nil
	case err == nil && (edit.IsQuantity(schema) || quantity.Format == resource.BinarySI):
		return otherQuantities(quantity)
	case schema.XIntOrString || slices.ContainsFunc(schema.OneOf, isString):
		return []any{int64(largeNumber), "25%", Word}
	case !isNumber && !isFraction:
		return nil
	}
	return []any{largerThan(quantity.AsApproximateFloat64(), schema)}
}

// largerThan returns a large number that a schema allows.
func largerThan(number float64, schema *Schema) int64 {
	large, limit := float64(largeNumber), ptr.Deref(schema.Maximum, 1<<53)
	if number >= largeNumber {
		large = 5 * number
	}
	if schema.ExclusiveMaximum {
		limit = math.Ceil(limit) - 1
	}
	step := max(ptr.Deref(schema.MultipleOf, 1), 1)
	return int64(step * min(math.Ceil(large/step), math.Floor(limit/step)))
}

// otherQuantities returns a much larger quantity than q, and some quantities in other units. All
// are in canonical form, so API servers do not rewrite them.
func otherQuantities(q resource.Quantity) []any {
	units := []string{"4", "1500m"}
	if q.CmpInt64(1000) >= 0 { // probably bytes, not CPUs
		units = []string{"4Gi", "1536Mi", "2G"}
	}
	unitOf := func(text string) string { return strings.TrimLeft(text, "-.0123456789") }
	own := unitOf(q.String())
	if q.IsZero() {
		q.Set(1)
	}
	q.Mul(largeNumber)
	values := []any{q.String()}
	for _, other := range units {
		if unitOf(other) != own {
			values = append(values, other)
		}
	}
	return values
}

// scalars returns values to try in the named field, of the same type as like. If the schema lists
// the allowed values, it returns those. Otherwise it returns well-known, zero and boundary values.
func scalars(name string, like any, schema *Schema) []any {
	if listed := alternatives(schema); len(listed) > 0 {
		return listed
	}
	if schema.XIntOrString && schema.Pattern == "" { // programs often decode only one of the two types
		return []any{int64(0), int64(-1), int64(1), "25%", Word}
	}
	switch like.(type) {
	case bool:
		return []any{true, false}
	case string:
		if values := formats[schema.Format]; values != nil {
			return values
		}
		return slices.Concat(wellKnown(name), []any{"", stringOf(schema)})
	}
	values := []any{int64(0), int64(-1), int64(1)}
	if strings.HasSuffix(strings.ToLower(name), "replicas") { // webhooks may require an odd number
		values = append(values, int64(2))
	}
	for _, bound := range []*float64{schema.Minimum, schema.Maximum} {
		if bound != nil && *bound > 1 && *bound < 1<<53 {
			values = append(values, int64(*bound))
		}
	}
	return values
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

// InMutatedFields returns variations in which the user has already set the fields that the mutating
// webhooks add, to test how the webhooks merge. For example, the list already contains another
// item, or the same item with another value, or a struct has only some of its defaults. mutated is
// object after admission.
func InMutatedFields(schema *Schema, object, mutated Object) []edit.Edits {
	v := &variator{}
	addItem := func(list edit.Path, item any) {
		v.add(0, edit.Append, list, renamed(item))
		fields, _ := item.(Object)
		if _, hasValue := fields["value"].(string); hasValue || fields["valueFrom"] != nil {
			// Not just Word, which the webhook's value can contain, as a part of the namespace.
			v.add(0, edit.Append, list, edit.With(edit.Without(fields, "valueFrom"), Word+"-value", "value"))
		}
	}
	for _, change := range edit.Diff(schema, object, mutated) {
		for _, list := range []edit.Path{change.Path, change.Path[:len(change.Path)-1]} {
			if first, hasTexts := list.Child(edit.Index(0)).Get(mutated).(string); hasTexts {
				items, _ := list.Get(mutated).([]any)
				v.add(0, edit.Set, list, append([]any{copyPrefix + first}, items...))
			}
		}
		if change.Old != nil || !isContent(change.Path) {
			continue
		}
		last := len(change.Path) - 1
		if edit.IsIndex(change.Path[last]) {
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
				v.add(0, edit.Set, change.Path, edit.Without(added, name))
			}
		}
	}
	return v.sorted()
}

// ValuesOf returns variations that copy values from other to object: one for each label, annotation
// and field of the spec that differs, and one with all differences.
func ValuesOf(object, other Object) []edit.Edits {
	var all edit.Edits
	add := func(path edit.Path) {
		if value := path.Get(other); value == nil && path.Get(object) != nil {
			all = append(all, edit.Edit{Op: edit.Remove, Path: path})
		} else if !reflect.DeepEqual(value, path.Get(object)) {
			all = append(all, edit.Edit{Op: edit.Set, Path: path, Value: value})
		}
	}
	parents := []edit.Path{{"metadata", "labels"}, {"metadata", "annotations"}}
	for _, name := range sets.List(sets.KeySet(object).Union(sets.KeySet(other))) {
		if name != "status" && isContent(edit.Path{name}) {
			parents = append(parents, edit.Path{name})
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
	var each []edit.Edits
	for _, e := range all {
		each = append(each, edit.Edits{e})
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
			found = append(found, Fields(edit.Items(schema), item)...)
		}
	}
	if object == nil && schema.Type == "array" {
		return Fields(edit.Items(schema), nil)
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
