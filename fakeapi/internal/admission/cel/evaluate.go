package cel

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/google/cel-go/common/types/ref"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
)

const (
	// ConditionsBudget is the cost budget for all match conditions of a webhook or policy.
	ConditionsBudget int64 = celconfig.RuntimeCELCostBudgetMatchConditions
	// PolicyBudget is the cost budget for all other expressions of a policy, for each combination
	// of binding and param.
	PolicyBudget int64 = celconfig.RuntimeCELCostBudget
)

// Result is the result of evaluating an expression.
type Result struct {
	// Value is the value of the expression. It is nil if Err is set.
	Value ref.Val
	// Err is the error from compiling or evaluating the expression, with the message of the API
	// server.
	Err error
	// Elapsed is the duration of the evaluation.
	Elapsed time.Duration
}

// Observe is called after each evaluation of an expression, with its result or with the error that
// ended all evaluations. It can call e.Trace.
type Observe func(ctx context.Context, e *Evaluation, x *Expression, r Result)

// Evaluation evaluates expressions with the same input. The expressions share a cost budget and the
// values of the policy's variables, each of which is evaluated when it is first read. An Evaluation
// is not safe for concurrent use, and its input must not change while it is in use.
type Evaluation struct {
	activation *activation
	budget     int64
	// variables is the CEL cost of the policy variables that were evaluated for the current
	// expression. A variable is charged only to the first expression that reads it.
	variables int64
	observe   Observe // may be nil
}

// Evaluate returns an Evaluation with the given cost budget. s is nil for expressions that cannot
// read variables of a policy.
func (s *Scope) Evaluate(ctx context.Context, in *Input, budget int64) *Evaluation {
	values := in.shared
	if values == nil {
		values = &requestValues{}
	}
	return s.begin(ctx, &activation{in: in, requestValues: values}, budget)
}

// EvaluatePatch is like Evaluate, for the expressions of mutations: these can use parts of the
// objects in a patch, unless [Conditions.MatchBeforePatch] has prevented that. It returns an error
// if an object has no JSON form.
func (s *Scope) EvaluatePatch(ctx context.Context, in *Input, budget int64) (*Evaluation, error) {
	a := &activation{in: in, requestValues: &requestValues{}}
	if err := a.loadObjects(); err != nil {
		return nil, err
	}
	return s.begin(ctx, a, budget), nil
}

func (s *Scope) begin(ctx context.Context, a *activation, budget int64) *Evaluation {
	e := &Evaluation{activation: a, budget: budget, observe: a.in.Observe}
	a.bind = func() ref.Val { return s.bind(ctx, e) }
	return e
}

// Budget returns the remaining cost budget.
func (e *Evaluation) Budget() int64 { return e.budget }

// Eval evaluates an expression. An error means that the cost budget is exceeded or the cost is
// unknown; no further expression may then be evaluated.
func (e *Evaluation) Eval(ctx context.Context, x *Expression) (Result, error) {
	start := time.Now()
	result, err := e.eval(ctx, x)
	result.Elapsed = time.Since(start)
	if err != nil {
		e.report(ctx, x, Result{Err: err})
		return result, err
	}
	e.report(ctx, x, result)
	return result, nil
}

func (e *Evaluation) report(ctx context.Context, x *Expression, r Result) {
	if e.observe != nil {
		e.observe(ctx, e, x, r)
	}
}

func (e *Evaluation) eval(ctx context.Context, x *Expression) (Result, error) {
	if x.Err != nil {
		return Result{Err: &apiservercel.Error{
			Type:   apiservercel.ErrorTypeInvalid,
			Detail: fmt.Sprintf("compilation error: %v", x.Err),
			Cause:  x.Err,
		}}, nil
	}
	e.variables = 0
	value, details, err := x.program.ContextEval(ctx, e.activation)
	if details == nil {
		return Result{}, &apiservercel.Error{Type: apiservercel.ErrorTypeInternal, Detail: unknownCost(x)}
	}
	cost := details.ActualCost()
	if cost == nil {
		return Result{}, &apiservercel.Error{
			Type: apiservercel.ErrorTypeInvalid, Detail: unknownCost(x), Cause: apiservercel.ErrOutOfBudget,
		}
	}
	for _, spent := range []int64{e.variables, int64(min(*cost, math.MaxInt64))} {
		if spent > e.budget {
			return Result{}, &apiservercel.Error{
				Type:   apiservercel.ErrorTypeInvalid,
				Detail: "validation failed due to running out of cost budget, no further validation rules will be run",
				Cause:  apiservercel.ErrOutOfBudget,
			}
		}
		e.budget -= spent
	}
	if err != nil {
		return Result{Err: &apiservercel.Error{
			Type:   apiservercel.ErrorTypeInvalid,
			Detail: fmt.Sprintf("expression '%v' resulted in error: %v", x.Source, err),
			Cause:  err,
		}}, nil
	}
	return Result{Value: value}, nil
}

func unknownCost(x *Expression) string {
	return fmt.Sprintf(
		"runtime cost could not be calculated for expression: %v, no further expression will be run", x.Source,
	)
}
