package manifest

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// reviewed returns the object that an AdmissionReview asks about: request.object, or for a deletion
// request.oldObject. If o is not such a review, it returns o.
//
// Test data is often shorter than a real review. It may lack its own kind, and the object may lack
// what the request says beside it.
func (o Object) reviewed() Object {
	text := func(path ...string) string {
		value, _ := field(o, append([]string{"request"}, path...)...).(string)
		return value
	}
	name := "object"
	fields, hasObject := field(o, "request", name).(map[string]any)
	if old, _ := field(o, "request", "oldObject").(map[string]any); len(fields) == 0 && len(old) > 0 {
		name, fields, hasObject = "oldObject", old, true
	}
	isReview := o.GetKind() == "AdmissionReview" || o.GetKind() == ""
	isWhole := slices.Contains([]string{"", "status"}, text("subResource")) // unlike a Scale or an Eviction
	if !isReview || !hasObject || !isWhole {
		return o
	}
	object := o.Part(fields, "request", name)
	group := schema.GroupVersion{Group: text("kind", "group"), Version: text("kind", "version")}
	object.SetAPIVersion(cmp.Or(object.GetAPIVersion(), group.String()))
	object.SetKind(cmp.Or(object.GetKind(), text("kind", "kind")))
	for _, name := range []string{"namespace", "name"} {
		if field(object, "metadata", name) == nil && text(name) != "" {
			_ = unstructured.SetNestedField(fields, text(name), "metadata", name) // checkMetadata reports the error
		}
	}
	return object
}

// IsFromReview reports whether the object stands in an AdmissionReview; see Parser.OpensReviews.
func (o Object) IsFromReview() bool { return strings.Contains(o.inside, "request/") }
