package check_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// fake denies the objects for which a function returns true.
type fake struct {
	denies   func(check.Object) bool
	lacks    reports.Gap
	err      error
	requests int
}

func (f *fake) ResourceOf(check.Object) *check.Resource { return &check.Resource{} }
func (f *fake) SchemaOf(check.Object) *edit.Schema      { return &edit.Schema{} }
func (f *fake) Count(*check.Result, check.Input)        {}
func (f *fake) Lacks(check.Need) reports.Gap            { return f.lacks }
func (f *fake) Err() error                              { return f.err }

func (f *fake) Matches(*check.Resource, string, ...admissionregistrationv1.OperationType) bool {
	return true
}

func (f *fake) Send(_ context.Context, step check.Step) *check.Result {
	f.requests++
	r := &check.Result{Step: step, Code: http.StatusCreated}
	r.Decisions = []decision.Step{{Evaluations: []decision.Evaluation{{}}}}
	if f.denies != nil && f.denies(step.Body) {
		r.Code, r.Violation = http.StatusForbidden, &check.Expression{Name: "policy"}
	}
	return r
}

func sample() *check.Sample {
	return &check.Sample{Source: check.Admitted, Object: check.Object{
		"kind": "Disk", "metadata": check.Object{"name": "a"},
		"spec": check.Object{"size": int64(1), "class": "fast", "zone": "north"},
	}}
}

// allows is a check that each input is allowed.
func allows() *check.Check {
	return &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) {
		if r := p.Do(check.Creation(p.Input.Object())); r.Denied() {
			p.Reportf(r, "it is denied")
		}
	}}
}

func run(t *testing.T, tested *fake, o check.Options) check.Outcome {
	t.Helper()
	o.Samples = []*check.Sample{sample()}
	outcomes, _, err := check.Run(t.Context(), tested, o)
	if err != nil {
		t.Fatal(err)
	}
	return outcomes[0]
}

func isEmptyAndFast(o check.Object) bool {
	spec, _ := o["spec"].(check.Object)
	return spec["size"] == int64(0) && spec["class"] == "fast"
}

func TestFindingIsShrunk(t *testing.T) {
	got := run(t, &fake{denies: isEmptyAndFast}, check.Options{Checks: []*check.Check{allows()}, Inputs: 100})
	if len(got.Findings) != 1 || got.Findings[0].Key != "policy create" {
		t.Fatalf("got %+v, want one finding", got.Findings)
	}
	want := check.Object{"size": int64(0), "class": "fast"}
	if diff := cmp.Diff(want, got.Findings[0].Result.Body["spec"]); diff != "" {
		t.Errorf("the spec (-want +got):\n%s", diff)
	}
}

func TestFoundInputsAreChecked(t *testing.T) {
	edits := edit.Edits{{Op: edit.Set, Path: edit.Path{"spec", "size"}, Value: int64(0)}}
	o := check.Options{Checks: []*check.Check{allows()}}
	if got := run(t, &fake{denies: isEmptyAndFast}, o); len(got.Findings) > 0 || !got.IsApplicable {
		t.Errorf("without variations: got %+v, want a check that has passed", got)
	}
	o.Found = []check.Input{{Sample: sample(), Edits: edits}}
	if got := run(t, &fake{denies: isEmptyAndFast}, o); len(got.Findings) != 1 {
		t.Errorf("with an input: got %+v, want one finding", got.Findings)
	}
}

func TestFindingMustOccurAgain(t *testing.T) {
	tested := &fake{}
	tested.denies = func(check.Object) bool { return tested.requests == 1 }
	got := run(t, tested, check.Options{Checks: []*check.Check{allows()}})
	if len(got.Findings) > 0 || len(got.Unconfirmed) != 1 {
		t.Errorf("got %+v, want only an unconfirmed finding", got)
	}
}

func TestChecksShareRequests(t *testing.T) {
	tested, observed := &fake{}, 0
	observer := &check.Check{Run: func(*check.Pass) {}, Observe: func(*check.Pass, *check.Result) { observed++ }}
	run(t, tested, check.Options{Checks: []*check.Check{allows(), allows(), observer}})
	if tested.requests != 1 || observed != 1 {
		t.Errorf("got %d requests, of which %d were observed, want 1", tested.requests, observed)
	}
}

func TestWhatIsNotChecked(t *testing.T) {
	once := func(run func(*check.Pass)) check.Options { return check.Options{Checks: []*check.Check{{Run: run}}} }
	if got := run(t, &fake{}, once(func(*check.Pass) {})); got.IsApplicable {
		t.Error("a check without a request is applicable")
	}
	if got := run(t, &fake{}, once(func(p *check.Pass) { p.Skipf("no %s", "time") })); got.Gap.Reason != "no time" {
		t.Errorf("a check that skips something has the gap %+v", got.Gap)
	}
	tested := &fake{lacks: reports.Gap{Reason: "no webhook"}}
	if got := run(t, tested, check.Options{Checks: []*check.Check{allows()}}); got.Gap.Reason != "no webhook" {
		t.Errorf("a check that cannot run has the gap %+v", got.Gap)
	}
}

func TestErrorEndsTheRun(t *testing.T) {
	tested, want := &fake{}, errors.New("the server has stopped")
	tested.denies = func(check.Object) bool {
		tested.err = want
		return true
	}
	o := check.Options{Checks: []*check.Check{allows()}, Samples: []*check.Sample{sample()}, Inputs: 100}
	outcomes, _, err := check.Run(t.Context(), tested, o)
	if !errors.Is(err, want) || len(outcomes[0].Findings) > 0 || tested.requests != 1 {
		t.Errorf("got %v, %d requests and the findings %+v", err, tested.requests, outcomes[0].Findings)
	}
}
