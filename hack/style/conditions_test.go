package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// TestConditions checks that no condition relies on the precedence of && over ||.
func TestConditions(t *testing.T) {
	is := func(node ast.Node, operator token.Token) bool {
		binary, isBinary := node.(*ast.BinaryExpr)
		return isBinary && binary.Op == operator
	}
	eachFile(t, ".go", func(path string, source []byte) {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.PreorderStack(file, nil, func(node ast.Node, parents []ast.Node) bool {
			if is(node, token.LAND) && is(parents[len(parents)-1], token.LOR) {
				t.Errorf("%s: && and || are mixed: name the parts, or add parentheses", files.Position(node.Pos()))
			}
			return true
		})
	})
}
