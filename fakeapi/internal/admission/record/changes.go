package record

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"

	"gomodules.xyz/jsonpatch/v2"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
)

const unknownChange = "the object changed"

// Changes describes the differences between two objects in the format of decision.Step.Changes.
func Changes(before, after runtime.Object) []string {
	if apiequality.Semantic.DeepEqual(before, after) {
		return nil
	}
	beforeJSON, beforeErr := json.Marshal(before)
	afterJSON, afterErr := json.Marshal(after)
	operations, err := jsonpatch.CreatePatch(beforeJSON, afterJSON)
	if errors.Join(beforeErr, afterErr, err) != nil {
		return []string{unknownChange}
	}
	slices.SortStableFunc(operations, func(a, b jsonpatch.Operation) int { return cmp.Compare(a.Path, b.Path) })
	lines := make([]string, 0, len(operations))
	for _, operation := range operations {
		line := operation.Operation + " " + operation.Path
		if value, err := json.Marshal(operation.Value); err == nil && operation.Operation != "remove" {
			line += " " + string(value)
		}
		lines = append(lines, line)
	}
	return lines
}
