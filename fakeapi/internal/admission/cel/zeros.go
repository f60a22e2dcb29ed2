package cel

import (
	"context"
	"sync"
	"time"

	"github.com/google/cel-go/cel"
	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/lazy"
)

// This file finds out what an expression would say if absent fields had their zero values. A client cannot
// try that, because API servers drop the zero values of many fields.

// guesses returns the types to try for a field whose type the expression does not show.
func guesses() []*types.Type {
	return []*types.Type{types.StringType, types.IntType, types.ListType, types.BoolType}
}

// WithZeros evaluates an expression again, with zero values for the absent fields that it and its variables
// read. It returns nil if the expression still fails.
func (e *Evaluation) WithZeros(ctx context.Context, x *Expression) ref.Val {
	return firstValue(func(guess int) ref.Val {
		a := *e.activation
		a.variables = nil
		a.bind = func() ref.Val {
			values := lazy.NewMapValue(e.scope.declared)
			for _, v := range e.scope.variables {
				values.Append(v.name, func(*lazy.MapValue) ref.Val { return v.evalWithZeros(ctx, &a, guess) })
			}
			return values
		}
		return x.evalWithZeros(ctx, &a, guess)
	})
}

func (x *Expression) evalWithZeros(ctx context.Context, activation any, guess int) ref.Val {
	if x.traced == nil {
		return types.WrapErr(x.Err)
	}
	traced, err := x.traced()
	if err != nil {
		return types.WrapErr(err)
	}
	return traced.evalWithZeros(ctx, activation, guess)
}

// WithZeros is like Evaluation.WithZeros, for the variables of an activation.
func (x *Traced) WithZeros(ctx context.Context, activation any) ref.Val {
	return firstValue(func(guess int) ref.Val { return x.evalWithZeros(ctx, activation, guess) })
}

// firstValue returns the value for the first guess that does not end in an error, or nil.
func firstValue(eval func(guess int) ref.Val) ref.Val {
	for guess := range guesses() {
		if value := eval(guess); !types.IsError(value) {
			return value
		}
	}
	return nil
}

func (x *Traced) evalWithZeros(ctx context.Context, activation any, guess int) ref.Val {
	program, err := x.withZeros[guess]()
	if err != nil {
		return types.WrapErr(err)
	}
	value, _, err := program.ContextEval(ctx, activation)
	if err != nil {
		return types.WrapErr(err)
	}
	return value
}

// programsWithZeros returns a function for each guess that makes its program on first use.
func programsWithZeros(env *cel.Env, checked *celast.AST) (programs []func() (cel.Program, error)) {
	for _, guess := range guesses() {
		programs = append(programs, sync.OnceValues(func() (cel.Program, error) {
			return env.PlanProgram(addZeros(checked, guess), cel.InterruptCheckFrequency(celconfig.CheckFrequency))
		}))
	}
	return programs
}

// addZeros returns a copy of an expression with a.?b.orValue(ZERO) for each a.b, and the same for each a[b].
func addZeros(checked *celast.AST, guess *types.Type) *celast.AST {
	tree, zeros := celast.Copy(checked), map[int64]ref.Val{}
	for _, e := range celast.MatchDescendants(celast.NavigateAST(tree), celast.AllMatcher()) {
		if readsField(e) && e.Type().Kind() != types.OpaqueKind { // such as an optional value
			zeros[e.ID()] = zeroOf(typeOf(e, guess))
		}
	}
	factory, lastID := celast.NewExprFactory(), celast.MaxID(tree)
	id := func() int64 {
		lastID++
		return lastID
	}
	celast.PostOrderVisit(tree.Expr(), celast.NewExprVisitor(func(e celast.Expr) {
		zero := zeros[e.ID()]
		if zero == nil {
			return
		}
		var operand, key celast.Expr
		if e.Kind() == celast.SelectKind {
			operand, key = e.AsSelect().Operand(), factory.NewLiteral(id(), types.String(e.AsSelect().FieldName()))
		} else {
			operand, key = e.AsCall().Args()[0], e.AsCall().Args()[1]
		}
		optional := factory.NewCall(id(), operators.OptIndex, operand, key)
		value := factory.NewMemberCall(id(), "orValue", optional, factory.NewLiteral(id(), zero))
		if operand.Kind() == celast.IdentKind { // a variable that is null is not an absent field
			isNull := factory.NewCall(id(), operators.Equals, operand, factory.NewLiteral(id(), types.NullValue))
			value = factory.NewCall(id(), operators.Conditional, isNull,
				factory.NewCall(id(), operators.Index, operand, key), value)
		}
		delete(tree.ReferenceMap(), e.ID())
		e.SetKindCase(value)
	}))
	return tree
}

func readsField(e celast.Expr) bool {
	return e.Kind() == celast.SelectKind && !e.AsSelect().IsTestOnly() ||
		e.Kind() == celast.CallKind && e.AsCall().FunctionName() == operators.Index
}

// typeOf returns the type of a field. Policies have no schemas, so it may follow from how the field is used.
func typeOf(e celast.NavigableExpr, guess *types.Type) *types.Type {
	parent, hasParent := e.Parent()
	switch {
	case e.Type().Kind() != types.DynKind:
		return e.Type()
	case !hasParent:
		return guess
	case parent.Kind() == celast.SelectKind:
		return types.MapType
	case parent.Kind() == celast.ComprehensionKind && parent.AsComprehension().IterRange().ID() == e.ID():
		return types.ListType
	case parent.Kind() != celast.CallKind:
		return guess
	}
	isFirst := parent.Children()[0].ID() == e.ID()
	switch name := parent.AsCall().FunctionName(); {
	case name == operators.LogicalAnd, name == operators.LogicalOr, name == operators.LogicalNot,
		name == operators.Conditional && isFirst:
		return types.BoolType
	case name == operators.In && !isFirst, name == operators.Index && isFirst:
		return types.MapType
	case name == operators.In, name == operators.Index, name == operators.Conditional:
		return guess
	}
	for _, other := range parent.Children() {
		if kind := other.Type().Kind(); kind != types.DynKind && kind != types.NullTypeKind {
			return other.Type()
		}
	}
	return guess
}

func zeroOf(t *types.Type) ref.Val {
	switch t.Kind() {
	case types.StringKind:
		return types.String("")
	case types.BytesKind:
		return types.Bytes{}
	case types.BoolKind:
		return types.False
	case types.IntKind, types.UintKind:
		return types.IntZero
	case types.DoubleKind:
		return types.Double(0)
	case types.DurationKind:
		return types.Duration{}
	case types.TimestampKind:
		return types.Timestamp{Time: time.Time{}}
	case types.ListKind:
		return types.NewRefValList(types.DefaultTypeAdapter, nil)
	}
	return types.NewRefValMap(types.DefaultTypeAdapter, nil)
}
