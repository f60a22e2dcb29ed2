package sample

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// UserItem is the name of the items that UserItems adds.
const UserItem = "gatehouseuser"

// UserItems returns at most limit copies of an object. Each has a user-defined item in one of the
// lists or maps of its spec that differ in the patched object. A webhook should keep this item.
func UserItems(object, patched map[string]any, limit int) []Variation {
	v := &variator{object: &unstructured.Unstructured{Object: runtime.DeepCopyJSON(object)}}
	v.addUserItems(v.object.Object, "spec", patched["spec"], field.NewPath("spec"), 0)
	return v.first(limit)
}

// addUserItems adds the variations for one field of parent. patched is its value after the patch.
func (v *variator) addUserItems(parent map[string]any, name string, patched any, path *field.Path, depth int) {
	original, isSet := parent[name]
	if reflect.DeepEqual(original, patched) {
		return
	}
	switch patched := patched.(type) {
	case map[string]any:
		fields := map[string]any{}
		originalFields, _ := original.(map[string]any)
		maps.Copy(fields, originalFields)
		parent[name] = fields
		if slices.Contains([]string{"annotations", "labels", "nodeSelector"}, name) {
			fields[UserItem] = "yes"
			v.add("with a user-defined key in", path, depth)
			break
		}
		for _, key := range slices.Sorted(maps.Keys(patched)) {
			v.addUserItems(fields, key, patched[key], path.Child(key), depth+1)
		}
	case []any:
		list, _ := original.([]any)
		for i, item := range list {
			fields, _ := item.(map[string]any)
			changed := findNamed(patched, fields["name"])
			for _, key := range slices.Sorted(maps.Keys(changed)) {
				v.addUserItems(fields, key, changed[key], path.Index(i).Child(key), depth+1)
			}
		}
		if len(patched) == 0 {
			break
		}
		if item := runtime.DeepCopyJSONValue(patched[len(patched)-1]); renameItem(item) {
			parent[name] = append(slices.Clone(list), item)
			v.add("with a user-defined item in", path, depth)
		}
	}
	if parent[name] = original; !isSet {
		delete(parent, name)
	}
}

// findNamed returns the list item with the specified name, or nil.
func findNamed(list []any, name any) map[string]any {
	for _, item := range list {
		if fields, _ := item.(map[string]any); name != nil && reflect.DeepEqual(fields["name"], name) {
			return fields
		}
	}
	return nil
}

// renameItem sets the field that identifies an item to UserItem, and reports whether there is such
// a field. It also changes ports, paths, hosts and images, by which webhooks recognize their items.
func renameItem(item any) bool {
	if list, ok := item.([]any); ok {
		return slices.ContainsFunc(list, renameItem)
	}
	fields, _ := item.(map[string]any)
	if fields["type"] != nil {
		return false // the list may allow only one item of each type
	}
	for name, value := range fields {
		if text, _ := value.(string); strings.ContainsAny(text, "./") {
			fields[name] = text + "2"
		}
		if port, ok := value.(int64); ok && strings.HasSuffix(strings.ToLower(name), "port") {
			fields[name] = port + 1000
		}
	}
	if _, ok := fields["image"].(string); ok {
		fields["image"] = "registry.example/gatehouse/user:v1"
	}
	for _, name := range []string{"name", "key", "conditionType", "topologyKey"} {
		if _, ok := fields[name].(string); ok {
			fields[name] = UserItem
			return true
		}
	}
	return slices.ContainsFunc(slices.Sorted(maps.Keys(fields)), func(name string) bool {
		return renameItem(fields[name])
	})
}
