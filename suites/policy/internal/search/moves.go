package search

import (
	"reflect"
	"slices"
	"strconv"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// moves are the edits to try for a request. Those of an object are for the first of its sides.
type moves struct {
	// likely have values from an expression, and plain have values from the schema.
	likely, plain, removals []edit.Edits
}

// movesFor returns the edits of a request in the fields that a target reads. near is a field for which it was
// evaluated, or nil.
func (s *search) movesFor(t *target, request object, near edit.Path) (m moves) {
	var ofParams []edit.Edits
	seen := map[string]bool{}
	for _, r := range t.reads {
		path := locate(request, s.schema, r, near)
		if len(path) < 2 || !s.canEdit(path) {
			continue
		}
		if path[0] == params { // users choose them with care, so only other values are of interest
			ofParams = append(ofParams, s.settings(t, request, path, r.values)...)
			if r.isUsed && isScalar(path.Get(request)) && len(r.values) > 0 {
				ofParams = append(ofParams, s.plainEdits(t, request, path)...)
			}
			continue
		}
		m.likely = appendNew(m.likely, s.likelyEdits(t, request, r, path)...)
		if r.path[len(r.path)-1] == rules.Any && len(r.path) > len(t.Field)+1 {
			m.likely = appendNew(m.likely, s.otherLists(request, path[:len(path)-1])...)
		}
		if r.isUsed {
			m.plain = appendNew(m.plain, s.plainEdits(t, request, path)...)
		}
		for i := max(2, len(t.Field)+1); i <= len(path); i++ {
			if prefix := path[:i]; !seen[prefix.String()] {
				seen[prefix.String()] = true
				m.removals = append(m.removals, s.removals(t, request, prefix)...)
			}
		}
	}
	m.plain = append(m.plain, ofParams...)
	return m
}

// canEdit reports whether a client can choose the value of a field.
func (s *search) canEdit(path edit.Path) bool {
	switch {
	case path[0] == params:
		own, _ := s.surroundings[params].(object)
		// A case replaces params by requests, which the policy must not get and which cannot set a status.
		return own != nil && !secrets.Is(own) && own["status"] == nil &&
			path[1] != "metadata" && path[1] != "status" && !s.Server.Names(s.Server.ResourceOf(own))
	case path[0] == user:
		return true
	case path[1] != "metadata" || len(path) == 2:
		return path[1] != "apiVersion" && path[1] != "kind"
	case path[0] == namespaceObject:
		return path[2] == "labels" || path[2] == "annotations"
	case path[2] == "namespace":
		return s.resource.IsNamespaced
	}
	return slices.Contains([]string{"name", "generateName", "labels", "annotations", "finalizers"}, path[2])
}

// settings returns the edits for those values of a field that are new, and that its schema allows.
func (s *search) settings(t *target, request object, path edit.Path, values []any) (all []edit.Edits) {
	if len(values) == 0 {
		return nil
	}
	schema := edit.SchemaAt(s.schema, path)
	fits := generate.Fits(schema)
	for _, value := range values {
		value = asTypeOf(schema, value)
		isNew := value != nil && !reflect.DeepEqual(value, path.Get(request))
		if isNew && (t.isConstraint || !isScalar(value) || fits(value)) {
			all = append(all, setting(request, s.schema, path, value))
		}
	}
	return all
}

// likelyEdits returns the edits of a field that follow from an expression.
func (s *search) likelyEdits(t *target, request object, r *read, path edit.Path) []edit.Edits {
	schema, value := edit.SchemaAt(s.schema, path), path.Get(request)
	var values []any
	if value == nil {
		value = valueFor(r, schema, path)
		values = append(values, value)
	}
	values = appendNew(values, r.values...)
	for _, p := range r.peers {
		at := locate(request, s.schema, &read{path: p.path}, path)
		if at != nil && !slices.Equal(at, path) {
			values = appendNew(values, valuesFor(p.function, at.Get(request))...)
		}
		if at != nil && s.Goal == Boundaries {
			values = appendNew(values, nearlyEqual(at.Get(request))...)
		}
	}
	for _, size := range r.sizes {
		values = appendNew(values, resized(value, schema, size))
	}
	all := s.settings(t, request, path, values)
	parent := path[:len(path)-1]
	if list, _ := parent.Get(request).([]any); len(list) == 1 {
		for _, edits := range s.settings(t, request, path, r.values) {
			all = append(all, edit.Edits{{Op: edit.Append, Path: parent, Value: edits[0].Value}})
		}
	}
	if r.path[len(r.path)-1] != rules.Any || !edit.IsMap(edit.SchemaAt(s.schema, parent)) {
		return all
	}
	// A loop over a map gets its keys, and the operator in tests them.
	for _, size := range r.sizes {
		values = append(values, resized(generate.Word, schema, size))
	}
	for _, other := range append(values, "!") {
		if key, isText := other.(string); isText && key != "" && parent.Child(key).Get(request) == nil {
			all = append(all, setting(request, s.schema, parent.Child(key), value))
		}
	}
	return all
}

// plainEdits returns edits that give a field any other value.
func (s *search) plainEdits(t *target, request object, path edit.Path) (all []edit.Edits) {
	const maxOthers, maxPlain = 12, 2
	schema, value := edit.SchemaAt(s.schema, path), path.Get(request)
	if value == nil {
		return nil
	}
	others := generate.Others(value, schema, path)
	if !isScalar(value) {
		return others[:min(len(others), maxOthers)]
	}
	var values []any
	for _, edits := range others {
		values = append(values, edits[0].Value)
	}
	for _, match := range generate.Matches(schema.Pattern) {
		values = appendNew(values, any(match))
	}
	all = s.settings(t, request, path, values)
	plain := s.settings(t, request, path, plainValues(value))
	if len(plain) > maxPlain { // the last one is the most unusual one
		plain = slices.Delete(plain, maxPlain-1, len(plain)-1)
	}
	return append(plain, all...)
}

// otherLists returns edits that add an equal and a different item to a list with one item. It reverses a
// longer list, because other edits change the last item.
func (s *search) otherLists(request object, path edit.Path) []edit.Edits {
	list, _ := path.Get(request).([]any)
	if len(list) == 0 {
		return nil
	}
	if len(list) > 1 {
		reversed := slices.Clone(list)
		slices.Reverse(reversed)
		return []edit.Edits{{{Op: edit.Set, Path: path, Value: reversed}}}
	}
	return appendNew(nil,
		edit.Edits{{Op: edit.Append, Path: path, Value: list[0]}},
		edit.Edits{{Op: edit.Set, Path: path, Value: resized(list, edit.SchemaAt(s.schema, path), 2)}})
}

// removals returns the edit that removes a field or an item, if the schema allows that.
func (s *search) removals(t *target, request object, path edit.Path) []edit.Edits {
	parent, name := edit.SchemaAt(s.schema, path[:len(path)-1]), path[len(path)-1]
	if path.Get(request) == nil || slices.Contains(parent.Required, name) && !t.isConstraint {
		return nil
	}
	return []edit.Edits{{{Op: edit.Remove, Path: path}}}
}

// applied returns the requests that edits make of a request. For an update, they change the new object, both
// objects, or the old one.
func (t *target) applied(request object, edits edit.Edits) []object {
	path := edits[len(edits)-1].Path
	if request[oldObject] == nil || path[0] != newObject {
		return []object{edits.Apply(request)}
	}
	ofOld := slices.Clone(edits)
	for i := range ofOld {
		ofOld[i].Path = edit.Path{oldObject}.Child(ofOld[i].Path[1:]...)
	}
	both := slices.Concat(edits, ofOld).Apply(request)
	switch field := path[1:].String(); {
	case field == "metadata.name", field == "metadata.namespace":
		return []object{both}
	case t.readsOld():
		return []object{edits.Apply(request), both, ofOld.Apply(request)}
	case path[1] == "status":
		return []object{edits.Apply(request)}
	}
	return []object{edits.Apply(request), both}
}

// twoItems returns the lists with several items that a target reads, so that such a request counts as new.
func (s *search) twoItems(t *target, request object) (lists []string) {
	for i, r := range t.reads {
		if r.path[len(r.path)-1] != rules.Any || len(r.path) <= len(t.Field)+1 {
			continue
		}
		if path := locate(request, s.schema, r, nil); path != nil {
			if list, _ := path[:len(path)-1].Get(request).([]any); len(list) > 1 {
				lists = append(lists, strconv.Itoa(i))
			}
		}
	}
	return lists
}
