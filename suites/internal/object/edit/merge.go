package edit

import (
	"reflect"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// MergePatch returns the JSON merge patch that makes one object into another. The library's
// CreateMergePatch would round large integers, such as the boundary values of variations.
func MergePatch(from, to Object) Object { return mergePatch(decode(encode(from)), decode(encode(to))) }

func mergePatch(from, to Object) Object {
	patch := Object{}
	for name := range from {
		if _, isKept := to[name]; !isKept {
			patch[name] = nil
		}
	}
	for name, value := range to {
		old, existed := from[name]
		if existed && reflect.DeepEqual(old, value) {
			continue
		}
		oldFields, wasObject := old.(Object)
		fields, isObject := value.(Object)
		if wasObject && isObject {
			value = mergePatch(oldFields, fields)
		}
		patch[name] = value
	}
	return patch
}

// Merged returns a copy of an object with the changes of a JSON merge patch, as an API server applies it.
func Merged(object, patch Object) Object {
	merged, _ := jsonpatch.MergePatch(encode(object), encode(patch)) // fails only for invalid JSON
	return decode(merged)
}

func encode(object Object) []byte {
	if object == nil {
		return []byte("{}")
	}
	data, _ := utiljson.Marshal(object) // no error for decoded JSON
	return data
}

func decode(data []byte) (object Object) {
	_ = utiljson.Unmarshal(data, &object) // the data is an encoded object
	return object
}
