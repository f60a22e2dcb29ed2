package rules

import (
	"slices"

	"github.com/google/cel-go/common"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/parser"
)

// Parse parses an expression, and leaves its macros as they are written. The result is empty if the syntax is
// wrong, which the API server reports.
func Parse(text string) ast.Expr {
	p, _ := parser.NewParser(parser.EnableOptionalSyntax(true), parser.EnableIdentEscapeSyntax(true)) // valid options
	parsed, issues := p.Parse(common.NewTextSource(text))
	if len(issues.GetErrors()) > 0 {
		return ast.NewExprFactory().NewUnspecifiedExpr(0)
	}
	return parsed.Expr()
}

// Operands returns the direct subexpressions.
func Operands(e ast.Expr) (operands []ast.Expr) {
	for _, child := range ast.NavigateExpr(ast.NewAST(e, nil), e).Children() {
		operands = append(operands, child)
	}
	return operands
}

// IsMacro reports whether a call has variables, such as list.all(item, condition).
func IsMacro(call ast.CallExpr) bool {
	return call.IsMemberFunction() && len(call.Args()) > 1 && call.Args()[0].Kind() == ast.IdentKind &&
		(isQuantifier(call.FunctionName()) || slices.Contains([]string{
			operators.Filter, operators.Map, "sortBy", "transformList", "transformMap", "transformMapEntry", "optMap",
			"optFlatMap",
		}, call.FunctionName()))
}

func isQuantifier(function string) bool {
	return slices.Contains([]string{operators.All, operators.Exists, operators.ExistsOne, "existsOne"}, function)
}

// Conditions returns the parts of an expression that are true or false, without those that only combine
// others. Their texts are those of decision.Part.
func (x Expression) Conditions() (all []string) {
	var visit func(e ast.Expr, isCondition bool)
	visit = func(e ast.Expr, isCondition bool) {
		function, operands := e.AsCall().FunctionName(), Operands(e)
		isLogical := slices.Contains([]string{operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot}, function)
		if isCondition && !isLogical && function != operators.Conditional && e.Kind() != ast.LiteralKind {
			text, _ := parser.Unparse(e, nil, parser.WrapOnColumn(1<<16)) // no error without expanded macros
			all = append(all, text)
		}
		for i, operand := range operands {
			isTest := operand.Kind() == ast.CallKind && operand.AsCall().FunctionName() != operators.Index
			isPredicate := (isQuantifier(function) || function == operators.Filter) && i == len(operands)-1 && isTest
			visit(operand, isLogical || isPredicate || function == operators.Conditional && (i == 0 || isCondition))
		}
	}
	visit(Parse(x.Text), x.IsBoolean())
	return all
}
