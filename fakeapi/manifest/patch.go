package manifest

import (
	"fmt"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
)

// ApplyPatch applies a JSON patch to an object in JSON with json-patch v4, as API servers do. Later
// versions of that library differ: they reject a replace operation for an absent field.
//
// The library panics for some invalid patches: https://github.com/evanphx/json-patch/issues/168. A
// kube-apiserver then closes the connection, but ApplyPatch returns an error.
func ApplyPatch(patch jsonpatch.Patch, object []byte) (patched []byte, err error) {
	defer func() {
		if problem := recover(); problem != nil { // such as for a replace operation without path and value
			err = fmt.Errorf("invalid patch: %v", problem)
		}
	}()
	return patch.Apply(object)
}
