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

// IsMacro reports whether a call is a CEL macro that binds variables, such as list.all(item,
// condition).
func IsMacro(call ast.CallExpr) bool {
	return call.IsMemberFunction() && len(call.Args()) > 1 && call.Args()[0].Kind() == ast.IdentKind &&
		slices.Contains([]string{
			operators.All, operators.Exists, operators.ExistsOne, "existsOne",
			operators.Filter, operators.Map, "sortBy", "transformList", "transformMap", "transformMapEntry", "optMap",
			"optFlatMap",
		}, call.FunctionName())
}
