package properties

import (
	"fmt"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func immutableCheck() *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "policy.immutable", Level: reports.LevelWarning, Source: policyGuide,
			Statement: "A field that cannot be changed cannot be removed and added again.",
			Change:    "Deny the removal too: compare has() of the field in object and in oldObject.",
		},
		Scope: check.Inputs, Run: immutable,
	}
}

// immutable tries a denied change of a field in two steps: it removes the field, or one that contains it,
// and adds it with the new value. It does not remove list items, because a new item is no change of an old one.
func immutable(p *check.Pass) check.Outcome {
	if len(p.Edits) != 1 || p.Edits[0].Op == edit.Remove || !p.Base().Allowed() {
		return check.NotApplicable("the input does not change one field of an allowed object")
	}
	if !p.Matches(p.ResourceOf(p.Sample.Object), "", "UPDATE") {
		return notMatched("UPDATE")
	}
	change, edited := p.Do(Editing(p)), p.Edits[0].Path
	if !change.Denied() || p.Created().Denied() || change.Subresource != "" || edited.Get(change.Previous) == nil {
		return check.NotApplicable("the field is not immutable")
	}
	updated := p.Edits.Apply(change.Old)
	for path := edited; len(path) > 0 && path.String() != "metadata"; path = path[:len(path)-1] {
		if edit.IsIndex(path[len(path)-1]) {
			break
		}
		without := edit.Without(change.Old, path...)
		removal := p.Do(check.Update("update-remove", "UPDATE that removes a field", change.Old, without))
		if removal.Allowed() && path.Get(removal.Object) == nil &&
			p.Do(check.Update("update-add", "UPDATE that adds the field again", without, updated)).Allowed() {
			return check.Failed(removalFinding(removal, *change.Violation, edited, path))
		}
	}
	return check.Passed(change)
}

// removalFinding returns the finding for a validation that protects a field, but not against a removal.
func removalFinding(removal *check.Result, x check.Expression, protected, removed edit.Path) check.Finding {
	f := check.Finding{
		Result: removal, Expression: x, Cause: removed.Field().String(), Fault: removed[len(removed)-1],
		Expect: denial(x),
		Message: fmt.Sprintf("a change of %s is denied, but users can remove %s and add it again with another value",
			protected, removed),
	}
	if !x.IsRule() {
		return f
	}
	name := removed[len(removed)-1]
	f.Change = fmt.Sprintf("Make %s required, or add a rule to its parent: !has(oldSelf.%[1]s) || has(self.%[1]s).",
		name)
	if removed.String() == "spec" { // as many generators write it
		root, _, _ := strings.Cut(x.Path, ".openAPIV3Schema")
		f.Level, f.Expression.Path = reports.LevelNote, root+".openAPIV3Schema.properties.spec"
		f.Message = "spec is optional, so users can remove it and add it again with other values in its immutable fields"
	}
	return f
}
