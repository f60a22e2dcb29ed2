package policy

import (
	"context"
	"fmt"

	"github.com/google/cel-go/common/types/ref"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
)

// mutations is a compiled MutatingAdmissionPolicy.
type mutations struct {
	scope      *cel.Scope
	conditions *cel.Conditions
	mutations  []mutation
}

// mutation is a compiled entry of spec.mutations.
type mutation struct {
	patchType  admissionregistrationv1.PatchType
	expression *cel.Expression
}

func compileMutations(spec *admissionregistrationv1.MutatingAdmissionPolicySpec) *mutations {
	scope := newScope(spec.ParamKind, spec.Variables)
	compiled := &mutations{scope: scope, conditions: scope.CompileMatchConditions(spec.MatchConditions)}
	for i, source := range spec.Mutations {
		m := mutation{patchType: source.PatchType}
		switch {
		case source.JSONPatch != nil:
			m.expression = scope.Compile(source.JSONPatch.Expression, cel.JSONPatch, cel.Stored)
			m.expression.Path = fmt.Sprintf("spec.mutations[%d].jsonPatch.expression", i)
		case source.ApplyConfiguration != nil:
			m.expression = scope.Compile(source.ApplyConfiguration.Expression, cel.ApplyConfiguration, cel.Stored)
			m.expression.Path = fmt.Sprintf("spec.mutations[%d].applyConfiguration.expression", i)
		default:
			continue // invalid policies are never stored
		}
		compiled.mutations = append(compiled.mutations, m)
	}
	return compiled
}

// evaluate evaluates the expression of a mutation. Each mutation has its own cost budget. It also
// evaluates the policy's variables again, because an earlier mutation may have changed the object.
func (m *mutation) evaluate(ctx context.Context, scope *cel.Scope, in *cel.Input) (ref.Val, error) {
	if m.expression.Err != nil {
		if in.Observe != nil {
			in.Observe(ctx, nil, m.expression, cel.Result{Err: m.expression.Err})
		}
		return nil, m.expression.Err
	}
	evaluation, err := scope.EvaluatePatch(ctx, in, cel.PolicyBudget)
	if err != nil {
		return nil, err
	}
	result, err := evaluation.Eval(ctx, m.expression)
	if err != nil {
		return nil, err
	}
	return result.Value, result.Err
}

// typeMismatch returns the error for an Object value whose type names do not match its field names.
func typeMismatch(err error) error {
	return fmt.Errorf("type mismatch: %w", err)
}
