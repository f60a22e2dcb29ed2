package manifest

import (
	"strconv"
	"strings"
)

// This file takes the objects out of a List and out of an array.

const droppedObject = "kubectl ignores this object, because it has the field items: remove the field"

// itemsOf returns the items of a List.
func (d *document) itemsOf(p Parser, list Object) (objects []Object, _ error) {
	items, isList := list.Object["items"].([]any)
	if !isList && list.Object["items"] != nil {
		return nil, d.invalid(list.Line, "items: want a list of objects")
	}
	if len(items) == 0 && list.GetName() != "" {
		return nil, d.invalid(list.Line, droppedObject)
	}
	for i, line := range d.itemLines(list, len(items)) {
		fields, isObject := items[i].(map[string]any)
		if !isObject && items[i] != nil {
			return nil, d.invalid(line, "items: want a list of objects")
		}
		item := *list.WithFields(fields)
		item.Line, item.inside = line, list.inside+"items/"+strconv.Itoa(i)+"/"
		if item.GetAPIVersion() == "" && item.GetKind() == "" { // as in a PodList
			item.SetAPIVersion(list.GetAPIVersion())
			item.SetKind(strings.TrimSuffix(list.GetKind(), "List"))
		}
		if p.OpensReviews {
			item = item.reviewed()
		}
		if item.IsList() {
			return nil, d.invalid(line, "a List contains another List: want only objects in items")
		}
		if err := d.checkKind(item); err != nil {
			return nil, err
		}
		objects = append(objects, item)
	}
	return objects, nil
}

// itemLines returns the first lines of the items of a List. The output of kubectl can be large, so
// it is not parsed again if its dashes show the items.
func (d *document) itemLines(list Object, count int) []int {
	var lines []int
	dash, number := "", d.line
	for line := range strings.Lines(d.text) {
		if rest := strings.TrimLeft(line, " "); dash == "" && strings.HasPrefix(rest, "- ") {
			dash = line[:len(line)-len(rest)] + "- "
		}
		if dash != "" && strings.HasPrefix(line, dash) {
			lines = append(lines, number)
		}
		number++
	}
	if len(lines) == count && list.inside == "" {
		return lines
	}
	lines = make([]int, count)
	for i := range lines {
		lines[i] = list.Locate("items", strconv.Itoa(i)).Line
	}
	return lines
}

// elementsOf returns the objects in an array. whole stands for the document.
func (d *document) elementsOf(p Parser, whole Object, array []any) (objects []Object, _ error) {
	for i, element := range array {
		fields, isObject := element.(map[string]any)
		part := whole.Part(fields, strconv.Itoa(i))
		if !isObject {
			return nil, d.invalid(part.Line, "an element of the array is not a mapping: want only objects")
		}
		found, err := d.objectsIn(p, part)
		if err != nil {
			return nil, err
		}
		objects = append(objects, found...)
	}
	return objects, nil
}
