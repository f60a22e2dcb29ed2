package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rows"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

const (
	// maxEdits is the number of edits with which a sample must become an allowed object.
	maxEdits = 8
	// maxVariations is the number of variations of an object that are tried.
	maxVariations = 600
)

// writer searches for the cases of a table.
type writer struct {
	ctx       context.Context
	env       *check.Env
	tested    *format.Manifest
	all       []*format.Manifest
	shared    rows.Context    // the fields of the table
	namespace string          // of the objects, if a selector asks for a name
	versions  *rules.Coverage // knows the rules that several versions have
	// denied has the first request that each validation has denied, by the path of its expression.
	denied map[string]*check.Result
	err    error
}

// cases returns the rows of the table: an allowed case for each kind, and a denied one for each validation.
func (w *writer) cases() string {
	validations := rules.Validations(w.tested)
	isComplete := func() bool {
		return !slices.ContainsFunc(validations, func(e rules.Validation) bool { return w.denied[e.Path] == nil })
	}
	local := rows.Context{Namespace: object{"metadata": object{"name": check.Namespace}}}
	var text strings.Builder
	resources, count := w.resources(), 0
	for _, r := range resources {
		name := strings.ToLower(r.Kind)
		if w.tested.IsDefinition() {
			name += "-" + r.Version
		}
		request := w.request(r)
		found, allowed := w.allowed(w.sample(r), request)
		if allowed == nil {
			fmt.Fprintf(&text, "# Add a %s that is allowed. No generated one is.\n", r.Kind)
			continue
		}
		smallest := w.shrink(found, func(o object) bool {
			return w.distance(w.send(request(o))) == w.distance(allowed)
		})
		allowed = w.send(request(smallest))
		text.WriteString(local.Row(name+"-allowed", allowed.Step, w.expectation(allowed)))
		count++
		for _, base := range []object{smallest, found} {
			w.vary(base, isComplete)
		}
	}
	for i, validation := range validations {
		at := w.tested.PositionOf(validation.Path)
		fmt.Fprintf(&text, "# %s:%d: %s\n", path.Base(at.File), at.Line, brief(validation.Text))
		if denied := w.denied[validation.Path]; denied == nil {
			text.WriteString("# Add a case for which this is false. No generated object is one.\n")
		} else {
			denied = w.shrinkDenied(denied)
			text.WriteString(local.Row(fmt.Sprintf("violates-%d", i), denied.Step, w.expectation(denied)))
			count++
		}
	}
	if count == 0 && len(resources) == 0 {
		w.err = cmp.Or(w.err, fmt.Errorf("%w: the rules name only subresources, or resources whose "+
			"CustomResourceDefinition is not in the directory", ErrNoCase))
	} else if count == 0 {
		w.err = cmp.Or(w.err, fmt.Errorf("%w: each generated request is invalid or ends in an error", ErrNoCase))
	}
	return text.String()
}

// brief returns the beginning of an expression, on one line.
func brief(expression string) string {
	const limit = 90
	text := []rune(strings.Join(strings.Fields(expression), " "))
	if len(text) > limit {
		return string(text[:limit]) + " ..."
	}
	return string(text)
}

// resources returns each version of a definition, or one version of each resource that a policy matches.
func (w *writer) resources() []*check.Resource {
	if w.tested.IsDefinition() {
		return slices.DeleteFunc(w.env.Resources(), func(r *check.Resource) bool { return r.Definition == nil })
	}
	matched := slices.CompactFunc(rules.Matched(w.env, w.tested), func(a, b *check.Resource) bool {
		return a.Kind == b.Kind
	})
	const many = 30 // only wildcards match so many
	return slices.DeleteFunc(slices.Clone(matched), func(r *check.Resource) bool {
		return !w.env.Matches(r, "", "CREATE", "UPDATE", "DELETE") ||
			len(matched) > many && !slices.Contains([]string{"ConfigMap", "Pod", "Deployment"}, r.Kind)
	})
}

// sample returns the object of a resource with which the search begins: for a definition, one of its author.
func (w *writer) sample(r *check.Resource) object {
	sample := w.env.NewSample(r, "sample")
	if i := slices.IndexFunc(w.all, func(m *format.Manifest) bool {
		return w.tested.IsDefinition() && w.env.ResourceOf(m.Object) == r && m.Name() != ""
	}); i >= 0 {
		sample = w.all[i].Object
	}
	if !r.IsNamespaced {
		return sample
	}
	return generate.With(sample, cmp.Or(w.namespace, check.Namespace), "metadata", "namespace")
}

// request returns a function that makes the simplest request with an object that the tested manifest matches.
func (w *writer) request(r *check.Resource) func(object) check.Step {
	return func(o object) check.Step {
		switch {
		case w.env.Matches(r, "", "CREATE"):
			return check.Creation(o)
		case w.env.Matches(r, "", "UPDATE"):
			return check.Update("", "", o, generate.With(o, "yes", "metadata", "annotations", "example.com/reviewed"))
		}
		return check.Step{Verb: check.Delete, Old: o}
	}
}

// send makes a step, and keeps its result if it is the first one that a validation denies.
func (w *writer) send(step check.Step) *check.Result {
	step.IsStrict = true
	r, err := w.env.Send(w.ctx, step)
	w.err = cmp.Or(w.err, err)
	if path := w.versions.First(w.tested, violated(r)); path != "" && w.denied[path] == nil {
		w.denied[path] = r
	}
	return r
}

// violated returns the path of the validation whose message users get, or "".
func violated(r *check.Result) string {
	for _, step := range r.Decisions {
		if all := check.Violations(step); len(all) > 0 && len(check.Errors(step)) == 0 && (r.Denied() || r.Allowed()) {
			return all[0].Path
		}
	}
	return ""
}

// distance says how far a request is from one that the tested manifest evaluates and allows. The first number
// is the most important one. The last number is smaller if more parts of the expressions are true.
type distance [3]int

// The first numbers of distances.
const (
	isAllowed   = iota
	isUnchanged // by a mutating policy
	isViolation
	isSkipped
	isInvalid
)

func (w *writer) distance(r *check.Result) distance {
	d, applies := distance{isViolation, len(r.Causes)}, w.tested.IsDefinition() && r.Code != 0
	for _, step := range r.Decisions {
		applies = applies || step.Configuration == w.tested.Name() && step.Outcome != decision.Skipped
		d[1] += len(check.Violations(step)) + len(check.Errors(step))
		for _, e := range step.Evaluations {
			for _, part := range e.Parts {
				if part.Value == "true" {
					d[2]--
				}
			}
		}
	}
	switch {
	case !applies && r.Allowed():
		d[0] = isSkipped
	case !applies, d[1] == 0 && !r.Allowed():
		d[0] = isInvalid
	case d[1] > 0:
	case w.tested.Kind().Kind == "MutatingAdmissionPolicy" && !r.IsChanged():
		return distance{isUnchanged}
	default:
		return distance{isAllowed}
	}
	return d
}

// allowed edits an object until a request with it is allowed. The result is nil if that fails.
func (w *writer) allowed(o object, request func(object) check.Step) (object, *check.Result) {
	best := w.send(request(o))
	for range maxEdits {
		base, start := o, w.distance(best)
		vary := w.env.Vary
		if start[0] == isInvalid { // the tested manifest says nothing about the fields that are missing
			vary = generate.Variations
		}
		for _, edits := range w.variations(base, vary) {
			if d := w.distance(best); d[0] == isAllowed || slices.Compare(d[:2], start[:2]) < 0 {
				break
			}
			if edits.Apply(base)["spec"] == nil && base["spec"] != nil { // such an object shows nothing
				continue
			}
			r := w.send(request(edits.Apply(base)))
			if d, least := w.distance(r), w.distance(best); slices.Compare(d[:], least[:]) < 0 {
				o, best = edits.Apply(base), r
			}
		}
		if w.distance(best) == start {
			break
		}
	}
	if class := w.distance(best)[0]; class == isViolation || class == isInvalid {
		return nil, nil
	}
	return o, best
}

func (w *writer) variations(o object, vary func(object, *generate.Schema) []generate.Edits) []generate.Edits {
	all := slices.DeleteFunc(vary(o, w.env.SchemaOf(o)), func(edits generate.Edits) bool {
		return edits.Touch("status") || edits.Touch("metadata", "generateName")
	})
	return all[:min(len(all), maxVariations)]
}

// vary sends the variations of an allowed object, until each validation has denied one.
func (w *writer) vary(base object, isComplete func() bool) {
	r := w.env.ResourceOf(base)
	sendAll := func(request func(object) check.Step) {
		for _, edits := range w.variations(base, w.env.Vary) {
			if !isComplete() {
				w.send(request(edits.Apply(base)))
			}
		}
	}
	if w.env.Matches(r, "", "CREATE") {
		sendAll(check.Creation)
	}
	if w.env.Matches(r, "", "UPDATE") && (w.env.Policies.KnowsOperation || !w.env.Matches(r, "", "CREATE")) {
		sendAll(func(o object) check.Step { return check.Update("", "", base, o) })
	}
	if w.env.Matches(r, "", "DELETE") {
		sendAll(func(o object) check.Step { return check.Step{Verb: check.Delete, Old: o} })
	}
}

func (w *writer) shrink(o object, holds func(object) bool) object {
	return generate.Shrink(o, func(smaller object, removed generate.Path) bool {
		return w.err == nil && removed.String() != "spec" && holds(smaller)
	})
}

// shrinkDenied returns the result of a request with a smaller object that the same validation denies.
func (w *writer) shrinkDenied(denied *check.Result) *check.Result {
	step := denied.Step
	shrunk := &step.Old
	if step.Verb == check.Create {
		shrunk = &step.Body
	}
	*shrunk = w.shrink(*shrunk, func(smaller object) bool {
		*shrunk = smaller
		return violated(w.send(step)) == violated(denied)
	})
	return w.send(step)
}

// expectation returns the field expect of a case with a result.
func (w *writer) expectation(r *check.Result) any {
	if path := violated(r); path != "" {
		outcome, message := "denied", rules.Message(w.tested, path)
		hasWarning := func(step decision.Step) bool { return len(step.Warnings) > 0 }
		switch {
		case r.Allowed() && slices.ContainsFunc(r.Decisions, hasWarning):
			return object{"warned": cmp.Or(message, w.tested.Name())}
		case r.Allowed(): // the binding only audits
			return "allowed"
		case w.tested.IsDefinition():
			outcome = "invalid"
		}
		if message == "" {
			return outcome
		}
		return object{outcome: message}
	}
	if !r.IsChanged() {
		return "allowed"
	}
	control := r.Step
	control.Without = check.AllWebhooks
	unchanged, again := check.AsWritten(w.send(control).Object), check.AsWritten(w.send(control).Object)
	fields := object{}
	for _, change := range generate.Changes(unchanged, r.Mutated, generate.Diff(unchanged, again)) {
		path := change.Path.OutsideLists()
		fields = generate.With(fields, path.Get(r.Mutated), path...)
	}
	return object{"object": fields}
}
