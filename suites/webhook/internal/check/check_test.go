package check_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

var webhook = &installation.Webhook{MutatingWebhook: admissionregistrationv1.MutatingWebhook{Name: "w"}}

// fake denies the objects for which a function returns true.
type fake struct {
	denies   func(check.Object) bool
	lacks    reports.Gap
	gap      reports.Gap // of each result
	err      error
	requests int
	isStale  bool // until Recheck, each object is denied
	code     int  // if not 0, the API server fails with it
	schema   edit.Schema
	old      func() string // returns the old object of a review
}

func (f *fake) ResourceOf(check.Object) *check.Resource { return &check.Resource{} }
func (f *fake) SchemaOf(check.Object) *edit.Schema      { return &f.schema }
func (f *fake) Count(*check.Result, check.Input)        {}
func (f *fake) SkipReason(check.Need) reports.Gap       { return f.lacks }
func (f *fake) Environment() check.Environment {
	return check.Environment{
		Managers:       func() sets.Set[string] { return sets.New("controller") },
		GetsOnlyPodsOf: func(*check.Resource) bool { return false },
	}
}

func (f *fake) Recheck(ctx context.Context, r *check.Result) *check.Result {
	f.isStale = false
	return f.Send(ctx, r.Step)
}

func (f *fake) TakeRecordedCalls() []*check.Result              { return nil }
func (f *fake) LateStackTraces(context.Context) []*check.Result { return nil }
func (f *fake) Err() error                                      { return f.err }

func (f *fake) Matches(*check.Resource, string, ...admissionregistrationv1.OperationType) bool {
	return true
}

func (f *fake) Send(_ context.Context, step check.Step) *check.Result {
	f.requests++
	r := &check.Result{Step: step, Code: http.StatusCreated, Gap: f.gap}
	r.Calls = []*check.Call{{Webhook: webhook, Request: &admissionv1.AdmissionRequest{}}}
	if f.old != nil {
		r.Calls[0].Request.OldObject.Raw = []byte(f.old())
	}
	if f.isStale || (f.denies != nil && f.denies(step.Body)) {
		r.Code, r.Denial, r.IsEarly = http.StatusForbidden, r.Calls[0], f.isStale
	}
	if f.code != 0 {
		r.Code, r.Calls = f.code, nil
	}
	return r
}

func sample() *check.Sample {
	return &check.Sample{Source: check.Admitted, Object: check.Object{
		"apiVersion": "v1", "kind": "Disk", "metadata": check.Object{"name": "a"},
		"spec": check.Object{"size": int64(1), "speed": "fast", "zone": "north"},
	}}
}

// allows is a check that each input is allowed.
func allows() *check.Check {
	return &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		r := p.Created()
		if r.Denied() {
			return check.Failedf(r, "it is denied")
		}
		return check.Passed(r)
	}}
}

func run(t *testing.T, tested check.UnderTest, o check.Options) check.Summary {
	t.Helper()
	o.Samples = []*check.Sample{sample()}
	summaries, _, err := check.Run(t.Context(), tested, o)
	if err != nil {
		t.Fatal(err)
	}
	return summaries[0]
}

func isEmptyAndFast(o check.Object) bool {
	spec, _ := o["spec"].(check.Object)
	return spec["size"] == int64(0) && spec["speed"] == "fast"
}

func TestFindingIsShrunk(t *testing.T) {
	got := run(t, &fake{denies: isEmptyAndFast}, check.Options{Checks: []*check.Check{allows()}, Inputs: 100})
	if len(got.Findings) != 1 || got.Findings[0].Key != "w create" {
		t.Fatalf("got %+v, want one finding", got.Findings)
	}
	want := check.Object{"size": int64(0), "speed": "fast"}
	if diff := cmp.Diff(want, got.Findings[0].Result.Body["spec"]); diff != "" {
		t.Errorf("the spec (-want +got):\n%s", diff)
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

func TestDenialOfASlowCacheIsNoFinding(t *testing.T) {
	got := run(t, &fake{isStale: true}, check.Options{Checks: []*check.Check{allows()}})
	if len(got.Findings)+len(got.Unconfirmed) > 0 || !got.IsComplete() {
		t.Errorf("got %+v, want a pass", got)
	}
}

func TestFailureOfTheAPIServerIsAGap(t *testing.T) {
	updates := &check.Check{Scope: check.Samples, Run: func(p *check.Pass) check.Outcome {
		return check.Passed(p.Do(check.Annotating(p.Sample.Object)))
	}}
	for code, isGap := range map[int]bool{http.StatusOK: false, http.StatusInternalServerError: true} {
		got := run(t, &fake{code: code}, check.Options{Checks: []*check.Check{updates}})
		if gap := got.Gap(); (gap.Reason != "") != isGap {
			t.Errorf("code %d: got the gap %q", code, gap.Reason)
		}
	}
}

func TestUnconfirmedGapDoesNotRepeatAFinding(t *testing.T) {
	seen := check.Finding{Check: allows(), Diagnostic: check.Diagnostic{CausePart: "seen"}}
	other := check.Finding{Check: allows(), Diagnostic: check.Diagnostic{Message: "other"}}
	s := check.Summary{Check: allows(), Findings: []check.Finding{seen}, Unconfirmed: []check.Finding{seen}}
	if gap := s.Gap(); !gap.FromFinding {
		t.Errorf("got %+v, want a gap that follows from the finding", gap)
	}
	s.Unconfirmed = append(s.Unconfirmed, other)
	if gap := s.Gap(); gap.FromFinding || !strings.HasSuffix(gap.Reason, "other") {
		t.Errorf("got %+v, want a gap for the other cause", gap)
	}
}

func TestUnconfirmedGapNamesNoField(t *testing.T) {
	f := check.Finding{Check: allows()}
	f.KeyPart, f.Field = "Widget update spec.size", "spec.size"
	s := check.Summary{Check: allows(), Unconfirmed: []check.Finding{f}}
	if gap := s.Gap(); !strings.HasSuffix(gap.Key, " Widget update") {
		t.Errorf("got the key %q, which the next run may not have", gap.Key)
	}
}

func TestChecksShareRequests(t *testing.T) {
	tested, observed := &fake{}, 0
	observer := &check.Check{Requests: func(*check.Pass) {}}
	observer.Observe = func(_ *check.Pass, r *check.Result) check.Outcome {
		observed++
		return check.Passed(r)
	}
	run(t, tested, check.Options{Checks: []*check.Check{allows(), allows(), observer}})
	if tested.requests != 1 || observed != 1 {
		t.Errorf("got %d requests, of which %d were observed, want 1", tested.requests, observed)
	}
}

// TestOutcomes checks what the outcomes for a sample and for two variations put into a result.
func TestOutcomes(t *testing.T) {
	passed, skipped, other := check.Passed(), check.NotCheckedf("no time"), check.NotApplicable("no pod")
	for name, test := range map[string]struct {
		ofSample, ofVariations check.Outcome
		want                   string
	}{
		"all pass":                {passed, passed, "checked"},
		"none applies":            {other, other, ""},
		"nothing is reached":      {check.Passed(&check.Result{}), other, ""},
		"none is checked":         {skipped, other, "gap rule r w (validating): w (validating): no time"},
		"a part is never checked": {check.Join(passed, skipped), other, "gap rule r w (validating): w (validating): no time"},
		"some are checked": {
			passed, skipped, "checked; 2 of 3 objects were not checked for w (validating); the first one: no time",
		},
		"only the sample is not checked": {skipped, passed, "gap rule r v1 Disk a: v1 Disk a: no time"},
		"another one is checked":         {passed, skipped.For("second"), "gap rule r second: second: no time"},
		"a finding counts":               {check.Join(skipped, check.Failedf(nil, "wrong")), other, "checked"},
	} {
		c := &check.Check{Rule: reports.Rule{ID: "r"}, Scope: check.Inputs}
		c.Run = func(p *check.Pass) check.Outcome {
			p.Created()
			if p.IsEdited() {
				return test.ofVariations
			}
			return test.ofSample
		}
		if got := listed(run(t, &fake{}, check.Options{Checks: []*check.Check{c}, Inputs: 2})); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestOnlyItsOwnFindingExplainsASkip has a rule that cannot check the sample, because it is denied.
func TestOnlyItsOwnFindingExplainsASkip(t *testing.T) {
	skipping := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		if r := p.Created(); p.IsEdited() {
			return check.Passed(r)
		}
		return check.NotCheckedf("it is denied")
	}}
	creation := check.Creation(sample().Object)
	for name, test := range map[string]struct {
		step  check.Step
		level reports.Level
		isGap bool
	}{
		"a warning for the request":     {creation, reports.LevelWarning, false},
		"a note for the request":        {creation, reports.LevelNote, true},
		"a failure for another request": {check.Annotating(creation.Body), reports.LevelFailure, true},
	} {
		reporting := &check.Check{Scope: check.Samples, Run: func(p *check.Pass) check.Outcome {
			return check.Failed(check.Diagnostic{Result: p.Do(test.step), Level: test.level})
		}}
		tested := &fake{denies: func(check.Object) bool { return true }}
		got := run(t, tested, check.Options{Checks: []*check.Check{skipping, reporting}, Inputs: 2})
		state := got.Tests(&installation.Installation{Webhooks: []*installation.Webhook{webhook}})[0].State
		if (got.Gap().Reason != "") != test.isGap || (state == reports.TestNotChecked) != test.isGap {
			t.Errorf("%s: got the gap %q and the state %q", name, got.Gap().Reason, state)
		}
	}
}

// listed returns what a summary puts into a result.
func listed(s check.Summary) string {
	var list reports.Checklist
	var result reports.Result
	s.List(&list, &result)
	result.AddChecklist(&list)
	parts := slices.Repeat([]string{"checked"}, len(result.Checked))
	for _, gap := range result.Gaps {
		parts = append(parts, gap.Key+": "+gap.Reason)
	}
	for _, note := range result.Findings {
		parts = append(parts, note.Message)
	}
	return strings.Join(parts, "; ")
}

func TestWhatIsNotChecked(t *testing.T) {
	o := check.Options{Checks: []*check.Check{allows()}}
	if got := run(t, &fake{lacks: reports.Gap{Reason: "no webhook"}}, o).Gap(); got.Reason != "no webhook" {
		t.Errorf("a check that cannot run has the gap %+v", got)
	}
	unanswered := run(t, &fake{gap: reports.Gap{Reason: "no response"}}, o)
	if got := unanswered.Gap(); got.Reason != "w (validating): no response" {
		t.Errorf("a check that passes without a response has the gap %+v", got)
	}
}

func TestEditsAreShrunk(t *testing.T) {
	hasPrefix := func(o check.Object) bool { return edit.Path{"metadata", "generateName"}.Get(o) != nil }
	o := check.Options{Checks: []*check.Check{allows()}, Inputs: 100}
	got := run(t, &fake{denies: hasPrefix}, o).Findings // the variation also removes the name
	if len(got) != 1 || got[0].Input.Edits.Paths() != "metadata.generateName" {
		t.Errorf("got %+v, want one finding with one edit", got)
	}
}

func TestFindingsAreMerged(t *testing.T) {
	isIncomplete := func(o check.Object) bool {
		spec, _ := o["spec"].(check.Object)
		return spec["size"] == nil || spec["zone"] == nil
	}
	keyed := allows()
	keyed.IsKeyedByInput = true
	var got []string
	o := check.Options{Checks: []*check.Check{keyed}, Inputs: 100}
	for _, f := range run(t, &fake{denies: isIncomplete}, o).Findings {
		got = append(got, f.Input.Edits.Paths())
	}
	if want := "-spec.size -spec.zone"; strings.Join(got, " ") != want { // and none for the whole spec
		t.Errorf("got findings for %q, want %s", got, want)
	}
}

func TestErrorEndsTheRun(t *testing.T) {
	tested, want := &fake{}, errors.New("the server has stopped")
	tested.denies = func(check.Object) bool {
		tested.err = want
		return true
	}
	o := check.Options{Checks: []*check.Check{allows()}, Samples: []*check.Sample{sample()}, Inputs: 100}
	summaries, _, err := check.Run(t.Context(), tested, o)
	if !errors.Is(err, want) || len(summaries[0].Findings) > 0 || tested.requests != 1 {
		t.Errorf("got %v, %d requests and the findings %+v", err, tested.requests, summaries[0].Findings)
	}
}

// wide returns a webhook whose kind has the optional fields spec.f0 to spec.f299.
func wide() *fake {
	spec := edit.Schema{Type: "object", Properties: map[string]edit.Schema{}}
	for i := range 300 {
		spec.Properties[fmt.Sprint("f", i)] = edit.Schema{Type: "object"}
	}
	return &fake{schema: edit.Schema{Properties: map[string]edit.Schema{"spec": spec}}}
}

func has(o check.Object, field string) bool { return edit.Path{"spec", field}.Get(o) != nil }

func TestBatchIsDivided(t *testing.T) {
	tested := wide()
	tested.denies = func(o check.Object) bool { return has(o, "f50") }
	c := &check.Check{Scope: check.Inputs, IsKeyedByInput: true, Run: func(p *check.Pass) check.Outcome {
		r := p.Created()
		if r.Allowed() && (has(r.Body, "f98") || (has(r.Body, "f200") && has(r.Body, "f77"))) {
			return check.Failedf(r, "it is wrong")
		}
		return check.Passed(r)
	}}
	var got []string
	for _, f := range run(t, tested, check.Options{Checks: []*check.Check{c}, Inputs: 60}).Findings {
		got = append(got, f.Input.Edits.Paths())
	}
	if want := []string{"spec.f200,spec.f77", "spec.f98"}; !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("got findings for %q, want %q", got, want)
	}
}

func TestEachSampleGetsAbsentFields(t *testing.T) {
	withField, tested := sets.New[string](), wide()
	tested.denies = func(object check.Object) bool {
		if has(object, "f99") {
			withField.Insert(edit.NameOf(object))
		}
		return false
	}
	second := sample()
	second.Object = edit.With(second.Object, "b", "metadata", "name")
	o := check.Options{Checks: []*check.Check{allows()}, Samples: []*check.Sample{sample(), second}, Inputs: 30}
	if _, _, err := check.Run(t.Context(), tested, o); err != nil || len(withField) != 2 {
		t.Errorf("got the error %v, and the field in %d samples, want 2", err, len(withField))
	}
}

// TestOnlyAControllerExplainsARace has a finding that does not occur again, and reviews that differ.
func TestOnlyAControllerExplainsARace(t *testing.T) {
	const object = `{"metadata": {"managedFields": [{"manager": %q, "fieldsV1": {"f:status": {"f:phase": {}}}}]}, ` +
		`"spec": {"size": %d}, "status": {"phase": %d}}`
	for name, test := range map[string]struct {
		old       func(request int) string
		wantRaces int
	}{
		"in its field":         {func(n int) string { return fmt.Sprintf(object, "controller", 0, n) }, 1},
		"in another field":     {func(n int) string { return fmt.Sprintf(object, "controller", n, 0) }, 0},
		"in a field of a user": {func(n int) string { return fmt.Sprintf(object, "kubectl", 0, n) }, 0},
		"not at all":           {func(int) string { return fmt.Sprintf(object, "controller", 0, 0) }, 0},
	} {
		tested := &fake{}
		tested.denies = func(check.Object) bool { return tested.requests == 1 }
		tested.old = func() string { return test.old(tested.requests) }
		got := run(t, tested, check.Options{Checks: []*check.Check{allows()}})
		if isGap := got.Gap().Reason != ""; len(got.Races) != test.wantRaces || isGap != (test.wantRaces == 0) {
			t.Errorf("%s: got %d races and the gap %q", name, len(got.Races), got.Gap().Reason)
		}
	}
}

func TestNoteDoesNotHideAnUnconfirmedFinding(t *testing.T) {
	tested := &fake{}
	tested.denies = func(check.Object) bool { return tested.requests == 1 }
	c := allows()
	c.Run = func(p *check.Pass) check.Outcome {
		return check.Join(allows().Run(p), check.Failed(check.Diagnostic{KeyPart: "always", Level: reports.LevelNote}))
	}
	if got := run(t, tested, check.Options{Checks: []*check.Check{c}}); got.Gap().Reason == "" {
		t.Errorf("got %+v, want a gap", got)
	}
}

func TestExtraInputs(t *testing.T) {
	var got []string
	c := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		got = append(got, p.Edits.Paths())
		return check.Passed()
	}}
	s := sample()
	extra := check.Input{Sample: s, Edits: edit.Edits{{Op: edit.Remove, Path: edit.Path{"spec", "zone"}}}}
	o := check.Options{Checks: []*check.Check{c}, Samples: []*check.Sample{s}, ExtraInputs: []check.Input{extra}}
	if _, _, err := check.Run(t.Context(), &fake{}, o); err != nil || !slices.Equal(got, []string{"", "-spec.zone"}) {
		t.Errorf("got the inputs %q and the error %v, want the sample and the extra input", got, err)
	}
}

// TestStructIsAddedAlone has more absent fields than inputs. Code for one struct often expects another field, which a
// batch has too.
func TestStructIsAddedAlone(t *testing.T) {
	tested := wide()
	for name := range tested.schema.Properties["spec"].Properties {
		if name != "f99" {
			tested.schema.Properties["spec"].Properties[name] = edit.Schema{Type: "string"}
		}
	}
	isAlone := false
	c := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		isAlone = isAlone || p.Edits.Paths() == "spec.f99"
		return check.Passed()
	}}
	if run(t, tested, check.Options{Checks: []*check.Check{c}, Inputs: 40}); !isAlone {
		t.Error("no input has only the struct")
	}
}

// TestFindingOccursAgainWithItsOrigin has an observer that sees the request of another check. These two checks
// must be enough to find it again, because the command after "run it again" selects only them.
func TestFindingOccursAgainWithItsOrigin(t *testing.T) {
	observer := &check.Check{Scope: check.Inputs, IsKeyedByInput: true, Requests: func(*check.Pass) {}}
	observer.Observe = func(_ *check.Pass, r *check.Result) check.Outcome {
		if r.Denied() {
			return check.Failedf(r, "it is denied")
		}
		return check.Passed(r)
	}
	idle := &check.Check{Scope: check.Inputs, Run: func(*check.Pass) check.Outcome { return check.Passed() }}
	sender := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome { return check.Passed(p.Created()) }}
	find := func(checks ...*check.Check) []check.Finding {
		return run(t, &fake{denies: isEmptyAndFast}, check.Options{Checks: checks, Inputs: 100}).Findings
	}
	first := find(observer, idle, sender)
	if len(first) != 1 || first[0].Origin != sender {
		t.Fatalf("got %+v, want one finding that names the check with the request", first)
	}
	if second := find(observer, first[0].Origin); len(second) != 1 || second[0].Key != first[0].Key {
		t.Errorf("got %+v, want the key %q", second, first[0].Key)
	}
}

func TestRepeatsDenial(t *testing.T) {
	set := func(value any, path ...string) edit.Edit { return edit.Edit{Op: edit.Set, Path: path, Value: value} }
	larger := set(int64(2), "spec", "size")
	for name, test := range map[string]struct {
		source check.Source
		edit   edit.Edit
		// change changes the denial of the variation.
		change func(*check.Call)
		want   bool
	}{
		"another value":        {check.FromSchema, larger, nil, true},
		"a sample of the user": {check.Admitted, larger, nil, false},
		"a status":             {check.FromSchema, set("a", "status", "phase"), nil, false},
		"a removal":            {check.FromSchema, edit.Edit{Op: edit.Remove, Path: larger.Path}, nil, false},
		"an empty spec":        {check.FromSchema, set(check.Object{}, "spec"), nil, false},
		"another webhook":      {check.FromSchema, larger, func(c *check.Call) { c.Webhook = new(*webhook) }, false},
		"an allowed update":    {check.FromSchema, larger, nil, false},
		"another code": {
			check.FromSchema, larger, func(c *check.Call) { c.Response.Result = &metav1.Status{Code: 422} }, false,
		},
		"another message": {
			check.FromSchema, larger, func(c *check.Call) { c.Response.Result = &metav1.Status{Message: "2"} }, false,
		},
	} {
		s := sample()
		s.Source = test.source
		changing := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
			if test.change != nil && p.IsEdited() {
				test.change(p.Created().Denial)
			}
			return check.Passed()
		}}
		denies := func(body check.Object) bool { return body["kind"] != nil || name != "an allowed update" }
		_, statistics, err := check.Run(t.Context(), &fake{denies: denies}, check.Options{
			Checks: []*check.Check{changing}, Samples: []*check.Sample{s},
			ExtraInputs: []check.Input{{Sample: s, Edits: edit.Edits{test.edit}}},
		})
		got := strings.Contains(fmt.Sprint(statistics), "1 variation with the same denial")
		if got != test.want || err != nil {
			t.Errorf("%s: got %q and %v, want that it is counted: %t", name, statistics, err, test.want)
		}
	}
}
