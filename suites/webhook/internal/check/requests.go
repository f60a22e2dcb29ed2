package check

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file contains the methods with which a check sends requests.

// Do sends a step and shows the result to the checks that observe all requests. If the same step
// was already sent for this input or its sample, Do returns the cached result.
func (p *Pass) Do(step Step) *Result { return p.use(p.remember(step, p.sendObserved)) }

// Repeat is like Do, but never uses a cached result.
func (p *Pass) Repeat(step Step) *Result { return p.use(p.sendObserved(step)) }

// use records that the outcome of the check depends on a result.
func (p *Pass) use(r *Result) *Result {
	p.used = append(p.used, r)
	return r
}

// replaceStaleDenials finds the denials of the check that only came from a slow cache, and puts the
// later results in their place. It reports whether there were any.
func (p *Pass) replaceStaleDenials() (hasReplaced bool) {
	for _, stale := range p.used {
		if !stale.IsEarly {
			continue
		}
		later := p.Recheck(p.ctx, stale)
		if later == stale {
			continue
		}
		later.Input, stale.IsEarly, hasReplaced = stale.Input, false, true
		for _, cache := range []map[string]*Result{p.results, p.ofSample} {
			for key, r := range cache {
				if r == stale {
					cache[key] = later
				}
			}
		}
	}
	return hasReplaced
}

// send sends a step, by default with the user and the setup of the sample.
func (p *Pass) send(step Step) *Result {
	if p.Sample != nil {
		step = p.Sample.Complete(step)
	}
	step.AwaitsInformers = p.awaitsInformers
	r := p.Send(p.ctx, step)
	r.Input = p.inputOf(step)
	return r
}

// inputOf returns the input from which a step was built: an unedited sample if the step creates
// exactly that object, or else p.Input.
func (p *Pass) inputOf(step Step) Input {
	candidates := p.Samples
	if p.Sample != nil {
		candidates = []*Sample{p.Sample}
	}
	for _, s := range candidates {
		if step.Verb == Create && reflect.DeepEqual(step.Body, s.Object) {
			return Input{Sample: s}
		}
	}
	return p.Input
}

// sendObserved sends a step, and shows its result to the checks that observe all requests.
func (p *Pass) sendObserved(step Step) *Result {
	if p.omits(step) {
		return &Result{Step: step, Gap: noResponse()}
	}
	r := p.send(step)
	p.latest[step.ID] = r
	if !r.HasReached() || (r.Broken != nil && p.Assess(r) != Wrong) {
		return r
	}
	p.Count(r, p.Input)
	if r.Broken != nil {
		p.broken.Insert(step.ID)
	}
	if r.Defect == Hangs { // skip later steps with this verb, instead of waiting for each timeout
		p.hanging.Insert(step.Verb)
	}
	p.observe(r)
	return r
}

// observe shows a result to the checks that observe all requests.
func (p *Pass) observe(r *Result) {
	results := append([]*Result{r}, r.otherCrashes()...)
	for _, c := range p.observers {
		observer := *p
		observer.check, observer.used = c, []*Result{r}
		observer.conclude(Each(results, func(r *Result) Outcome { return c.Observe(&observer, r) }))
	}
}

// remember returns the cached result of a step. If there is none, it calls send and caches the
// result.
func (a *attempt) remember(step Step, send func(Step) *Result) *Result {
	key, _ := json.Marshal(step) // no error for plain data
	r := cmp.Or(a.ofSample[string(key)], a.results[string(key)])
	if r == nil {
		r = send(step)
		a.results[string(key)] = r
	}
	return r
}

// DoUnobserved sends a step as it is, without caching or counting it. Other checks see the result
// only if a webhook's response is wrong; see record.go.
func (p *Pass) DoUnobserved(step Step) *Result { return p.Send(p.ctx, step) }

// Try is like Repeat, but no other check sees the result unless it has a wrong response.
func (p *Pass) Try(step Step) *Result {
	r := p.send(step)
	p.Count(r, p.Input)
	return p.use(r)
}

// Convert stores an object and reads it in another version of its kind. The Object of the result has no
// metadata that the API server sets. Its Code is 0 if the API server rejects the object itself.
func (p *Pass) Convert(object Object, version string) *Result {
	return p.convert(Reading(object, version))
}

// ConvertDirectly is like Convert, but calls the conversion webhook directly, for an object that
// the API server would not store. The result lacks the defaults of the schema, and may have unknown
// fields. Its Code is 0 if the conversion fails.
func (p *Pass) ConvertDirectly(object Object, version string) *Result {
	step := Reading(object, version)
	step.IsDirect = true
	return p.convert(step)
}

// Reading returns the step that stores an object, and reads it in another version.
func Reading(object Object, version string) Step {
	return Step{ID: "get-" + version, Title: "GET in version " + version, Verb: Get, Old: object, Version: version}
}

func (p *Pass) convert(step Step) *Result {
	return p.use(p.remember(step, func(step Step) *Result {
		r := p.send(step)
		p.Count(r, p.Input)
		return r
	}))
}

// Control sends a control request: the step as a dry run, with the given webhooks skipped.
// Comparing its result with the original shows whether those webhooks caused a failure.
func (p *Pass) Control(step Step, without Webhooks) *Result {
	step.Without, step.Mode = without, DryRun
	return p.remember(step, p.send)
}

// Created returns the result of creating the input.
func (p *Pass) Created() *Result { return p.Do(Creation(p.Input.Object())) }

// Base returns the result of creating the sample of the input.
func (p *Pass) Base() *Result { return p.Do(Creation(p.Sample.Object)) }

// RepeatsDenial reports whether the input is a variation of a generated sample that is denied in
// the same way as the sample itself. Updating or deleting it would show nothing new, so checks skip
// those requests.
//
// It is false if an update of the sample does not get that denial too, because updates then reach
// other code. It is also false for variations that edit the status or remove a field, because they
// often find crashes.
func (p *Pass) RepeatsDenial() bool {
	if !p.IsEdited() || !p.Sample.IsGenerated() || p.IsFromDenied || p.Edits.Touch("status") {
		return false
	}
	base := p.Base()
	if !p.Created().hasDenialOf(base) ||
		slices.ContainsFunc(edit.Diff(nil, base.Body, p.Object()), edit.Change.IsRemoval) {
		return false
	}
	if !p.Matches(p.ResourceOf(base.Body), "", "UPDATE") {
		return true
	}
	update := Annotating(base.Stored())
	return !p.omits(update) && p.remember(update, p.send).hasDenialOf(base)
}

// hasDenialOf reports whether one webhook has denied two requests with the same code and message.
func (r *Result) hasDenialOf(other *Result) bool {
	return r.Denied() && other.Denied() && r.Denial.Webhook == other.Denial.Webhook &&
		r.Denial.Status().Code == other.Denial.Status().Code && r.Reason() == other.Reason()
}

const editingID = "update"

// Editing returns the UPDATE that applies the edits of the input to the stored sample.
func (p *Pass) Editing() Step {
	old := p.Base().Stored()
	if old == nil || p.IsMoved() {
		return Step{Verb: Patch}
	}
	step := Update(editingID, "UPDATE", old, p.ApplyTo(old))
	if p.Edits.Touch("status") && p.ResourceOf(old).Has("status") {
		step = step.Named("update-status", "UPDATE of the status")
		step.Subresource, step.User = "status", p.Environment().Controller
	}
	return step
}

// write returns the step that sends the input: a CREATE, or an UPDATE if the input edits the
// status, which a CREATE cannot set.
func (p *Pass) write() Step {
	if p.Edits.Touch("status") {
		return p.Editing()
	}
	return Creation(p.Object())
}
