package record

import (
	"cmp"
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	"gomodules.xyz/jsonpatch/v2"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
)

const unknownChange = "the object changed"

// Changes describes the differences between two objects in the format of decision.Step.Changes.
func Changes(before, after runtime.Object) []string {
	operations, err := patchBetween(before, after)
	if err != nil {
		return []string{unknownChange}
	}
	var lines []string
	for _, operation := range operations {
		line := operation.Operation + " " + operation.Path
		if value, err := json.Marshal(operation.Value); err == nil && operation.Operation != "remove" {
			line += " " + string(value)
		}
		lines = append(lines, line)
	}
	return lines
}

// ChangedFields returns the JSON pointers of the fields in which two objects differ.
func ChangedFields(before, after runtime.Object) (pointers []string) {
	operations, err := patchBetween(before, after)
	if err != nil {
		return []string{""} // the whole object
	}
	for _, operation := range operations {
		pointers = append(pointers, operation.Path)
	}
	return pointers
}

func patchBetween(before, after runtime.Object) ([]jsonpatch.Operation, error) {
	if reflect.DeepEqual(before, after) || apiequality.Semantic.DeepEqual(before, after) { // the first is faster
		return nil, nil
	}
	beforeJSON, beforeErr := json.Marshal(before)
	afterJSON, afterErr := json.Marshal(after)
	operations, err := jsonpatch.CreatePatch(beforeJSON, afterJSON)
	slices.SortStableFunc(operations, func(a, b jsonpatch.Operation) int { return cmp.Compare(a.Path, b.Path) })
	return operations, errors.Join(beforeErr, afterErr, err)
}
