package properties

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file has the values of check.Check.Expect. Each expectation accepts every fix of the bug, as far
// as a case can.

// Succeeds is for a rule that is broken by a denial, or by a request without a valid response. The fix
// for a crash or a server error may be to deny the request.
func Succeeds(f check.Finding) any {
	switch r := f.Result; {
	case r.Allowed(), r.Code == 0 && len(r.Calls) == 0:
		return nil
	case r.Denied() && !r.Denial.HasServerError(), r.Verb == check.Get:
		return "allowed"
	}
	return "answered"
}

// isDenied is for a request that gets around a denial.
func isDenied(f check.Finding) any {
	if !f.Result.Allowed() {
		return nil
	}
	return "denied"
}

// isDeliberate is for a denial that must not be a server error.
func isDeliberate(f check.Finding) any {
	if !f.Result.Denied() || !f.Result.Denial.HasServerError() {
		return nil
	}
	return "answered"
}

// isSteady is for a request that is denied although an equal one is allowed. A case cannot show a
// denial that comes only now and then.
func isSteady(f check.Finding) any {
	if f.CausePart == anotherTime || !f.Input.Sample.IsVaried() {
		return nil
	}
	return Succeeds(f)
}

// isFinalized is for the removal of finalizers, which a patch can undo.
func isFinalized(f check.Finding) any {
	r := f.Result
	switch {
	case !r.Allowed() || !r.IsDeleting:
		return Succeeds(f)
	case slices.Contains(check.FinalizersOf(r.Old), check.MadeUpFinalizer):
		return object{"stored": false}
	}
	restored := sets.New(check.FinalizersOf(r.Patcher().Patched())...).Delete(check.FinalizersOf(r.Body)...)
	return asserting("!object.metadata.finalizers.exists(name, name in " + literal(sets.List(restored)) + ")")
}

// staysUnchanged is for a change of an object that the webhooks have already changed.
func staysUnchanged(f check.Finding) any {
	path := f.Change.Path
	if !f.Result.Allowed() || path == nil {
		return Succeeds(f)
	}
	if f.Change.Old != nil {
		return keepsValue(f)
	}
	parent := path[:len(path)-1]
	items, _ := parent.Get(f.Result.Sent).([]any)
	entries, _ := parent.Get(f.Result.Sent).(object)
	if size := len(items) + len(entries); size > 0 { // the key of a new entry may be random
		return asserting(condition(f.Result.Sent, parent, "size(", fmt.Sprint(") <= ", size)))
	}
	return asserting(condition(f.Result.Sent, parent, "!("+literal(path[len(path)-1])+" in ", ")"))
}

// keepsValue is for a value that a patch or a conversion loses.
func keepsValue(f check.Finding) any {
	before := f.Result.Sent
	if f.Result.Verb == check.Get {
		before = f.Result.Old
	}
	for _, leaf := range f.Change.Path.Leaves(f.Change.Old) {
		value := leaf.Get(before)
		isLost := f.Result.Verb == check.Get || !hasValue(f.Result.Object, before, leaf)
		if len(scalarsIn(value)) > 0 && isLost {
			return asserting(condition(before, leaf, "", " == "+literal(value)))
		}
	}
	return nil
}

// hasValue reports whether an object meets the condition for the value that model has at a path.
func hasValue(o any, model any, path edit.Path) bool {
	if len(path) == 0 {
		return literal(o) == literal(model)
	}
	inModel := path[:1].Get(model)
	if !edit.IsIndex(path[0]) {
		return hasValue(path[:1].Get(o), inModel, path[1:])
	}
	items, _ := o.([]any)
	return slices.ContainsFunc(items, func(item any) bool {
		name := edit.Path{"name"}
		return name.Get(item) == name.Get(inModel) && hasValue(item, inModel, path[1:])
	})
}

func asserting(condition string) any { return format.Expect{Assert: []string{condition}} }

var identifier = regexp.MustCompile(`^[a-z][A-Za-z0-9]*$`)

// condition returns a CEL condition for the value at a path of the response. prefix and suffix go around
// the expression for that value. A list item can have any index, but must have the name that it has in model.
func condition(model object, path edit.Path, prefix, suffix string) string {
	expression, opening, closing := "object", "", ""
	for i, step := range path {
		switch {
		case edit.IsIndex(step):
			item := fmt.Sprint("item", len(closing)+1)
			opening, closing = opening+expression+".exists("+item+", ", closing+")"
			if name, hasName := path[:i+1].Child("name").Get(model).(string); hasName {
				opening += item + ".name == " + literal(name) + " && "
			}
			expression = item
		case identifier.MatchString(step) && !slices.Contains([]string{"in", "true", "false", "null"}, step):
			expression += "." + step
		default:
			expression += "[" + literal(step) + "]"
		}
	}
	return opening + prefix + expression + suffix + closing
}

// literal returns a value as CEL, which reads JSON.
func literal(value any) string {
	text, _ := json.Marshal(value) // no error for decoded JSON
	return string(text)
}
