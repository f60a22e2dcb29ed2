package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

func attributes(operation admission.Operation, name, oldName string) admission.Attributes {
	var old runtime.Object
	if oldName != "" {
		old = &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: oldName}}
	}
	return admission.NewAttributesRecord(nil, old, corev1.SchemeGroupVersion.WithKind("ConfigMap"), "default", name,
		corev1.SchemeGroupVersion.WithResource("configmaps"), "", operation, nil,
		true, &user.DefaultInfo{Name: "alice"})
}

// pass describes one pass of the chain.
type pass struct {
	phase         decision.Phase
	operation     admission.Operation
	name, oldName string
	err           error
}

func TestLog(t *testing.T) {
	step := func(attempt, round int, phase decision.Phase) decision.Step {
		return decision.Step{Attempt: attempt, Round: round, Phase: phase, Plugin: "x"}
	}
	create, update, remove := admission.Create, admission.Update, admission.Delete
	mutating, validating := decision.Mutating, decision.Validating
	type record struct {
		name    string
		allowed bool
		err     string
		steps   []decision.Step
	}
	tests := []struct {
		name   string
		passes []pass
		want   []record
	}{
		{"none", nil, nil},
		{"both phases", []pass{{mutating, create, "a", "", nil}, {validating, create, "a", "", nil}},
			[]record{{"a", true, "", []decision.Step{step(1, 0, mutating), step(1, 1, mutating),
				step(1, 0, validating)}}}},
		{"rejected", []pass{{mutating, create, "a", "", errors.New("no")}},
			[]record{{"a", false, "no", []decision.Step{step(1, 0, mutating), step(1, 1, mutating)}}}},
		{"a name generated between the phases", []pass{
			{mutating, create, "", "", nil}, {validating, create, "gen-1", "", nil}},
			[]record{{"gen-1", true, "", []decision.Step{step(1, 0, mutating), step(1, 1, mutating),
				step(1, 0, validating)}}}},
		{"repeated", []pass{{mutating, update, "a", "a", nil}, {validating, update, "a", "a", errors.New("conflict")},
			{mutating, update, "a", "a", nil}, {validating, update, "a", "a", nil}},
			[]record{{"a", true, "", []decision.Step{step(1, 0, mutating), step(1, 1, mutating), step(1, 0, validating),
				step(2, 0, mutating), step(2, 1, mutating), step(2, 0, validating)}}}},
		{"objects of a deletecollection", []pass{{mutating, remove, "", "a", nil}, {mutating, remove, "", "b", nil},
			{validating, remove, "", "b", errors.New("no")}, {validating, remove, "", "a", nil}},
			[]record{
				{"a", true, "", []decision.Step{step(1, 0, mutating), step(1, 1, mutating), step(1, 0, validating)}},
				{"b", false, "no", []decision.Step{step(1, 0, mutating), step(1, 1, mutating), step(1, 0, validating)}},
			}},
		{"an apply that found nothing to update and creates",
			[]pass{{mutating, update, "a", "a", errors.New("not found")}, {mutating, create, "a", "", nil}},
			[]record{
				{"a", false, "not found", []decision.Step{step(1, 0, mutating), step(1, 1, mutating)}},
				{"a", true, "", []decision.Step{step(1, 0, mutating), step(1, 1, mutating)}},
			}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			ctx := audit.WithAuditContext(t.Context())
			audit.WithAuditID(ctx, "id")
			ctx, log := WithLog(ctx)
			for _, p := range tt.passes {
				pass := Begin(ctx, attributes(p.operation, p.name, p.oldName), p.phase)
				pass.Report(decision.Step{Plugin: "x"})
				if p.phase == mutating {
					pass.Reinvoke()
					pass.Report(decision.Step{Plugin: "x"})
				}
				pass.End(p.err)
			}
			var got []record
			for _, r := range log.Records() {
				got = append(got, record{r.Request.Name, r.Allowed, r.Error, r.Steps})
				if r.AuditID != "id" || r.Request.User != "alice" || !r.Request.DryRun ||
					r.Request.Kind.Kind != "ConfigMap" {
					t.Errorf("record %+v", r)
				}
			}
			if diff := cmp.Diff(tt.want, got, cmp.AllowUnexported(record{})); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// rules are the validation rules of a CRD, with the same result for every object.
type rules []decision.Evaluation

func (rules) UncountedSize() int { return 0 }

func (rules) CRD() string { return "widgets.example.com" }

func (r rules) Evaluate(_ context.Context, version string, _, old map[string]any) []decision.Evaluation {
	results := slices.Clone(r)
	for i := range results {
		results[i].Expression = fmt.Sprintf("%s of %s, old %v", results[i].Expression, version, old)
	}
	return results
}

func TestValidationOfCustomResources(t *testing.T) {
	invalid := func(causes ...string) *metav1.Status {
		status := &metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonInvalid, Message: "invalid",
			Details: &metav1.StatusDetails{}}
		for _, cause := range causes {
			status.Message += ", " + cause
			status.Details.Causes = append(status.Details.Causes, metav1.StatusCause{Field: "spec.a", Message: cause})
		}
		return status
	}
	rule := rules{{Expression: "self.a", Result: decision.True}}
	evaluated := []decision.Evaluation{{Expression: "self.a of v1, old map[a:1]", Result: decision.True}}
	step := func(outcome decision.Outcome, reason string, results []decision.Evaluation) []decision.Step {
		return []decision.Step{{Attempt: 1, Phase: decision.Validating, Plugin: ValidationPlugin,
			Configuration: "widgets.example.com", Outcome: outcome, Reason: reason, Evaluations: results}}
	}
	for _, tt := range []struct {
		name   string
		rules  rules
		valid  bool
		status *metav1.Status
		want   []decision.Step
	}{
		{"valid", rule, true, nil, step(decision.Allowed, "the object is valid", evaluated)},
		{"valid, without rules", nil, true, nil, nil},
		{"invalid", rule, false, invalid("must be positive", "must be even"),
			step(decision.Denied, "spec.a: must be positive; spec.a: must be even", evaluated)},
		{"invalid, without rules", nil, false, invalid("must be positive"),
			step(decision.Denied, "spec.a: must be positive", nil)},
		{"too invalid for the rules", rule, false, invalid("must be a number", blocked),
			step(decision.Denied, "spec.a: must be a number", nil)},
		{"another error", rule, false,
			&metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonConflict}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, log := WithLog(audit.WithAuditContext(t.Context()))
			SetValidation(ctx, tt.rules)
			object := func(a int64) runtime.Object {
				return &unstructured.Unstructured{Object: map[string]any{"a": a}}
			}
			kind := schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}
			a := admission.NewAttributesRecord(object(2), object(1), kind, "default", "w",
				kind.GroupVersion().WithResource("widgets"), "", admission.Update, nil, false, nil)
			Begin(ctx, a, decision.Mutating).End(nil)
			if tt.valid {
				Begin(ctx, a, decision.Validating).End(nil)
			}
			audit.AuditContextFrom(ctx).SetEventResponseStatus(tt.status)
			if diff := cmp.Diff(tt.want, log.Records()[0].Steps); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
		})
	}
}

func TestWithoutLog(t *testing.T) {
	pass := Begin(t.Context(), attributes(admission.Create, "a", ""), decision.Mutating)
	pass.Report(decision.Step{})
	pass.Reinvoke()
	pass.End(nil)
	if pass != nil {
		t.Errorf("pass %v, want nil", pass)
	}
}
