package casetext

import (
	"cmp"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file turns findings into requests.

// AcceptingCase returns a case that repeats the request of a finding and expects its current outcome, or
// "". Authors can add it to a table to declare that the behavior is deliberate.
func (w Writer) AcceptingCase(f check.Finding) string {
	r := requestOf(f)
	r.User, r.Mode, r.Expect = f.Input.Sample.User, check.Auto, "allowed"
	if f.Result.Denied() {
		r.Expect = "denied"
	} else if !f.Result.HasReached() {
		r.Expect = "skipped"
	}
	r.Name = new(List).NewName(r.ID, f.Field, "is", fmt.Sprint(r.Expect))
	text, _ := w.Case(r) // the finding has the request too
	return text
}

// RegressionCases returns cases that should fail for the bug of some findings, and pass after its
// fix. The shortest is the first. Some requests get no case, such as one that needs a simulated
// webhook. Nor is there a case that would contain a credential, or one for what a single request
// cannot show, such as a flaky result, load or side effects.
func (w Writer) RegressionCases(forms []check.Finding) (texts []string) {
	for _, form := range forms {
		if expect := w.expectationOf(form); expect != nil {
			if text, err := w.Case(w.regression(form, expect)); err == nil {
				texts = append(texts, text)
			}
		}
	}
	slices.SortStableFunc(texts, func(a, b string) int { return len(a) - len(b) })
	return slices.Compact(texts)
}

// expectationOf returns the field expect of a case that shows the bug of a finding, or nil.
func (w Writer) expectationOf(f check.Finding) any {
	r := f.Result
	if f.Check.Expect == nil || r == nil || f.IsSporadic() || w.ResourceOf(r.Subject()) == nil {
		return nil
	}
	isStaged := len(r.Before)+len(r.After)+len(r.WithoutOperations) > 0 || r.Without != 0 || r.IsDirect
	expect := f.Check.Expect(f)
	if e, _ := expect.(format.Expect); isStaged || !slices.Equal(w.Redactor.Texts(e.Assert), e.Assert) {
		return nil
	}
	return expect
}

// keptFinalizer keeps a deleted object until a step updates it, even if a controller removes its own
// finalizers first.
const keptFinalizer = "example.com/keep"

func (w Writer) regression(f check.Finding, expect any) Request {
	r := requestOf(f)
	resource := w.ResourceOf(r.Subject())
	r.Name = new(List).NewName(strings.TrimPrefix(f.Check.ID, "contract."), resource.Kind, r.ID, f.Field)
	r.Expect, r.Version = expect, path.Join(resource.Group, cmp.Or(f.Version, r.Version))
	r.IsRoundTrip = r.Verb == check.Get && f.Change.Path != nil
	if f.Result.Circumstance == check.FromProgram {
		r.User, r.Subresource = w.Controller, f.Result.Calls[0].Request.SubResource
	}
	if r.IsDeleting && !slices.Contains(check.FinalizersOf(r.Old), check.MadeUpFinalizer) {
		r.Old, r.Body = withFinalizer(r.Old), withFinalizer(r.Body)
	}
	needsMerge := w.HasFile(r.Sample.Object) && !reflect.DeepEqual(r.Old, r.Sample.Object) // a setup has none
	r.StoresRaw = r.Verb != check.Get && (r.IsOlder || needsMerge || (resource.CRD != nil && w.Mutates(resource)))
	return r
}

// requestOf returns the request of a finding, with its objects as a user would write them.
func requestOf(f check.Finding) Request {
	step := f.Result.Step
	step.Body = workloads.WithoutToken(step.Body)
	if step.Old != nil {
		step.Old = check.AsWritten(workloads.WithoutToken(step.Old))
	}
	sample := cmp.Or(f.Input.Sample, f.Result.Input.Sample)
	if sample == nil || sample.Object["kind"] != step.Subject()["kind"] { // the input is in the setup
		sample = &check.Sample{Object: step.Subject()}
	}
	return Request{Step: step, Sample: sample}
}

func withFinalizer(o object) object {
	finalizers, _ := edit.Get(o, "metadata", "finalizers").([]any)
	return edit.With(o, append(slices.Clone(finalizers), keptFinalizer), "metadata", "finalizers")
}
