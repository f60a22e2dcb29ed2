package properties

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file decides whether a bypass, a request that gets around a denial, is intended: it is if
// one of the user's cases makes the same change and expects it to be allowed.

// sameChange compares the write of a case with a request that bypasses a denial. If both make the
// same change, it returns the case's object in a form that can be sent in a CREATE, to test whether
// the webhook denies it there. Otherwise, it returns nil.
type sameChange func(expected check.CaseWrite, bypass *check.Result) (asNew object)

// isIntended reports whether expected, the write of a case that makes the same change as bypass,
// shows that the webhook's author wants to allow the bypass. denial is the call that denied the
// value in a new object. asNew holds the results of creating the case's object in the case's
// namespace. The same webhook must deny all of them; otherwise the case shows only that its object
// is exempt from the validation.
func isIntended(denial *check.Call, bypass, expected *check.Result, asNew []*check.Result) bool {
	isSkipped := bypass.Called(denial.Webhook) && !expected.Called(denial.Webhook)
	isExempt := func(created *check.Result) bool {
		return !slices.ContainsFunc(created.Calls, func(c *check.Call) bool {
			return c.Webhook == denial.Webhook && c.Denies()
		})
	}
	return !isSkipped && len(asNew) > 0 && !slices.ContainsFunc(asNew, isExempt)
}

// createAsCase creates o in each of the namespaces that stand in for the namespace of a case. It
// returns nil if o is nil.
func createAsCase(p *check.Pass, o object, places []check.CaseNamespace) (results []*check.Result) {
	if o == nil {
		return nil
	}
	for _, place := range places {
		step := check.Creation(check.AsWritten(o)).Named("create-from-case", "CREATE of the object of a case")
		if place.Namespace != "" {
			step.Body = edit.With(step.Body, place.Namespace, "metadata", "namespace")
		}
		step.Setup = slices.Concat(p.Sample.Setup, place.Setup)
		results = append(results, recreate(p, step))
	}
	return results
}

// hasSameValue reports whether two updates have changed a field to the same value.
func hasSameValue(field edit.Path, expected, bypass *check.Result) bool {
	value := field.Get(bypass.Object)
	return reflect.DeepEqual(field.Get(expected.Object), value) && !reflect.DeepEqual(field.Get(expected.Old), value)
}

// sameValue returns a sameChange that matches if the case and the bypass both update field to the
// same value.
func sameValue(field edit.Path) sameChange {
	return func(expected check.CaseWrite, bypass *check.Result) object {
		if !hasSameValue(field, expected.Result, bypass) {
			return nil
		}
		return expected.Whole
	}
}

// sameUpdate returns a sameChange for updates. It matches only if the bypass makes every change
// that the case makes, because an extra change in the case, such as an approval annotation, may be
// why the case is allowed. The bypass may make further changes if they are allowed in a new object.
// updated is the object that the bypass sent.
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
		if len(undo) == 0 || !recreate(p, rest).Allowed() {
			return nil
		}
		return expected.Whole
	}
}

// restoring returns the edit that resets a field to its value in old, or removes it if old does not
// have it.
func restoring(field edit.Path, old object) edit.Edit {
	if value := field.Get(old); value != nil {
		return edit.Edit{Op: edit.Set, Path: field, Value: value}
	}
	return edit.Edit{Op: edit.Remove, Path: field}
}

// sameObject returns a sameChange that matches if the case and the bypass create objects with the
// same content. denied is the object of the bypass, converted to the API version in which the
// webhook denies it.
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

// otherContainer is the name of the container that the check adds to a pod to look for a bypass.
const otherContainer = "gatehouse-other"

// sameContainer returns a sameChange that matches if the case has a container in the given list
// with the same image and security context as the container that the bypass added. In the list
// "containers", either both or neither must be the first item.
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
