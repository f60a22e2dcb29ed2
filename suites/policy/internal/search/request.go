package search

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

type object = edit.Object

// A request is one document with these fields, so that all of it can be edited in the same way. It is a
// creation if it has no old object, and a deletion if it has no new one.
const (
	newObject       = "object"
	oldObject       = "oldObject"
	user            = "user"
	namespaceObject = "namespaceObject"
	params          = "params"
)

// objectOf returns the new object of a request, or else the old one.
func objectOf(request object) object { return request[sidesOf(request)[0]].(object) }

// sidesOf returns the fields of a request that have its objects, the new one first.
func sidesOf(request object) []string {
	return slices.DeleteFunc([]string{newObject, oldObject}, func(side string) bool { return request[side] == nil })
}

// withObjects returns a request with other objects, one of which may be nil.
func withObjects(request, old, updated object) object {
	request = maps.Clone(request)
	for side, value := range map[string]object{oldObject: old, newObject: updated} {
		delete(request, side)
		if value != nil {
			request[side] = value
		}
	}
	return request
}

// userOf returns the user of a request, or nil for the default one.
func userOf(request object) *check.User {
	fields, _ := request[user].(object)
	var info check.User
	if len(fields) == 0 || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &info) != nil {
		return nil
	}
	info.Username = cmp.Or(info.Username, check.PlainUser)
	return &info
}

// withUser returns a request with a user, who may be nil.
func withUser(request object, u *check.User) object {
	if u == nil {
		return request
	}
	fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(u) // no error for an API type
	return edit.With(request, fields, user)
}

// stepOf returns the step that sends a request. An update that changes the status is one of the subresource.
func (s *search) stepOf(request object) check.Step {
	old, _ := request[oldObject].(object)
	updated, _ := request[newObject].(object)
	step := check.Creation(updated)
	switch {
	case updated == nil:
		step = check.Step{ID: "delete", Title: "DELETE", Verb: check.Delete, Old: old}
	case old != nil:
		step = check.Update("update", "UPDATE", old, changed(old, updated))
		if s.resource.Has("status") && !reflect.DeepEqual(old["status"], updated["status"]) {
			step.Subresource = "status"
		}
	}
	step.IsStrict, step.User = true, userOf(request)
	// A case can only set the labels of its own namespace.
	own, _ := nameOf(s.Namespace).(string)
	isInOwn := namespaceOf(objectOf(request)) == own && strings.HasPrefix(own, check.Namespace)
	for _, name := range []string{namespaceObject, params} {
		if (name == params || isInOwn) && !reflect.DeepEqual(request[name], s.surroundings[name]) {
			step.Overrides = append(step.Overrides, request[name].(object))
		}
	}
	return step
}

// changed returns the new object of an update. It has an annotation if it would equal the old one.
func changed(old, updated object) object {
	if reflect.DeepEqual(old, updated) {
		return edit.With(updated, "yes", "metadata", "annotations", "example.com/reviewed")
	}
	return updated
}

func nameOf(o object) any      { return edit.Path{"metadata", "name"}.Get(o) }
func namespaceOf(o object) any { return edit.Path{"metadata", "namespace"}.Get(o) }

// requestSchema returns the schema of a request. paramSchema is nil if there are no params.
func requestSchema(objectSchema, paramSchema *edit.Schema) *edit.Schema {
	type properties = map[string]edit.Schema
	text := edit.Schema{Type: "string"}
	word := edit.Schema{Type: "string", Pattern: `^[!-~]+$`} // it is sent in a header
	words := edit.Schema{Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: &word}}
	mapOf := func(value edit.Schema) edit.Schema {
		entries := &apiextensionsv1.JSONSchemaPropsOrBool{Schema: &value}
		return edit.Schema{Type: "object", AdditionalProperties: entries}
	}
	// CRDs do not describe metadata.
	metadata := edit.Schema{
		Type: "object", XPreserveUnknownFields: new(true), Required: []string{"name", "namespace"},
		Properties: properties{
			"name": text, "generateName": text, "labels": mapOf(text), "annotations": mapOf(text),
			"namespace": {Type: "string", Pattern: `^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`},
		},
	}
	withMetadata := func(schema *edit.Schema) edit.Schema {
		complete := *schema
		complete.Required = append(slices.Clone(schema.Required), "metadata")
		complete.Properties = properties{}
		maps.Copy(complete.Properties, schema.Properties)
		maps.DeleteFunc(complete.Properties, func(name string, _ edit.Schema) bool {
			return name == "apiVersion" || name == "kind"
		})
		complete.Properties["metadata"] = metadata
		return complete
	}
	all := properties{
		newObject: withMetadata(objectSchema), oldObject: withMetadata(objectSchema),
		namespaceObject: withMetadata(&edit.Schema{Type: "object"}),
		user: {Type: "object", Properties: properties{
			"username": word, "uid": word, "groups": words, "extra": mapOf(words),
		}},
	}
	if paramSchema != nil {
		all[params] = withMetadata(paramSchema)
	}
	return &edit.Schema{Type: "object", Properties: all}
}

// locate returns a field of a request that a read means, or nil if the schema has none. The field may be
// absent. For rules.Any, it takes the item or the entry in near, or else the last one.
func locate(request object, schema *edit.Schema, r *read, near edit.Path) (path edit.Path) {
	for i, name := range r.path {
		value := path.Get(request)
		list, isList := value.([]any)
		entries, isObject := value.(object)
		switch {
		case i == 0 && (name == newObject || name == oldObject):
			name = sidesOf(request)[0]
		case isList && edit.IsIndex(name): // the API server has named the item
		case name != rules.Any:
			if !edit.Allows(schema, name) {
				return nil
			}
		case isList || schema.Type == "array" || value == nil && edit.IsUntyped(schema):
			name = edit.Index(max(len(list)-1, 0))
		case edit.IsMap(schema) || isObject && len(schema.Properties) == 0:
			name = keyFor(entries, r)
		default: // the value is already an item
			continue
		}
		if r.path[i] == rules.Any && near.HasPrefix(path) && len(near) > len(path) {
			name = near[len(path)]
		}
		path, schema = path.Child(name), edit.SchemaAt(schema, edit.Path{name})
	}
	return path
}

// keyFor returns the key of a map that a read names, or else its last one, or else a new one.
func keyFor(entries object, r *read) string {
	keys := slices.Sorted(maps.Keys(entries))
	if i := slices.IndexFunc(keys, func(key string) bool { return slices.Contains(r.values, any(key)) }); i >= 0 {
		return keys[i]
	}
	if len(keys) == 0 {
		return generate.Word
	}
	return keys[len(keys)-1]
}

// setting returns the edits that give a field of a request a value. They add the objects and the lists that
// contain the field, with their required fields.
func setting(request object, schema *edit.Schema, path edit.Path, value any) (edits edit.Edits) {
	for i := 1; i < len(path); i++ {
		parent, at := path[:i], edit.SchemaAt(schema, path[:i])
		list, isList := parent.Get(request).([]any)
		isFull := at.MaxProperties != nil && *at.MaxProperties == 1 && path[:i+1].Get(request) == nil // a union
		if parent.Get(request) != nil && (!isList || len(list) > 0) && !isFull {
			continue
		}
		var added any = object{}
		if edit.IsUntyped(at) && edit.IsIndex(path[i]) {
			added = []any{object{}}
		} else if !edit.IsMap(at) && !isFull {
			added = generate.Example(fieldName(parent), at)
		}
		edits = append(edits, edit.Edit{Op: edit.Set, Path: parent, Value: added})
	}
	return append(edits, edit.Edit{Op: edit.Set, Path: path, Value: value})
}

// fieldName returns the last name in a path that is not an index.
func fieldName(path edit.Path) string {
	field := path.Field()
	return field[len(field)-1]
}

// valueFor returns a value for an absent field: one of the expression if the schema allows it.
func valueFor(r *read, schema *edit.Schema, path edit.Path) any {
	example := generate.Example(fieldName(path), schema)
	if len(r.values) > 0 && (isScalar(example) || edit.IsUntyped(schema)) {
		fits := generate.Fits(schema)
		for _, value := range r.values {
			if value := asTypeOf(schema, value); !edit.IsZero(value) && fits(value) {
				return value
			}
		}
	}
	if edit.IsUntyped(schema) && (r.isUsed || len(r.sizes) > 0) {
		return generate.Word
	}
	return example
}

func isScalar(value any) bool {
	switch value.(type) {
	case nil, object, []any:
		return false
	}
	return true
}

// fill returns a request that has the fields of some reads. The new ones have the values of the expression.
func fill(request object, schema *edit.Schema, reads []*read) object {
	original := request
	innerFirst := func(a, b *read) int { return len(b.path) - len(a.path) }
	for _, r := range slices.SortedStableFunc(slices.Values(reads), innerFirst) {
		path := locate(request, schema, r, nil)
		lacks := func(o object) bool { // two empty collections are equal by any comparison
			value := path.Get(o)
			return value == nil || len(r.peers) > 0 && !isScalar(value) && sizeOf(value) == 0
		}
		if path == nil || !lacks(original) {
			continue
		}
		if value := path.Get(request); lacks(request) || isScalar(value) && len(r.values) > 0 {
			request = setting(request, schema, path, valueFor(r, edit.SchemaAt(schema, path), path)).Apply(request)
		}
	}
	return request
}
