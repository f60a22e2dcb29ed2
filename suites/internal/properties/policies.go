package properties

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

const readme = "suites/policy/README.md"

// Policies returns the properties in the form that admission policies and the validation rules of
// custom resources must have. The checks need a server that records its decisions.
func Policies() []*check.Check {
	checks := []*check.Check{errorCheck(), {
		Rule: reports.Rule{
			ID: "policy.bypass", Level: reports.LevelWarning, Source: readme,
			Statement: "What is denied in a new object cannot be reached in another way.",
			Change: "Match UPDATE and the subresources that change the field: scale, resize or ephemeralcontainers. " +
				"Check initContainers and ephemeralContainers too, and use the same rules in all versions.",
		},
		Scope: check.Inputs, Run: policyBypass,
	}, {
		Rule: reports.Rule{
			ID: "policy.immutable", Level: reports.LevelWarning, Source: readme,
			Statement: "A field that cannot be changed cannot be removed and added again.",
			Change: "Make the field required, or deny its removal. A rule of a definition is not evaluated if its " +
				"field is absent, so add one to the parent, such as !has(oldSelf.name) || has(self.name).",
		},
		Scope: check.Inputs, Run: immutable,
	}, {
		Rule: reports.Rule{
			ID: "policy.cost", Level: reports.LevelWarning, Source: readme,
			Statement: "The expressions stay within the cost limit for large objects.",
			Change: "Avoid a loop inside another loop over the same entries. Or limit the number of entries, with " +
				"maxItems or a validation that has a clear message.",
		},
		Scope: check.Once, Run: cost,
	}, {
		Rule: reports.Rule{
			ID: "policy.idempotent", Level: reports.LevelWarning, Source: readme,
			Statement: "A mutating policy does not change an object again that it has changed.",
			Change: "Test in a match condition whether the object has the change. The policy gets its own result in " +
				"updates, in reinvocations, and when a user restores a backup.",
		},
		Scope: check.Inputs, Run: policyIdempotent,
	}, {
		Rule: reports.Rule{
			ID: "policy.valid-result", Level: reports.LevelWarning, Source: readme,
			Statement: "If an object is valid, it is still valid after a mutating policy.",
			Change: "Use only values that the kind allows. Do not change immutable fields, such as the containers " +
				"of a pod, in an UPDATE.",
		},
		Scope: check.Inputs, Run: policyRequests, Observe: policyValidResult,
	}, {
		Rule: reports.Rule{
			ID: "policy.removable", Level: reports.LevelWarning, Source: readme,
			Statement: "An object that is older than a policy can be deleted.",
			Change:    "Remove DELETE from the operations, or let the validation be true for it.",
		},
		Scope: check.Inputs, Run: policyRemovable,
	}}
	for _, c := range checks {
		c.Needs = check.NeedServer
	}
	return checks
}

func errorCheck() *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "policy.error", Level: reports.LevelWarning, Source: readme,
			Statement: "No expression ends in an error for a valid request.",
			Change: "Test optional fields with has(), or read them as in object.?spec.?replicas.orValue(1). " +
				"oldObject is null for CREATE, and object is null for DELETE.",
		},
		Scope: check.Inputs, Run: policyRequests, Observe: evaluates,
	}
}

// ErrorFinding returns the finding for an expression that has failed. when names the request.
func ErrorFinding(failed check.ExpressionError, when string) check.Finding {
	return check.Finding{Check: errorCheck(), Expression: failed.Expression, Cause: failed.Path,
		Message: fmt.Sprintf("the expression fails %s, so %s: %s", when, failed.Effect, failed.Message)}
}

// denial returns the expectation of a case that an expression denies.
func denial(x check.Expression) string {
	if x.IsRule() {
		return "invalid"
	}
	return "denied"
}

// policyRequests is like sendRequests. It omits updates for which the expressions get nothing new.
func policyRequests(p *check.Pass) {
	old, resource := p.Created().Stored(), p.ResourceOf(p.Sample.Object)
	if old == nil {
		return
	}
	isUpdated, isAllowed := p.Matches(resource, "", "UPDATE"), p.Created().Allowed()
	if p.IsEdited() && isUpdated && (p.Policies.KnowsOperation || p.Edits.Touch("status") ||
		!p.Matches(resource, "", "CREATE")) {
		p.Do(editing(p))
		if isAllowed && !p.Edits.Touch("status") {
			p.Do(correcting(p, old))
		}
	}
	if isAllowed && p.Matches(resource, "", "DELETE") {
		p.Do(deleting(old))
	}
	if p.IsEdited() || !isAllowed {
		return
	}
	if isUpdated {
		p.Do(annotating(old))
		p.Do(annotatingOlder(p))
	}
	for _, subresource := range resource.Subresources {
		if step, _ := subresourceStep(p, old, subresource); step.Verb == check.Patch &&
			p.Matches(resource, subresource) {
			p.Do(step)
		}
	}
}

// evaluates reports the first error of each policy, unless the policy denies the request anyway.
func evaluates(p *check.Pass, r *check.Result) {
	p.Checked()
	for _, step := range r.Decisions {
		for _, failed := range check.Errors(step) {
			expect := "allowed"
			if strings.HasSuffix(failed.Reader.Path, ".messageExpression") {
				expect = denial(failed.Expression)
			} else if len(check.Violations(step)) > 0 {
				continue
			}
			// API servers apply mutating policies before they validate an object.
			if !r.FitsSchema() || !failed.IsRule() && !p.Control(r.Step, check.AllWebhooks).Allowed() {
				continue
			}
			failed.Message = r.Hide(failed.Message)
			f := ErrorFinding(failed, "for a valid request")
			f.Result, f.Expect = r, expect
			p.Report(f)
			break // the others often have the same cause
		}
	}
}

func policyBypass(p *check.Pass) {
	denied := p.Created()
	if !denied.Denied() || p.Edits.Touch("status") || !p.IsEdited() || !p.Base().Allowed() {
		return
	}
	p.Checked()
	report := func(r *check.Result, how string) {
		if r.ID == "update" && !p.Policies.KnowsOperation && r.Satisfies(*denied.Violation) {
			return // the stored object has defaults with which the value is right
		}
		p.Report(check.Finding{Result: r, Expression: *denied.Violation, Expect: denial(*denied.Violation),
			Message: "the validation denies this in a new object, but " + how})
	}
	inLaterRequests(p, report)
	resource := p.ResourceOf(p.Sample.Object)
	for _, version := range resource.Versions() {
		if conversion := resource.Definition.Spec.Conversion; conversion != nil && conversion.Webhook != nil {
			break
		}
		other := generate.With(denied.Body, resource.Group+"/"+version, "apiVersion")
		if r := p.Do(named("create-in-"+version, "CREATE in version "+version, check.Creation(other))); r.Allowed() &&
			hasEdits(r.Object, other, p.Edits) {
			report(r, "users can create the same object in version "+version)
		}
	}
}

// immutable tries a denied change of a field in two steps: it removes the field, or one that contains it,
// and adds it with the new value.
func immutable(p *check.Pass) {
	if !p.Policies.KnowsOperation || len(p.Edits) != 1 || p.Edits[0].Op == generate.Remove || !p.Base().Allowed() {
		return
	}
	change := p.Do(editing(p))
	if !change.Denied() || p.Created().Denied() || change.Subresource != "" ||
		p.Edits[0].Path.Get(change.Previous) == nil {
		return
	}
	updated := p.Edits.Apply(change.Old)
	for path := p.Edits[0].Path; len(path) > 0 && path.String() != "metadata"; path = path[:len(path)-1] {
		without := generate.Without(change.Old, path...)
		removal := p.Do(check.Update("update-remove", "UPDATE that removes a field", change.Old, without))
		if !removal.Allowed() || path.Get(removal.Object) != nil {
			continue
		}
		if p.Do(check.Update("update-add", "UPDATE that adds the field again", without, updated)).Allowed() {
			p.Report(check.Finding{
				Result: removal, Expression: *change.Violation, Cause: change.Violation.Path,
				Expect: denial(*change.Violation),
				Message: fmt.Sprintf("a change of %s is denied, but users can remove %s and add it again with another value",
					p.Edits[0].Path, path),
			})
			return
		}
	}
}

// largeSize is the number of entries in a large list or map. The API allows many more, with which any
// loop exceeds the cost limit, but such objects are rare.
const largeSize = 1000

// cost enlarges each list and each map that the expressions read.
func cost(p *check.Pass) {
	seen := sets.New[string]()
	for _, s := range p.Samples {
		ofSample, schema := *p, p.SchemaOf(s.Object)
		ofSample.Sample = s
		for _, in := range append([]check.Input{{Sample: s}}, ofSample.Variations(largeSize)...) {
			step := creation(s)
			step.Body = in.Object()
			for _, path := range p.Policies.Hints.Collections(step.Body, schema) {
				field := path.Field()
				name := field[max(len(field)-2, 0):].String() // the same in all kinds of workloads
				if !seen.Has(name) && p.DoUnobserved(step).Allowed() {
					seen.Insert(name)
					enlarge(p, step, path)
				}
			}
		}
	}
}

// enlarge reports the smallest of some sizes of a list or a map that exceeds the cost limit.
func enlarge(p *check.Pass, step check.Step, path generate.Path) {
	p.Checked()
	small := step.Body
	var finding *check.Finding
	for size := largeSize; size > 1; size /= 2 {
		step.Body, size = generate.Enlarged(small, p.SchemaOf(small), path, size)
		r := p.DoUnobserved(step)
		x, isExceeded := exceedsCost(r, path)
		if !isExceeded {
			break
		}
		finding = &check.Finding{Result: r, Expression: x, Cause: x.Path, Expect: "allowed", IsCertain: true,
			Message: fmt.Sprintf("the cost limit is exceeded if %s has %d entries", path, size)}
	}
	if finding != nil {
		p.Report(*finding)
	}
}

// exceedsCost returns the expression that has exceeded the cost limit because of a field.
func exceedsCost(r *check.Result, path generate.Path) (check.Expression, bool) {
	isAboutCost := func(message string) bool { // API servers have no code for it
		return strings.Contains(message, "cost limit exceeded") || strings.Contains(message, "cost budget")
	}
	for _, step := range r.Decisions {
		for _, failed := range check.Errors(step) {
			if isAboutCost(failed.Message) {
				return failed.Expression, true
			}
		}
		// The record has the results that validation rules have without a limit.
		for _, e := range slices.Backward(step.Evaluations) {
			if x := check.ExpressionOf(step, e); x.IsRule() && isAboutCost(r.Message) &&
				strings.HasPrefix(path.String(), e.Field) {
				return x, true
			}
		}
	}
	return check.Expression{}, false
}

// ownResult is the id of the step that only policyIdempotent reports on.
const ownResult = "create-result"

func policyIdempotent(p *check.Pass) {
	first := p.Created()
	if !first.Allowed() || !first.IsChanged() {
		return
	}
	second := p.Do(named(ownResult, "CREATE of the policy's own result", check.Creation(first.Mutated)))
	mutation := second.Mutation()
	if mutation == nil {
		return
	}
	f := check.Finding{Result: second, Expression: *mutation, Cause: mutation.Path, Expect: "allowed"}
	if !second.Allowed() && p.Control(second.Step, check.AllWebhooks).Allowed() {
		f.Message = "the policy changes an object again that it has already changed, and then it is rejected: " +
			withoutName(second)
		p.Report(f)
	}
	if changes := generate.Diff(first.Mutated, second.Mutated); second.Allowed() && len(changes) > 0 {
		path := changes[0].Path.OutsideLists() // a case compares whole lists
		f.Expect = object{"object": secrets.OmitIn(generate.With(object{}, path.Get(first.Mutated), path...), first.Body)}
		f.Message = fmt.Sprintf("the policy changes an object again that it has already changed: %s",
			second.Conceal(changes[0]))
		p.Report(f)
	}
}

func policyValidResult(p *check.Pass, r *check.Result) {
	mutation := r.Mutation()
	if mutation == nil || r.ID == ownResult {
		return
	}
	p.Checked()
	hasFailed := slices.ContainsFunc(r.Decisions, func(s decision.Step) bool { return s.Outcome == decision.Failed })
	if r.Rejected() && !hasFailed && p.Control(r.Step, check.AllWebhooks).Allowed() {
		p.Report(check.Finding{Result: r, Expression: *mutation, Cause: mutation.Path, Expect: "allowed",
			Message: "the API server rejects the changed object: " + withoutName(r)})
	}
}

func policyRemovable(p *check.Pass) {
	created := p.Created()
	if !created.Denied() || !p.Matches(p.ResourceOf(created.Body), "", "DELETE") {
		return
	}
	if r := p.Do(deleting(created.Stored())); r.Denied() && *r.Violation == *created.Violation {
		p.Report(check.Finding{Result: r, Expression: *r.Violation, Cause: r.Violation.Path, Expect: "allowed",
			Message: "nobody can delete an object that is older than this validation and violates it"})
	}
}
