package policy

import (
	"context"
	"errors"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/interpreter"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
)

// newObserver returns a function that adds the evaluations of a policy with one param to a step. It
// traces false validations and errors; with traceAll, it traces all expressions.
func newObserver(ctx context.Context, step *decision.Step, param runtime.Object, traceAll bool) cel.Observe {
	if !record.Wanted(ctx) {
		return func(_ context.Context, _ *cel.Evaluation, x *cel.Expression, r cel.Result) {
			// A brief decision record lists only the validations that are false.
			if x.Purpose == cel.Validation && r.Value == types.False {
				step.Evaluations = append(step.Evaluations,
					decision.Evaluation{Expression: x.Path, Result: decision.False})
			}
		}
	}
	name := paramName(param)
	isSecret := param != nil && param.GetObjectKind().GroupVersionKind() == corev1.SchemeGroupVersion.WithKind("Secret")
	return func(ctx context.Context, evaluation *cel.Evaluation, x *cel.Expression, r cel.Result) {
		e := decision.Evaluation{Expression: x.Path, Param: name, Result: decision.Value}
		switch {
		case r.Err != nil:
			e.Result, e.Error = decision.Error, r.Err.Error()
		case r.Value == types.True:
			e.Result = decision.True
		case r.Value == types.False:
			e.Result = decision.False
		}
		failed := e.Result == decision.Error || (e.Result == decision.False && x.Purpose == cel.Validation)
		// Do not trace an evaluation that was canceled, for example at the cost limit. cel-go
		// ignores that limit in a trace, so the trace could take hours.
		isCancelled := errors.As(r.Err, &interpreter.EvalCancelledError{})
		if evaluation != nil && (traceAll || failed) && !isCancelled {
			e.Parts = evaluation.Trace(ctx, x)
		}
		if isSecret {
			e = record.WithoutValues(e)
		}
		step.Evaluations = append(step.Evaluations, e)
	}
}

// paramName returns the name of a param, with the namespace if it has one, or an empty string for
// nil.
func paramName(param runtime.Object) string {
	if param == nil {
		return ""
	}
	accessor, err := meta.Accessor(param)
	if err != nil {
		return ""
	}
	if namespace := accessor.GetNamespace(); namespace != "" {
		return namespace + "/" + accessor.GetName()
	}
	return accessor.GetName()
}
