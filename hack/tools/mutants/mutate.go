package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// mutant is a small change to an expression or a statement of a source file.
type mutant struct {
	id     string
	file   string // relative to the repository's root
	line   int
	change string // a description, such as "removed: i++"

	start, end  int    // the offsets of the expression or statement in the file
	replacement string // the code that replaces it
	isStatement bool
}

func (m mutant) String() string { return fmt.Sprintf("%s:%d: %s", m.file, m.line, m.change) }

// mutateDir returns the mutants of all Go files below a directory of the repository, without tests.
func mutateDir(root, dir string) ([]mutant, error) {
	var mutants []mutant
	err := filepath.WalkDir(filepath.Join(root, dir), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		file, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		found, err := mutate(file, source)
		mutants = append(mutants, found...)
		return err
	})
	for i := range mutants {
		mutants[i].id = strconv.Itoa(i)
	}
	return mutants, err
}

// mutate returns the mutants of a source file, in the order of its lines. Those of an expression or
// a statement come before those of its parts.
func mutate(file string, source []byte) ([]mutant, error) {
	m := &mutator{file: file, source: source, set: token.NewFileSet()}
	tree, err := parser.ParseFile(m.set, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, declaration := range tree.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok {
			ast.Inspect(function, m.visit)
		}
	}
	slices.SortStableFunc(m.mutants, func(a, b mutant) int { return a.start - b.start })
	return m.mutants, nil
}

type mutator struct {
	file    string
	source  []byte
	set     *token.FileSet
	mutants []mutant
}

// operators maps each operator to the operator that replaces it in a mutant.
var operators = map[token.Token]token.Token{
	token.EQL: token.NEQ, token.NEQ: token.EQL,
	token.LSS: token.LEQ, token.LEQ: token.LSS,
	token.GTR: token.GEQ, token.GEQ: token.GTR,
	token.LAND: token.LOR, token.LOR: token.LAND,
}

func (m *mutator) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.BlockStmt:
		m.statements(n.List)
	case *ast.CaseClause:
		m.statements(n.Body)
	case *ast.CommClause:
		m.statements(n.Body)
	case *ast.IfStmt:
		m.condition(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag != nil {
			break
		}
		for _, clause := range n.Body.List {
			for _, condition := range clause.(*ast.CaseClause).List {
				m.condition(condition)
			}
		}
	case *ast.BinaryExpr:
		if other, ok := operators[n.Op]; ok {
			m.replace(n, n.OpPos, n.OpPos+token.Pos(len(n.Op.String())), other.String())
		}
	}
	return true
}

func (m *mutator) condition(condition ast.Expr) {
	m.add(condition, "true", "always true")
	m.add(condition, "false", "never true")
}

// statements adds mutants that remove one of the statements, or change a constant in it.
// Declarations are not removed, because other statements need them.
func (m *mutator) statements(list []ast.Stmt) {
	for _, statement := range list {
		switch s := statement.(type) {
		case *ast.AssignStmt:
			if s.Tok == token.DEFINE {
				continue
			}
			m.add(s, "", "removed")
		case *ast.ExprStmt, *ast.IncDecStmt:
			m.add(s, "", "removed")
		case *ast.ReturnStmt:
			if last := len(s.Results) - 1; last > 0 && m.isError(s.Results[last]) {
				m.constants(statement, s.Results[last]) // callers ignore the other results
				continue
			}
		default:
			continue
		}
		m.constants(statement, statement)
	}
}

// isError reports whether an expression mentions an error, such as err or errors.New("…").
func (m *mutator) isError(e ast.Expr) bool {
	return strings.Contains(strings.ToLower(m.text(e.Pos(), e.End())), "err")
}

// constants adds a mutant of statement for each literal in part: it negates a boolean, adds 1 to an
// integer, or appends ~ to a string.
func (m *mutator) constants(statement ast.Stmt, part ast.Node) {
	ast.Inspect(part, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncLit, *ast.StructType:
			return false // visit finds the statements in a function; a type has none
		case *ast.Ident:
			switch n.Name {
			case "true":
				m.replace(statement, n.Pos(), n.End(), "false")
			case "false":
				m.replace(statement, n.Pos(), n.End(), "true")
			}
		case *ast.BasicLit:
			if value, err := strconv.ParseInt(n.Value, 0, 64); err == nil {
				m.replace(statement, n.Pos(), n.End(), strconv.FormatInt(value+1, 10))
			} else if text, err := strconv.Unquote(n.Value); err == nil && n.Kind == token.STRING {
				m.replace(statement, n.Pos(), n.End(), strconv.Quote(text+"~"))
			}
		}
		return true
	})
}

// replace adds a mutant of node in which text replaces the source code between from and to.
func (m *mutator) replace(node ast.Node, from, to token.Pos, text string) {
	replacement := m.text(node.Pos(), from) + text + m.text(to, node.End())
	m.add(node, replacement, fmt.Sprintf("%s instead of %s", text, m.text(from, to)))
	m.mutants[len(m.mutants)-1].line = m.set.Position(from).Line
}

// add adds a mutant with a replacement for an expression or statement.
func (m *mutator) add(node ast.Node, replacement, change string) {
	start, end := m.set.Position(node.Pos()), m.set.Position(node.End())
	code := strings.Join(strings.Fields(m.text(node.Pos(), node.End())), " ")
	if len(code) > 100 {
		code = code[:100] + " …"
	}
	_, isStatement := node.(ast.Stmt)
	m.mutants = append(m.mutants, mutant{
		file: m.file, line: start.Line, change: change + ": " + code,
		start: start.Offset, end: end.Offset, replacement: replacement, isStatement: isStatement,
	})
}

func (m *mutator) text(from, to token.Pos) string {
	return string(m.source[m.set.Position(from).Offset:m.set.Position(to).Offset])
}
