package check

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// TestOperationsAgreeWithTheWholePatch compares the operations, which are applied to parts of an object, with what
// the library makes of the whole object.
func TestOperationsAgreeWithTheWholePatch(t *testing.T) {
	const object = `{"kind": "K", "a": {"a": 1, "b": [{"a": 2}, 3], "c/d": {"a": null}}, "b": [4, {"b": {"a": 5}}], "": {"a": 6}}`
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...any) any { return values[random.IntN(len(values))] }
	pointer := func() (text string) {
		for range 1 + random.IntN(3) {
			text += fmt.Sprint("/", pick("a", "a", "b", "b", "c~1d", "0", "1", "-", "kind"))
		}
		return text
	}
	applied := 0
	for range 3000 {
		var operations []Object
		for range 1 + random.IntN(3) {
			o := Object{"op": pick("add", "add", "remove", "replace", "move", "copy"), "path": pointer()}
			if o["op"] == "move" || o["op"] == "copy" {
				o["from"] = pointer()
			} else {
				o["value"] = pick(7, Object{"b": 8}, []any{9})
			}
			operations = append(operations, o)
		}
		c := &Call{Request: &admissionv1.AdmissionRequest{Object: runtime.RawExtension{Raw: []byte(object)}}}
		c.Response.Patch, _ = json.Marshal(operations)
		patch, _ := jsonpatch.DecodePatch(c.Response.Patch)

		whole := c.Request.Object.Raw
		for i, got := range (&Result{Calls: []*Call{c}}).Operations() {
			patched, err := patch[i : i+1].Apply(whole)
			var before, after Object
			_, _ = utiljson.Unmarshal(whole, &before), utiljson.Unmarshal(patched, &after)
			if (err == nil) != (got.Err == nil) ||
				(err == nil && fmt.Sprint(got.Changes) != fmt.Sprint(c.changesBetween(before, after))) {
				t.Fatalf("%s: operation %d: got %v and %v, want %s and %v",
					c.Response.Patch, i, got.Changes, got.Err, patched, err)
			}
			whole = patched
			applied += len(got.Changes)
		}
	}
	if applied < 500 {
		t.Errorf("the patches have made only %d changes", applied)
	}
}
