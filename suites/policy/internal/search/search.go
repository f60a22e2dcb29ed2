// Package search finds requests that give the expressions of a policy or a CRD new outcomes.
//
// It works as a fuzzer does, but without chance: a request that gives any part of an expression a new outcome is
// kept and edited further. The edits come from the expressions: the fields that they read, their literals, the
// neighbors of their numbers, and strings that match their patterns or nearly do. Start reading at [Run].
package search

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// Goal says when the search for an expression ends.
type Goal int

const (
	// Violations ends it when the expression has been false.
	Violations Goal = iota
	// Errors also removes fields from each request with a new outcome.
	Errors
	// Boundaries tries all edits of each request with a new outcome.
	Boundaries
)

// Options say what Run searches for, and where.
type Options struct {
	// Server must record its decisions. Call its method Use first.
	Server *undertest.Policies
	// Send, if not nil, sends steps instead of Server.
	Send func(context.Context, check.Step) *check.Result
	// Manifests are all that the server has.
	Manifests []*manifest.Object
	// Namespace is the one for generated objects.
	Namespace object
	// Samples are the objects from which the search starts, besides a generated one.
	Samples []*check.Sample

	Goal Goal
	// Limit is the largest number of requests for each expression and each resource.
	Limit int
	// Selects, if not nil, reports whether to search for an expression.
	Selects func(rules.Expression) bool
	// Constraints are searched like expressions.
	Constraints []Constraint
}

// HasSample reports whether one of the samples is an object of a resource.
func (o Options) HasSample(r *check.Resource) bool {
	return slices.ContainsFunc(o.Samples, func(s *check.Sample) bool { return o.Server.ResourceOf(s.Object) == r })
}

// Results are the requests that a search has found.
type Results struct {
	// Resources are those for which it has sent requests.
	Resources []*check.Resource
	// Nearest has for each resource a request that the manifest applies to and allows, or else the nearest one.
	// IsAllowed says which it is.
	Nearest   map[*check.Resource]*check.Result
	IsAllowed map[*check.Resource]bool
	// Pairs has requests for which a validation or a match condition is false, by Expression.First. For a
	// policy, it is the first expression that is false. It is only set for the goal Violations.
	Pairs map[string]Pair
	// violations has the same requests as they were found.
	violations map[string]*attempt
	// Inputs are those that are denied, changed or end in an error, each for another reason.
	Inputs []check.Input
	Loops  []check.Loop
}

// Run searches requests for a policy or a CRD. The same options give the same results. Server.Err says
// whether they are complete.
func Run(ctx context.Context, tested *manifest.Object, o Options) *Results {
	if o.Send == nil {
		o.Send = o.Server.Send
	}
	results := &Results{
		Resources: resourcesOf(tested, o), Nearest: map[*check.Resource]*check.Result{},
		IsAllowed: map[*check.Resource]bool{}, Pairs: map[string]Pair{}, violations: map[string]*attempt{},
	}
	for _, resource := range results.Resources {
		newSearch(ctx, tested, resource, o, results).run()
	}
	return results
}

// Params returns an object with the fields that a policy reads in its params. If the CRD of their kind is
// among the manifests, it also tries to make the object valid. Only Server, Manifests, Namespace and Limit count.
func Params(ctx context.Context, policy *manifest.Object, empty object, o Options) object {
	var reads []*read
	all := rules.Expressions(policy)
	for _, x := range all {
		for _, r := range readsOf(x, all) {
			if r.path[0] == params && !r.path.HasPrefix(edit.Path{params, "metadata"}) {
				r.path = edit.Path{newObject}.Child(r.path[1:]...)
				reads = append(reads, r)
			}
		}
	}
	o.Send = func(ctx context.Context, step check.Step) *check.Result {
		step.Without = check.AllWebhooks
		return o.Server.Send(ctx, step)
	}
	s := newSearch(ctx, policy, o.Server.ResourceOf(empty), o, &Results{violations: map[string]*attempt{}})
	s.begin()
	return objectOf(s.start(fill(s.requestWith(empty), s.schema, reads), "CREATE", nil).request)
}

// resourcesOf returns each version of a CRD, or one version of each resource that a policy matches.
func resourcesOf(tested *manifest.Object, o Options) []*check.Resource {
	matched := rules.Matched(o.Server, tested)
	if tested.IsCRD() {
		return matched
	}
	const many = 30 // only wildcards match so many
	isWildcard := len(matched) > many
	matched = slices.DeleteFunc(matched, func(r *check.Resource) bool {
		isCommon := r.CRD != nil || slices.Contains([]string{"ConfigMap", "Pod", "Deployment"}, r.Kind)
		return len(operationsOf(tested, r, o)) == 0 || isWildcard && !isCommon && !o.HasSample(r)
	})
	return slices.CompactFunc(matched, func(a, b *check.Resource) bool { return a.GroupResource() == b.GroupResource() })
}

type operation = admissionregistrationv1.OperationType

// operationsOf returns the operations for which a manifest matches a resource.
func operationsOf(tested *manifest.Object, r *check.Resource, o Options) []operation {
	return slices.DeleteFunc([]operation{"CREATE", "UPDATE", "DELETE"}, func(op operation) bool {
		return !slices.ContainsFunc(rules.Selections(tested, o.Manifests), func(s undertest.Selection) bool {
			return s.Matches(r, "", op)
		})
	})
}

// search is the search for one resource.
type search struct {
	Options
	*Results
	ctx        context.Context
	tested     *manifest.Object
	resource   *check.Resource
	operations []operation
	schema     *edit.Schema // of requests
	// surroundings is a request with only the namespace and the params.
	surroundings object
	// targets has the expressions of the tested manifest and of the resource's CRD. own has those to
	// search for, in order.
	targets map[check.Expression]*target
	own     []*target
	// nearest is the request in Results.Nearest.
	nearest *attempt
	// sent has the requests for the current target, and budget is the number that is left.
	sent   map[string]*attempt
	budget int
}

func newSearch(ctx context.Context, tested *manifest.Object, r *check.Resource, o Options, results *Results) *search {
	s := &search{
		Options: o, Results: results, ctx: ctx, tested: tested, resource: r, operations: operationsOf(tested, r, o),
		surroundings: object{namespaceObject: o.Namespace}, targets: map[check.Expression]*target{},
	}
	var paramSchema *edit.Schema
	if found := s.params(); found != nil {
		s.surroundings[params], paramSchema = found, o.Server.SchemaOf(found)
	}
	s.schema = requestSchema(o.Server.SchemaOf(r.Empty()), paramSchema)
	for _, m := range o.Manifests {
		if m != tested && m.IsCRD() && m.GetName() == r.GroupResource().String() {
			s.addTargets(m)
		}
	}
	s.own = slices.DeleteFunc(s.addTargets(tested), func(t *target) bool {
		return t.First != t.Path || o.Selects != nil && !o.Selects(t.Expression)
	})
	for _, c := range o.Constraints {
		if c.Version == r.Version {
			s.own = append(s.own, c.target())
		}
	}
	return s
}

// addTargets adds the expressions of a manifest that decide about the resource, and returns them.
func (s *search) addTargets(m *manifest.Object) (added []*target) {
	all := rules.Expressions(m)
	for _, x := range all {
		if !x.IsVariable() && !x.IsMessage() && (!x.IsRule() || x.Version == s.resource.Version) {
			t := &target{Expression: x, reads: readsOf(x, all), seen: map[string]sets.Set[string]{}}
			s.targets[x.Expression], added = t, append(added, t)
		}
	}
	return added
}

// params returns the first params of the tested policy, or nil.
func (s *search) params() object {
	for _, binding := range s.Manifests {
		for _, o := range s.Server.Setup {
			isOfKind := format.Object(o).Unstructured().GroupVersionKind() == rules.SpecOf(s.tested).Params()
			if isOfKind && rules.Binds(binding, s.tested) && rules.Selects(binding, o) {
				return o
			}
		}
	}
	return nil
}

// run sends the samples, and then searches for each expression.
func (s *search) run() {
	s.begin()
	for _, sample := range s.Samples {
		if s.Server.ResourceOf(sample.Object) == s.resource {
			s.try(as(s.operations[0], withUser(s.requestWith(sample.Object), sample.User)), nil, nil)
		}
	}
	s.begin()
	generated := s.Server.NewSample(s.resource, "sample")
	if s.resource.IsNamespaced {
		generated = edit.With(generated, nameOf(s.Namespace), "metadata", "namespace")
	}
	s.start(s.requestWith(generated), s.operations[0], nil)
	s.tryKnown()
	for _, t := range s.own {
		s.begin()
		s.explore(t)
	}
	for _, t := range s.own {
		if _, isKnown := s.Pairs[t.First]; !isKnown && s.violations[t.First] != nil && s.Goal == Violations {
			s.Pairs[t.First] = s.pairFor(s.violations[t.First])
		}
	}
	if s.nearest != nil {
		s.Nearest[s.resource], s.IsAllowed[s.resource] = s.nearest.Result, isAllowed(s.nearest)
	}
}

// begin starts a part of the search that has its own budget.
func (s *search) begin() { s.sent, s.budget = map[string]*attempt{}, s.Limit }

func (s *search) isOver() bool { return s.budget <= 0 || s.ctx.Err() != nil || s.Server.Err() != nil }

// requestWith returns the creation of an object.
func (s *search) requestWith(o object) object { return withObjects(s.surroundings, nil, o) }

// as returns a request with another operation for the same object.
func as(op operation, request object) object {
	switch o := objectOf(request); op {
	case "UPDATE":
		return withObjects(request, o, o)
	case "DELETE":
		return withObjects(request, o, nil)
	default:
		return withObjects(request, nil, o)
	}
}

// tryKnown sends the common forms of objects, which no expression suggests.
func (s *search) tryKnown() {
	base := s.nearest
	if base == nil || base.Verb != check.Create {
		return
	}
	s.begin()
	all := generate.Known(base.Body)
	if base.Allowed() && base.IsChanged() {
		all = append(all, generate.InMutatedFields(s.Server.SchemaOf(base.Body), base.Body, base.Mutated)...)
	}
	for _, edits := range all {
		if !s.isOver() {
			s.try(edits.Inside(newObject).Apply(base.request), base, nil)
		}
	}
}

// explore searches the outcomes of a target. It edits the requests that were made for this target
// first, and then all others with a new outcome.
func (s *search) explore(t *target) {
	if s.nearest == nil || s.isEnough(t) {
		return
	}
	ofOtherTargets := t.queue
	t.queue = nil
	starts := s.sendStarts(t)
	for _, start := range starts {
		t.queue = slices.DeleteFunc(t.queue, start.isSame)
	}
	t.queue = append(t.queue, ofOtherTargets...)

	for _, start := range starts {
		s.expand(t, start)
	}
	for len(t.queue) > 0 && !s.isOver() {
		s.expand(t, t.next())
	}
}

// sendStarts sends two requests for each operation: one with all fields that a target reads, and one
// with only the field to which it belongs.
func (s *search) sendStarts(t *target) (starts []queued) {
	ownField := &read{path: edit.Path{newObject}.Child(t.Field...)}
	cannotBeSet := func(r *read) bool {
		path := locate(s.nearest.request, s.schema, r, nil)
		return len(path) < 2 || path[0] == params || !s.canEdit(path)
	}
	allFields := slices.DeleteFunc(append([]*read{ownField}, t.reads...), cannotBeSet)
	for _, op := range s.operationsFor(t) {
		for _, fields := range [][]*read{allFields, {ownField}} {
			creation := fill(as("CREATE", s.nearest.request), s.schema, fields)
			a := s.start(creation, op, ownField)
			s.addLoops(t, a)
			starts = append(starts, queued{attempt: a, outcome: s.outcomes(a)[t], isFirst: len(starts) == 0})
		}
	}
	return slices.CompactFunc(starts, queued.isSame)
}

// operationsFor returns the operations that a target can tell apart.
func (s *search) operationsFor(t *target) []operation {
	switch {
	case t.HasOptionalOld:
		return []operation{"CREATE", "UPDATE"}
	case t.IsRule() && t.readsOld():
		return []operation{"UPDATE"}
	case t.IsRule() || t.isConstraint:
		return []operation{"CREATE"}
	case slices.ContainsFunc(rules.Expressions(s.tested), rules.Expression.KnowsOperation):
		return s.operations
	}
	return slices.DeleteFunc(slices.Clone(s.operations), func(op operation) bool {
		return op == "UPDATE" && s.operations[0] == "CREATE"
	})
}

// start makes the object of a creation valid without removing a field, and sends it with an operation. If the
// operation is CREATE and the object has a status, the last request is the update that writes it.
func (s *search) start(creation object, op operation, kept *read) *attempt {
	hasField := func(a *attempt) bool {
		return kept == nil || locate(a.request, s.schema, kept, nil).Get(a.request) != nil
	}
	a := s.repair(s.try(creation, s.nearest, nil), nil, hasField)
	if o := objectOf(a.request); o["status"] != nil && s.resource.Has("status") {
		a = s.repair(s.try(withObjects(a.request, edit.Without(o, "status"), o), a, nil), nil, hasField)
	}
	if op == "CREATE" {
		return a
	}
	return s.repair(s.try(as(op, a.request), a, nil), nil, hasField)
}

// isReached reports whether a target has had the outcome that is hard to find.
func (s *search) isReached(t *target) bool {
	const maxRepairs = 3
	found := s.violations[t.First]
	switch {
	case t.IsMutation():
		return s.nearest != nil && s.nearest.IsChanged()
	case found != nil && t.IsRule(): // a case that also violates another rule says little about this one
		return len(found.Causes) <= 1 || t.repairs >= maxRepairs
	}
	return found != nil
}

// isEnough reports whether the goal needs no more requests for a target.
func (s *search) isEnough(t *target) bool {
	return s.Goal == Violations && s.isReached(t) && isAllowed(s.nearest)
}

// expand sends the edits of a request. The first request of a target gets all of them.
func (s *search) expand(t *target, q queued) {
	isDone := func() bool { return s.isOver() || s.isEnough(t) }
	if isDone() {
		return
	}
	if (q.isFalse || q.hasFailed) && !q.isClean(t) {
		t.repairs++
		s.repair(q.attempt, t, func(a *attempt) bool {
			o := s.outcomes(a)[t]
			return o.isFalse == q.isFalse && o.hasFailed == q.hasFailed
		})
	}
	m := s.movesFor(t, q.request, q.field)
	all := slices.Concat(m.likely, m.removals, m.plain)
	if s.Goal == Errors && s.isReached(t) && !q.isFirst {
		all = m.removals
	}
	for _, edits := range all {
		for _, request := range t.applied(q.request, edits) {
			if isDone() {
				return
			}
			s.try(request, q.attempt, edits)
		}
	}
}

// addLoops adds the collections that nested loops read in an allowed creation.
func (s *search) addLoops(t *target, a *attempt) {
	for _, r := range t.reads {
		path := locate(a.request, s.schema, r, nil)
		if !r.isInLoops || len(path) < 2 || path[0] != newObject || a.Verb != check.Create || !a.Allowed() {
			continue
		}
		value := path.Get(a.request)
		isKnown := slices.ContainsFunc(s.Loops, func(l check.Loop) bool { return slices.Equal(l.Path, path[1:]) })
		if value != nil && !isScalar(value) && reflect.ValueOf(value).Len() > 0 && !isKnown {
			s.Loops = append(s.Loops, check.Loop{Step: a.Step, Path: path[1:]})
		}
	}
}

// try sends a request that edits have made of another one, which may be nil. It removes the fields that
// conflict with the edits, and adds required ones.
func (s *search) try(request object, parent *attempt, edits edit.Edits) *attempt {
	const maxRounds = 3
	a := s.send(request, parent)
	if alone := withoutConflicts(a, edits); alone != nil {
		a = s.send(alone, parent)
	}
	for range maxRounds {
		if request = s.withRequired(a, edits); request == nil {
			break
		}
		a = s.send(request, parent)
	}
	return a
}

// send sends a request, unless that was done for the current target.
func (s *search) send(request object, parent *attempt) *attempt {
	key, _ := json.Marshal(request) // no error for decoded JSON
	if a := s.sent[string(key)]; a != nil {
		return a
	}
	s.budget--
	a := s.newAttempt(request, s.Send(s.ctx, s.stepOf(request)))
	a.base = baseOf(a, parent)
	s.sent[string(key)] = a
	s.keep(a)
	return a
}

// baseOf returns the last allowed creation of the same object from which a creation was made, or nil.
func baseOf(a, parent *attempt) object {
	if parent == nil || a.Verb != check.Create {
		return nil
	}
	base := parent.base
	if parent.Verb == check.Create && parent.Allowed() {
		base = parent.Body
	}
	if nameOf(base) != nameOf(a.Body) || namespaceOf(base) != namespaceOf(a.Body) {
		return nil
	}
	return base
}
