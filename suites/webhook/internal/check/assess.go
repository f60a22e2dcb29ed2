package check

import (
	"net/http"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file decides whether the answer of a webhook is wrong. Nothing else excuses an answer.

// Assessment says whether a webhook is at fault for a request that has failed.
type Assessment string

// The assessments. All but the first four excuse a wrong answer.
const (
	// Correct means that the webhooks have given valid answers.
	Correct Assessment = "correct"
	// Wrong means a crash, or an answer or a patch that the API server rejects.
	Wrong Assessment = "wrong"
	// OwnRequest means that the webhook's process has made the request, so no check can repeat it.
	OwnRequest Assessment = "own-request"
	// VariedReference means that the API server has rejected a patch that was made from a generated
	// variation of another object. The check that has varied it reports or counts that.
	VariedReference Assessment = "varied-reference"

	InvalidInput    Assessment = "invalid-input"
	WithoutDefaults Assessment = "without-defaults"
	ExpectedByCase  Assessment = "expected-by-case"
	NewIssuer       Assessment = "new-issuer"
	Disturbed       Assessment = "disturbed"
	OutsideSteps    Assessment = "outside-steps"
)

// waiver returns why a wrong answer is no finding, or "".
func (a Assessment) waiver() string {
	return map[Assessment]string{
		InvalidInput:    "no API server would accept the request anyway",
		WithoutDefaults: "the check had skipped the mutating webhooks, and with them the call does not fail",
		ExpectedByCase:  "a case expects the error",
		NewIssuer:       "the process had replaced its certificate, and the call succeeds with its new caBundle",
		Disturbed:       "a check disturbed the webhook at that time",
		OutsideSteps:    "no step of the check has made the request",
	}[a]
}

// MayBeWrong reports whether a request has failed in a way that a webhook can have caused by mistake.
func (r *Result) MayBeWrong() bool {
	hasRejectedPatch := r.IsChanged() && r.Rejected() && r.Code != http.StatusConflict
	return r.Broken != nil || r.FailsInConversion() || hasRejectedPatch
}

// Assessment returns what follows from the circumstance of a request, or else what [Pass.Assess]
// has found. It is "" if neither is known.
func (r *Result) Assessment() Assessment {
	switch r.Circumstance {
	case FromProgram:
		return OwnRequest
	case FromDisturbedProgram:
		return Disturbed
	case FromOtherClient:
		return OutsideSteps
	case InPassingCase:
		return ExpectedByCase
	case BeforeNewIssuer:
		return NewIssuer
	}
	if r.IsDirect && r.Broken != nil { // no API server stores the object
		return InvalidInput
	}
	if r.IsForReader() && r.MayBeWrong() && r.FailedCall() == nil {
		return VariedReference
	}
	return r.assessment
}

// IsWaived reports whether a webhook has failed for a request, but that is no finding.
func (r *Result) IsWaived() bool { return r.Assessment().waiver() != "" }

// HasCrashed reports whether a call has no valid answer, and nothing excuses that.
func (r *Result) HasCrashed() bool { return r.Broken != nil && !r.IsWaived() }

// HasLastingFailure reports whether a request shows a crash or a rejected patch. These count with
// any configuration, unlike a wrong path or a wrong caBundle.
func (r *Result) HasLastingFailure() bool {
	isOfAddress := func(c *Call) bool { return c.Code == http.StatusNotFound || c.IsUntrusted() }
	hasCrashed := func(c *Call) bool { return c.Crash != "" || (c.Problem() != "" && !isOfAddress(c)) }
	isWrong := r.MayBeWrong() && r.Assessment() != Correct
	return slices.ContainsFunc(r.Calls, hasCrashed) || (isWrong && !slices.ContainsFunc(r.Calls, isOfAddress))
}

// Assess returns the assessment of a result, by the object that was sent. The first call may make
// control requests.
func (p *Pass) Assess(r *Result) Assessment {
	if r.Assessment() == "" {
		own := *p
		own.Input = p.SentInput(r)
		r.assessment = own.assess(r)
	}
	return r.Assessment()
}

// SentInput returns the object of a request as a sample with edits. It differs from r.Input if a
// check has changed its input before it sent it, or has sent another object.
func (p *Pass) SentInput(r *Result) Input {
	in := r.Input
	switch {
	case r.Verb == Create && (in.Sample == nil || !reflect.DeepEqual(r.Body, in.Object())):
		return p.nearestInput(r)
	case r.Verb == Patch && r.Subresource == "" && in.Sample != nil && !in.IsEdited():
		// Checks change the metadata only in harmless ways, so a denial of that change waives nothing.
		in.Edits = edit.Between(r.Old, edit.Merged(r.Old, edit.Without(r.Body, "metadata")))
	}
	return in
}

// nearestInput returns the object of a creation as the sample or the setup object that needs the
// fewest edits. If none has its kind, it counts as a generated sample.
func (p *Pass) nearestInput(r *Result) Input {
	var inputs []Input
	add := func(s Sample) {
		if s.Object["apiVersion"] == r.Body["apiVersion"] && s.Object["kind"] == r.Body["kind"] {
			s.User, s.Setup = r.User, r.Setup // for the control requests
			inputs = append(inputs, Input{Sample: &s, Edits: edit.Between(s.Object, r.Body)})
		}
	}
	if r.Input.Sample != nil {
		add(*r.Input.Sample)
	}
	for _, s := range p.Samples {
		add(*s)
		for _, object := range s.Setup {
			add(Sample{Object: object, Source: Admitted})
		}
	}
	if len(inputs) == 0 {
		add(Sample{Object: r.Body, Source: FromSchema})
	}
	return slices.MinFunc(inputs, func(a, b Input) int { return len(a.Edits) - len(b.Edits) })
}

func (p *Pass) assess(r *Result) Assessment {
	switch {
	case !r.MayBeWrong():
		return Correct
	case r.WithoutOperations != nil && r.Broken == nil: // this is not the webhook's patch
		return Correct
	case r.WithoutOperations != nil:
		return Disturbed
	case r.FailsInConversion():
		return p.assessConversion(r)
	case r.Broken == nil:
		return p.assessPatch(r)
	case r.Without == MutatingWebhooks && !p.breaksWithDefaults(r):
		return WithoutDefaults
	case r.Defect == EndsProcess: // then other requests fail too
		return Wrong
	case r.Broken.Webhook.Mutating && p.rejectedControl(r) != nil: // API servers validate the object later
		return InvalidInput
	}
	return Wrong
}

// assessPatch assesses a request that the API server has rejected after a patch.
func (p *Pass) assessPatch(r *Result) Assessment {
	if p.Control(r.Step, AllWebhooks).hasReasonsOf(r) {
		return Correct
	}
	switch control := p.rejectedControl(r); {
	case control == nil:
		return Wrong
	case control.hasReasonsOf(r):
		return Correct
	}
	return InvalidInput
}

// assessConversion assesses a request for which a conversion has failed. API servers convert an object for a webhook
// before they validate it, and the checks also store objects that admission denies.
func (p *Pass) assessConversion(r *Result) Assessment {
	var steps []Step
	if r.Verb != Get {
		steps = append(steps, r.Step)
	}
	if p.Sample != nil {
		steps = append(steps, Creation(p.Object()), p.write())
	}
	if slices.ContainsFunc(steps, func(step Step) bool { return p.Control(step, OtherVersions).isTurnedDown() }) {
		return InvalidInput
	}
	return Wrong
}

// breaksWithDefaults reports whether the webhook that has failed in a control also fails as users reach it.
func (p *Pass) breaksWithDefaults(r *Result) bool {
	usual := p.Control(r.Step, 0)
	return usual.Broken != nil && usual.Broken.Webhook == r.Broken.Webhook
}

// rejectedControl returns the request that shows that no server would accept a step, or nil.
//
// The control has the defaults that admission gives the sample, and skips the mutating webhooks. If the input is
// a sample or only omits fields, the validating webhooks may need defaults that are not known. Then the API server
// alone decides. Its schemas do not list all required fields.
func (p *Pass) rejectedControl(r *Result) *Result {
	mayBeInvalid := p.IsEdited() || (p.Sample != nil && p.Sample.mayBeInvalid())
	switch {
	case r.Verb == Post: // most of these fail without a node
		return nil
	case r.Verb == Create && !mayBeInvalid:
		return nil
	case (r.Verb == Create || r.ID == editingID) && p.Restores(r): // other steps can have the values themselves
		return nil
	}
	without := MutatingWebhooks
	if p.OnlyOmits() {
		without = AllWebhooks
	}
	control := p.Control(p.WithDefaults(r.Step), without)
	if !control.isTurnedDown() || p.failsForDefaults(r.Step, control) {
		return nil
	}
	return control
}

// failsForDefaults reports whether a control fails only because the defaults of the sample do not fit the edits. A
// webhook can compute a default from the edited field, such as a quorum from the number of replicas.
func (p *Pass) failsForDefaults(step Step, control *Result) bool {
	if control.Rejected() && p.Control(step, AllWebhooks).Allowed() {
		return true
	}
	if step.Verb != Create || len(p.Edits) != 1 {
		return false
	}
	edited, isNumber := p.Edits[0].Value.(int64)
	if !isNumber ||
		(len(control.Causes) > 0 && reflect.DeepEqual(control.InvalidFields(), []edit.Path{p.Edits[0].Path})) {
		return false
	}
	for _, path := range edit.Leaves(control.Body) {
		if _, isNumber := path.Get(control.Body).(int64); !isNumber || path.Get(step.Body) != nil {
			continue
		}
		for _, value := range []int64{edited, edited - 1, 1} {
			other := control.Step
			other.Body = edit.With(control.Body, value, path...)
			if p.Control(other, control.Without).Allowed() {
				return true
			}
		}
	}
	return false
}

// isTurnedDown reports whether a webhook has denied a request, or the API server has rejected it as invalid.
func (r *Result) isTurnedDown() bool {
	return r.Denied() || (r.Rejected() && r.Code < http.StatusInternalServerError)
}

// hasReasonsOf reports whether the API server has rejected a request for all reasons that it gives for another one.
func (r *Result) hasReasonsOf(other *Result) bool {
	if len(other.Causes) == 0 {
		return r.Rejected() && r.Code == other.Code
	}
	return sets.New(r.Causes...).HasAll(other.Causes...)
}

// OnlyOmits reports whether all edits of the input remove a field, or give it an object without fields.
func (in Input) OnlyOmits() bool {
	return !slices.ContainsFunc(in.Edits, func(e edit.Edit) bool {
		fields, isObject := e.Value.(Object)
		return e.Op != edit.Remove && !(isObject && len(fields) == 0)
	})
}

// Restores reports whether the patches for a request have a default for each value that the input omits. A zero
// value is no default: programs write it when they encode their types.
func (in Input) Restores(r *Result) bool {
	patcher := r.Patcher()
	if patcher == nil || !in.IsEdited() || !in.OnlyOmits() {
		return false
	}
	patched := patcher.Patched()
	var omitted []edit.Path
	for _, change := range edit.Diff(nil, in.Sample.Object, in.Object()) {
		omitted = append(omitted, change.Path.Leaves(change.Old)...)
	}
	lacksDefault := func(path edit.Path) bool { return edit.IsZero(path.Get(patched)) }
	return len(omitted) > 0 && !slices.ContainsFunc(omitted, lacksDefault)
}

// WithDefaults returns a step whose object has the changes that admission makes to the sample, except in the fields
// that the input edits. Other steps than a creation begin with a stored object, which has them.
func (p *Pass) WithDefaults(step Step) Step {
	if step.Verb != Create || !p.IsEdited() {
		return step
	}
	base := p.Control(Creation(p.Sample.Object), ValidatingWebhooks)
	if !base.Allowed() {
		return step
	}
	var edits edit.Edits
	for _, change := range edit.Diff(nil, base.Sent, base.Mutated) {
		edits = append(edits, transfer(change, p.Sample.Object, step.Body)...)
	}
	step.Body = edits.Apply(step.Body)
	return step
}

// transfer returns the edits that make a change of a sample in a variation of it. A change in an item of a list
// is made in all items.
func transfer(c edit.Change, sample, variation Object) (edits edit.Edits) {
	parent, name := c.Path[:len(c.Path)-1], c.Path[len(c.Path)-1]
	if edit.IsIndex(name) && c.Old == nil {
		return appending(parent, variation, []any{c.New})
	}
	for _, at := range parent.InAllItems(variation) {
		path := at.Child(name)
		own := path.Get(variation)
		ownFields, isObject := own.(Object)
		addedItems, addsList := c.New.([]any)
		switch {
		case at.Get(variation) == nil && parent.Get(sample) != nil: // the variation omits what is around the field
		case reflect.DeepEqual(own, c.Path.Get(sample)) && c.IsRemoval():
			edits = append(edits, edit.Edit{Op: edit.Remove, Path: path})
		case reflect.DeepEqual(own, c.Path.Get(sample)):
			edits = append(edits, edit.Edit{Op: edit.Set, Path: path, Value: c.New})
		case c.Old == nil && isObject:
			edits = append(edits,
				edit.Edit{Op: edit.Set, Path: path, Value: c.New},
				edit.Edit{Op: edit.Merge, Path: path, Value: ownFields})
		case c.Old == nil && addsList:
			edits = append(edits, appending(path, variation, addedItems)...)
		}
	}
	return edits
}

// appending returns the edits that add items to a list, unless it has them or items with their names.
func appending(list edit.Path, object Object, items []any) (edits edit.Edits) {
	existing, _ := list.Get(object).([]any)
	for _, item := range items {
		name := edit.Path{"name"}.Get(item)
		isSame := func(other any) bool {
			return reflect.DeepEqual(item, other) || (name != nil && reflect.DeepEqual(name, edit.Path{"name"}.Get(other)))
		}
		if !slices.ContainsFunc(existing, isSame) {
			edits = append(edits, edit.Edit{Op: edit.Append, Path: list, Value: item})
		}
	}
	return edits
}
