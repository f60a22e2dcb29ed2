package cel

import (
	"context"
	"sync"

	"github.com/google/cel-go/cel"
	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	"github.com/google/cel-go/parser"
	celconfig "k8s.io/apiserver/pkg/apis/cel"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// Trace evaluates an expression again and returns the values of its subexpressions, the outermost
// first. It omits subexpressions that were not evaluated because others already determined the
// result. Trace does not use the cost budget, and it does not evaluate variables again that were
// read before.
func (e *Evaluation) Trace(ctx context.Context, x *Expression) []decision.Part {
	if x.traced == nil {
		return nil
	}
	traced, err := x.traced()
	if err != nil {
		return nil
	}
	_, parts, _ := traced.Eval(ctx, e.activation)
	return parts
}

// Traced is an expression whose evaluation returns the values of all subexpressions.
type Traced struct {
	program cel.Program
	ast     *celast.AST // with the original text of macros
	texts   sync.Map    // of subexpressions, by their ids
}

// CompileTraced compiles an expression so that its evaluation records the value of each
// subexpression.
func CompileTraced(env *cel.Env, source string) (*Traced, error) {
	env, err := env.Extend(cel.EnableMacroCallTracking())
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(source)
	if issues != nil {
		return nil, issues.Err()
	}
	program, err := env.Program(
		ast, cel.EvalOptions(cel.OptTrackState), cel.InterruptCheckFrequency(celconfig.CheckFrequency),
	)
	if err != nil {
		return nil, err
	}
	return &Traced{program: program, ast: ast.NativeRep()}, nil
}

// Eval evaluates the expression with the variables of an activation, as in cel.Program. It returns
// the values of the subexpressions, the outermost first, also if the evaluation fails.
func (x *Traced) Eval(ctx context.Context, activation any) (ref.Val, []decision.Part, error) {
	value, details, err := x.program.ContextEval(ctx, activation)
	if details == nil {
		return nil, nil, err
	}
	t := &tracer{info: x.ast.SourceInfo(), state: details.State(), texts: &x.texts}
	t.addConditions(x.ast.Expr())
	return value, t.parts, err
}

// tracer collects the parts of an evaluated expression.
type tracer struct {
	info  *celast.SourceInfo
	state interpreter.EvalState
	texts *sync.Map
	parts []decision.Part
}

// addConditions adds an evaluated expression to t.parts. For a logical expression such as a && b,
// it adds the operands instead.
func (t *tracer) addConditions(e celast.Expr) {
	if !t.wasEvaluated(e) {
		return
	}
	if !t.isLogical(e) {
		t.addPart(e)
		t.addOperations(e)
		return
	}
	for _, operand := range e.AsCall().Args() {
		t.addConditions(operand)
	}
}

// addOperations adds the calls and macros that are nested in an expression to t.parts, such as
// size(x) in size(x) > 1.
func (t *tracer) addOperations(e celast.Expr) {
	for _, operand := range t.operands(e) {
		switch {
		case t.isLogical(operand):
			t.addConditions(operand)
			continue
		case t.wasEvaluated(operand) && t.isOperation(operand):
			t.addPart(operand)
		}
		t.addOperations(operand)
	}
}

// wasEvaluated reports whether the expression has a value. For a macro, only the whole macro has
// one, not the expressions in its original text.
func (t *tracer) wasEvaluated(e celast.Expr) bool {
	_, ok := t.state.Value(e.ID())
	return ok
}

// macroCall returns the original text of a macro if e is the expansion of one.
func (t *tracer) macroCall(e celast.Expr) (celast.Expr, bool) { return t.info.GetMacroCall(e.ID()) }

// isLogical reports whether a logical operator combines the expression from several conditions.
func (t *tracer) isLogical(e celast.Expr) bool {
	if _, macro := t.macroCall(e); macro || e.Kind() != celast.CallKind {
		return false
	}
	switch e.AsCall().FunctionName() {
	case operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.Conditional:
		return true
	}
	return false
}

// isOperation reports whether the expression is an operator, a call or a macro, which a trace shows
// as a separate part. Literals and field paths such as object.spec are not operations.
func (t *tracer) isOperation(e celast.Expr) bool {
	if _, macro := t.macroCall(e); macro {
		return true
	}
	return e.Kind() == celast.CallKind && !t.isPath(e)
}

// isPath reports whether the expression only reads a field or an element.
func (t *tracer) isPath(e celast.Expr) bool {
	if e.Kind() != celast.CallKind {
		return e.Kind() == celast.SelectKind || e.Kind() == celast.IdentKind
	}
	switch e.AsCall().FunctionName() {
	case operators.Index, operators.OptIndex, operators.OptSelect:
		return true
	}
	return false
}

// operands returns the direct subexpressions. For a macro, it returns those in the original text.
func (t *tracer) operands(e celast.Expr) []celast.Expr {
	if written, ok := t.macroCall(e); ok {
		e = written
	}
	var operands []celast.Expr
	switch e.Kind() {
	case celast.CallKind:
		call := e.AsCall()
		if call.IsMemberFunction() {
			operands = append(operands, call.Target())
		}
		operands = append(operands, call.Args()...)
	case celast.SelectKind:
		operands = append(operands, e.AsSelect().Operand())
	case celast.ListKind:
		operands = append(operands, e.AsList().Elements()...)
	case celast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			operands = append(operands, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
	case celast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			operands = append(operands, field.AsStructField().Value())
		}
	}
	return operands
}

func (t *tracer) addPart(e celast.Expr) {
	value, _ := t.state.Value(e.ID())
	text, isKnown := t.texts.Load(e.ID())
	if !isKnown {
		text, _ = t.texts.LoadOrStore(e.ID(), t.unparse(e))
	}
	part := decision.Part{Expression: text.(string), Filled: t.textWithValues(e)}
	part.Value, part.Failed = formatValue(value)
	t.parts = append(t.parts, part)
}

func (t *tracer) unparse(e celast.Expr) string {
	text, err := parser.Unparse(e, t.info, parser.WrapOnColumn(1<<16))
	if err != nil {
		return "?"
	}
	return text
}

// textWithValues returns the text of a call with the values of its operands, or an empty string if
// no operand has a value to show.
func (t *tracer) textWithValues(e celast.Expr) string {
	if _, macro := t.macroCall(e); macro || e.Kind() != celast.CallKind || t.isPath(e) {
		return ""
	}
	factory, hasValues := celast.NewExprFactory(), false
	fill := func(operand celast.Expr) celast.Expr {
		value, ok := t.state.Value(operand.ID())
		if !ok || operand.Kind() == celast.LiteralKind {
			return operand
		}
		text, failed := formatValue(value)
		if failed {
			return operand
		}
		hasValues = true
		return factory.NewIdent(0, text) // an identifier is written without quotes
	}
	call := e.AsCall()
	var args []celast.Expr
	for _, arg := range call.Args() {
		args = append(args, fill(arg))
	}
	filled := factory.NewCall(0, call.FunctionName(), args...)
	if call.IsMemberFunction() {
		filled = factory.NewMemberCall(0, call.FunctionName(), fill(call.Target()), args...)
	}
	if !hasValues {
		return ""
	}
	return t.unparse(filled)
}
