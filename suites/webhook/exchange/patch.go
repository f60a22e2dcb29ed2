package exchange

import (
	"encoding/json"
	"fmt"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
)

// Operation is one operation of a JSON patch.
type Operation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	From  string `json:"from,omitempty"`
	Value any    `json:"value,omitempty"`
}

// Operations returns the operations of a JSON patch.
func Operations(patch []byte) ([]Operation, error) {
	var operations []Operation
	if err := json.Unmarshal(patch, &operations); err != nil {
		return nil, fmt.Errorf("the patch is not a list of JSON patch operations: %w", err)
	}
	return operations, nil
}

// Apply applies a JSON patch to an object as an API server does. It returns an error for patches for which the library
// panics, such as a replace operation without path and value.
func Apply(patch, object []byte) (patched []byte, err error) {
	defer func() {
		if problem := recover(); problem != nil {
			err = fmt.Errorf("the patch is invalid: it makes an API server panic: %v", problem)
		}
	}()
	parsed, err := jsonpatch.DecodePatch(patch)
	if err != nil {
		return nil, fmt.Errorf("the patch is not a valid JSON patch: %w", err)
	}
	patched, err = parsed.Apply(object)
	if err != nil {
		return nil, fmt.Errorf("the patch does not apply to the object: %w", err)
	}
	return patched, nil
}
