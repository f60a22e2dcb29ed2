package check

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// isRace reports whether a controller explains why a finding has not occurred again: the two reviews of its step
// differ in a field that the webhook's process has written. second is the result of the repetition, or nil.
func (r *run) isRace(f Finding, second *Result) bool {
	if f.IsCrash() || second == nil {
		return false
	}
	a, b := f.Result.callOf(f.Webhook), second.callOf(f.Webhook)
	if a == nil || b == nil {
		return false
	}
	managers := r.tested.Surroundings().Managers()
	return differInFieldsOf(managers, a.Request.Object, b.Request.Object) ||
		differInFieldsOf(managers, a.Request.OldObject, b.Request.OldObject)
}

// differInFieldsOf reports whether two objects differ in a field that belongs to one of some field managers.
func differInFieldsOf(managers sets.Set[string], first, second runtime.RawExtension) bool {
	var a, b Object
	_ = utiljson.Unmarshal(first.Raw, &a)  // a review may lack the object
	_ = utiljson.Unmarshal(second.Raw, &b) // likewise
	differs := func(path edit.Path) bool { return !reflect.DeepEqual(path.Get(a), path.Get(b)) }
	return slices.ContainsFunc(slices.Concat(fieldsOf(managers, a), fieldsOf(managers, b)), differs)
}

// fieldsOf returns the fields of an object that belong to some field managers. A list stands for its items.
func fieldsOf(managers sets.Set[string], object Object) (paths []edit.Path) {
	for _, entry := range (&unstructured.Unstructured{Object: object}).GetManagedFields() {
		var fields fieldpath.Set
		if !managers.Has(entry.Manager) || entry.FieldsV1 == nil ||
			fields.FromJSON(entry.FieldsV1.GetRawReader()) != nil {
			continue
		}
		for field := range fields.Leaves().All() {
			var path edit.Path
			for _, step := range field {
				if step.FieldName == nil {
					break
				}
				path = append(path, *step.FieldName)
			}
			paths = append(paths, path)
		}
	}
	return paths
}
