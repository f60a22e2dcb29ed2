package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
)

// writer writes the cases of a table.
type writer struct {
	ctx    context.Context
	server *undertest.Policies
	tested *manifest.Object
	limit  int // see Options
	// warns means that a violation may be allowed with a warning.
	warns bool
	// shared has the fields of the table, and local is the same without them.
	shared, local casetext.Context
	text          casetext.List
	table         *Table
}

// addCase adds a case that expects the result that a request has had.
func (w *writer) addCase(r *check.Result, name ...string) {
	w.text.WriteString(w.local.Case(w.text.NewName(name...), r.Step, w.expectation(r)))
}

// addSample adds a case for a sample. reference is how the table can name it, or "".
func (w *writer) addSample(sample *check.Sample, reference string) {
	r := w.send(check.Creation(sample.Object))
	name := cmp.Or(format.Object(sample.Object).Unstructured().GetName(), "generated")
	if !r.Allowed() {
		w.text.Comment("This sample is rejected: %s", reasonOf(r))
		w.table.Rejected = append(w.table.Rejected,
			fmt.Sprintf("%s: the sample %s is rejected: %s", sample.Position, name, reasonOf(r)))
	}
	if reference == "" && secrets.Is(sample.Object) {
		w.text.Comment("Add a case for the Secret at %s. Its values are not copied.", sample.Position)
		return
	}
	if reference == "" {
		w.addCase(r, "sample", name)
		return
	}
	w.text.WriteString(w.local.Item(casetext.Field{Name: "name", Value: w.text.NewName("sample", name)},
		casetext.Field{Name: "create", Value: reference}, casetext.Field{Name: "expect", Value: w.expectation(r)}))
}

// objectInError matches the beginning of an error, which names the object. The name may be random.
var objectInError = regexp.MustCompile(`^\S+ "[^"]*" is (invalid|forbidden): `)

// reasonOf returns why a request is rejected, without the values of Secrets.
func reasonOf(r *check.Result) string { return r.Hide(objectInError.ReplaceAllString(r.Reason(), "")) }

// addAllowed adds an allowed case for each resource.
func (w *writer) addAllowed(found *search.Results) {
	for _, resource := range found.Resources {
		nearest, version := found.Nearest[resource], ""
		if w.tested.IsCRD() {
			version = resource.Version
		}
		if found.IsAllowed[resource] {
			w.addCase(w.shrink(nearest), resource.Kind, version, "allowed")
			continue
		}
		answer := "the API server does not store the object that it needs"
		if nearest != nil {
			answer = cmp.Or(reasonOf(nearest), "the policy does not apply to it, or finds a violation")
		}
		w.text.Comment("Add a %s that is allowed. The answer to the best generated one: %s", resource.Kind, answer)
		w.table.Unanswered = append(w.table.Unanswered,
			fmt.Sprintf("found no %s that is allowed; the answer to the best request: %s", resource.Kind, answer))
	}
}

// addViolations adds a case for each match condition and each validation, for which it is false, and the nearest
// case that is allowed.
func (w *writer) addViolations(found *search.Results) {
	const limit = 90
	for _, x := range rules.Expressions(w.tested) {
		if !x.IsBoolean() || x.First != x.Path {
			continue
		}
		at := format.PositionOf(w.tested, x.Path)
		w.text.Comment("%s:%d: %s", path.Base(at.File), at.Line, rules.Brief(x.Text, limit))
		switch pair := found.Pairs[x.Path]; {
		case pair.Violation == nil:
			w.text.Comment("Add a case for which this is false. The search has not found one.")
			w.table.Unanswered = append(w.table.Unanswered,
				fmt.Sprintf("found no request for which the expression at %s:%d is false", path.Base(at.File), at.Line))
		case pair.Allowed == nil:
			r := w.shrink(pair.Violation)
			w.text.WriteString(w.local.Case(w.text.NewName(reports.ShortPath(x.Path)), r.Step, w.expectationFor(x, r)))
		default:
			r := pair.Violation
			w.text.WriteString(w.local.Case(w.text.NewName(pair.Names[0]), r.Step, w.expectationFor(x, r)))
			w.addCase(pair.Allowed, pair.Names[1])
		}
	}
}

func (w *writer) send(step check.Step) *check.Result {
	step.IsStrict = true
	return w.server.Send(w.ctx, step)
}

// shrink returns the result of a request with a smaller object, for which the same expressions decide.
func (w *writer) shrink(r *check.Result) *check.Result {
	summary := func(r *check.Result) string {
		return fmt.Sprint(r.Code, len(r.Causes), r.Violations(), len(r.Errors()), r.IsChanged(), w.skippedBy(r))
	}
	shrunk := func(step *check.Step) *object {
		if step.Verb == check.Create {
			return &step.Body
		}
		return &step.Old
	}
	edit.Shrink(*shrunk(&r.Step), func(smaller object, removed edit.Path) bool {
		if removed.String() == "spec" {
			return false
		}
		step := r.Step
		*shrunk(&step) = smaller
		next := w.send(step)
		isSame := summary(next) == summary(r)
		if isSame {
			r = next
		}
		return isSame
	})
	return r
}

// skippedBy returns why the tested policy has not applied to a request, or "".
func (w *writer) skippedBy(r *check.Result) (reason string) {
	for _, step := range r.Decisions {
		if runner.IsPolicy(step) && step.Outcome != decision.Skipped {
			return ""
		} else if runner.IsPolicy(step) {
			reason = step.Reason
		}
	}
	return reason
}

// expectationFor returns the field expect of a case for which an expression is false.
func (w *writer) expectationFor(x rules.Expression, r *check.Result) any {
	outcome, message := "denied", rules.Message(w.tested, x.Path)
	hasWarning := func(step decision.Step) bool { return len(step.Warnings) > 0 }
	switch {
	case x.IsCondition():
		return "skipped"
	case x.IsRule():
		outcome = "invalid"
	case r.Allowed() && slices.ContainsFunc(r.Decisions, hasWarning):
		return object{"warned": cmp.Or(message, w.tested.GetName())}
	case r.Allowed(): // the binding only audits
		return "allowed"
	}
	if message == "" {
		return outcome
	}
	return object{outcome: message}
}

// expectation returns the field expect of a case with a result.
func (w *writer) expectation(r *check.Result) any {
	switch {
	case r.IsInvalid():
		return "invalid"
	case r.Denied() && len(r.Errors()) == 0:
		return "denied"
	case !r.Allowed():
		return object{"error": object{"code": r.Code}}
	case w.skippedBy(r) != "":
		return "skipped"
	case w.warns && len(r.Warnings) == 0:
		return object{"warnings": []any{}}
	case !r.IsChanged():
		return "allowed"
	}
	control := r.Step
	control.Without = check.AllWebhooks
	unchanged, again := check.AsWritten(w.send(control).Object), check.AsWritten(w.send(control).Object)
	if unchanged["kind"] == nil { // only the mutation makes the object valid
		unchanged, again = r.Sent, r.Sent
	}
	pins := func(path edit.Path, isAdded bool) bool {
		value := path.Get(r.Mutated)
		isChosen := !reflect.DeepEqual(path.Get(unchanged), path.Get(again)) // by the API server
		isSecret := !reflect.DeepEqual(r.Conceal(edit.Change{Path: path, New: value}).New, value)
		return !isChosen && !isSecret && !(isAdded && casetext.IsDefault(w.ctx, w.server, r.Mutated, path))
	}
	if fields := casetext.Changes(unchanged, r.Mutated, pins); fields != nil {
		return object{"object": fields}
	}
	return "allowed"
}
