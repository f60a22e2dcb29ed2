package properties

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file compares a bypass with the request of a case.

// sameChange returns the object that stands for the write of a case as a new one, if the case has made the same change
// as a bypass. Otherwise, it returns nil.
type sameChange func(expected check.CaseWrite, bypass *check.Result) (asNew object)

// settles reports whether the write of a case, which has made the same change as a bypass, shows that the author wants
// that. denial is the call that denies the value in a new object. asNew are the creations of the case's own object in
// its own namespace. If one is not denied, the case shows only that this object is exempt from the rule.
func settles(denial *check.Call, bypass, expected *check.Result, asNew []*check.Result) bool {
	isSkipped := bypass.Called(denial.Webhook) && !expected.Called(denial.Webhook)
	isExempt := func(created *check.Result) bool {
		return !slices.ContainsFunc(created.Calls, func(c *check.Call) bool {
			return c.Webhook == denial.Webhook && c.Denies()
		})
	}
	return !isSkipped && len(asNew) > 0 && !slices.ContainsFunc(asNew, isExempt)
}

// createAsCase creates an object in the places of a case. It returns no results for nil.
func createAsCase(p *check.Pass, o object, places []check.Place) (results []*check.Result) {
	if o == nil {
		return nil
	}
	for _, place := range places {
		step := check.Creation(check.AsWritten(o)).Named("create-from-case", "CREATE of the object of a case")
		if place.Namespace != "" {
			step.Body = edit.With(step.Body, place.Namespace, "metadata", "namespace")
		}
		step.Setup = slices.Concat(p.Sample.Setup, place.Setup)
		results = append(results, p.Do(step))
	}
	return results
}

// hasSameValue reports whether two updates have changed a field to the same value.
func hasSameValue(field edit.Path, expected, bypass *check.Result) bool {
	value := field.Get(bypass.Object)
	return reflect.DeepEqual(field.Get(expected.Object), value) && !reflect.DeepEqual(field.Get(expected.Old), value)
}

// sameValue compares two updates of one field.
func sameValue(field edit.Path) sameChange {
	return func(expected check.CaseWrite, bypass *check.Result) object {
		if !hasSameValue(field, expected.Result, bypass) {
			return nil
		}
		return expected.Whole
	}
}

// sameUpdate compares two updates. The case must change nothing else, such as an annotation that approves it. The
// bypass may, if a new object can have these other changes. updated is the object that the bypass has sent.
func sameUpdate(p *check.Pass, updated object) sameChange {
	return func(expected check.CaseWrite, bypass *check.Result) object {
		var undo edit.Edits
		for _, field := range changedByUser(expected.Old, expected.Result) {
			if !hasSameValue(field, expected.Result, bypass) {
				return nil
			}
			undo = append(undo, restoring(field, bypass.Old))
		}
		rest := check.Creation(undo.Apply(updated)).Named("create-rest", "CREATE without the change of a case")
		if len(undo) == 0 || !p.Do(rest).Allowed() {
			return nil
		}
		return expected.Whole
	}
}

// restoring returns the edit that gives a field its value in an object.
func restoring(field edit.Path, old object) edit.Edit {
	if value := field.Get(old); value != nil {
		return edit.Edit{Op: edit.Set, Path: field, Value: value}
	}
	return edit.Edit{Op: edit.Remove, Path: field}
}

// sameObject compares two creations. denied is the object of the bypass in the version in which it is denied.
func sameObject(denied object) sameChange {
	return func(expected check.CaseWrite, bypass *check.Result) object {
		if len(changedByUser(bypass.Object, expected.Result)) > 0 {
			return nil
		}
		return edit.With(denied, edit.Get(expected.Object, "metadata", "name"), "metadata", "name")
	}
}

// changedByUser returns the fields in which the result of a request differs from an object, except those that
// webhooks, controllers and the API server write.
func changedByUser(from object, r *check.Result) (fields []edit.Path) {
	changes := edit.Diff(nil, contentOf(from), contentOf(r.Object))
	for _, c := range r.Calls {
		changes = edit.Except(changes, c.Changes())
	}
	for _, change := range changes {
		fields = append(fields, change.Path)
	}
	return fields
}

// contentOf returns an object without its status, and with only labels, annotations and owners in its metadata.
func contentOf(o object) object {
	metadata := object{"labels": object{}, "annotations": object{}, "ownerReferences": []any{}}
	for name := range metadata {
		if value := edit.Get(o, "metadata", name); value != nil {
			metadata[name] = value
		}
	}
	return edit.With(edit.Without(o, "status"), metadata, "metadata")
}

// otherContainer is the name of the container that a bypass adds.
const otherContainer = "gatehouse-other"

// sameContainer compares the image and the security context of a container in a list. Among the main containers,
// it also matters whether it is the first one.
func sameContainer(list edit.Path) sameChange {
	return func(expected check.CaseWrite, bypass *check.Result) object {
		containers, _ := list.Get(bypass.Object).([]any)
		candidates, _ := list.Get(expected.Object).([]any)
		added := slices.IndexFunc(containers, func(c any) bool { return edit.Get(c, "name") == otherContainer })
		switch isMain := list[len(list)-1] == "containers"; {
		case added < 0, isMain && len(candidates) < 2:
			return nil
		case isMain && added == 0:
			candidates = candidates[:1]
		case isMain:
			candidates = candidates[1:]
		}
		i := slices.IndexFunc(candidates, func(c any) bool {
			return edit.Get(c, "image") == edit.Get(containers[added], "image") &&
				reflect.DeepEqual(edit.Get(c, "securityContext"), edit.Get(containers[added], "securityContext"))
		})
		if i < 0 {
			return nil
		}
		return edit.With(edit.Without(expected.Object, list...), candidates[i:i+1], list[:len(list)-1].Child("containers")...)
	}
}
