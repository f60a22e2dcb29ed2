package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"k8s.io/apimachinery/pkg/util/sets"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// Words are the names and the values in the expressions of some manifests.
type Words struct {
	names    sets.Set[string] // of fields, variables and functions
	values   []any
	valuesOf map[string][]any // see generate.Hints
	paths    []generate.Path  // that the expressions read, such as params.data.limit
	equals   map[string]any   // a value with which a path is compared
}

func newWords() *Words {
	return &Words{names: sets.New[string](), valuesOf: map[string][]any{}, equals: map[string]any{}}
}

// WordsOf returns the words of the policies and the definitions among the manifests.
func WordsOf(manifests []*format.Manifest) *Words {
	w := newWords()
	env := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv()
	for _, m := range manifests {
		for _, e := range expressionsIn(m) {
			parsed, issues := env.Parse(e.text) // the API server reports syntax errors
			if issues != nil || strings.HasSuffix(e.path, ".messageExpression") {
				continue
			}
			if m.IsDefinition() {
				w.addRule(parsed.NativeRep().Expr(), e.field)
			} else {
				w.add(parsed.NativeRep().Expr())
			}
		}
	}
	return w
}

// addRule adds the words of a validation rule for a field. Its values are only for the fields that it reads.
func (w *Words) addRule(expression ast.Expr, field generate.Path) {
	own := newWords()
	own.add(expression)
	for _, name := range append(sets.List(own.names), field[max(len(field)-1, 0):]...) {
		w.valuesOf[name] = appendEach(w.valuesOf[name], own.values)
	}
	if own.Uses(operators.In, operators.Index) {
		w.valuesOf[""] = appendEach(w.valuesOf[""], own.values)
	}
	w.names = w.names.Union(own.names).Insert(field...)
}

// add adds the words of an expression.
func (w *Words) add(expression ast.Expr) {
	ignored := sets.New[int64]()
	ast.PreOrderVisit(expression, ast.NewExprVisitor(func(e ast.Expr) {
		operand, name := selection(e)
		path := pathOf(e)
		if operand != nil && path != nil {
			w.paths = append(w.paths, path)
		}
		switch {
		case ignored.Has(e.ID()):
		case operand != nil:
			if path == nil || path[0] != "params" && path[0] != "request" && (path[0] != "variables" || len(path) > 2) {
				unescaped, _ := apiservercel.Unescape(name)
				w.names.Insert(name, cmp.Or(unescaped, name))
			}
			if e.Kind() == ast.CallKind {
				ignored.Insert(e.AsCall().Args()[1].ID())
			}
		case e.Kind() == ast.IdentKind:
			w.names.Insert(e.AsIdent() + "()")
		case e.Kind() == ast.LiteralKind:
			w.values = appendValue(w.values, e.AsLiteral().Value())
		case e.Kind() == ast.CallKind:
			w.names.Insert(e.AsCall().FunctionName() + "()")
			w.addComparison(e.AsCall(), ignored)
		}
	}))
}

// addComparison notes the value with which a path is compared. It ignores regular expressions, and the
// values for what no edit changes.
func (w *Words) addComparison(call ast.CallExpr, ignored sets.Set[int64]) {
	if slices.Contains([]string{"matches", "find", "findAll"}, call.FunctionName()) && len(call.Args()) > 0 {
		ignored.Insert(call.Args()[0].ID())
	}
	if len(call.Args()) != 2 {
		return
	}
	path, other := pathOf(call.Args()[0]), call.Args()[1]
	if call.FunctionName() == operators.Equals && other.Kind() == ast.LiteralKind {
		w.equals[path.String()] = other.AsLiteral().Value()
	}
	if path.String() == "object.kind" || path.HasPrefix(generate.Path{"request"}) {
		ast.PreOrderVisit(other, ast.NewExprVisitor(func(e ast.Expr) { ignored.Insert(e.ID()) }))
	}
}

// selection returns the operand and the field of a.b, a.?b, a['b'] and a[?'b'], or else nil.
func selection(e ast.Expr) (operand ast.Expr, field string) {
	if e.Kind() == ast.SelectKind {
		return e.AsSelect().Operand(), e.AsSelect().FieldName()
	}
	call := e.AsCall()
	if slices.Contains([]string{operators.OptSelect, operators.Index, operators.OptIndex}, call.FunctionName()) &&
		call.Args()[1].Kind() == ast.LiteralKind {
		if field, isText := call.Args()[1].AsLiteral().Value().(string); isText {
			return call.Args()[0], field
		}
	}
	return nil, ""
}

// pathOf returns the path that an expression reads, such as object.spec.replicas, or nil if it does more.
func pathOf(e ast.Expr) generate.Path {
	if e.Kind() == ast.IdentKind {
		return generate.Path{e.AsIdent()}
	}
	if operand, field := selection(e); operand != nil {
		if parent := pathOf(operand); parent != nil {
			return parent.Child(field)
		}
	}
	return nil
}

// appendValue appends the strings and the numbers in a value, unless the list has them.
func appendValue(values []any, value any) []any {
	const maxItems = 3 // the items of a list in params have the same meaning
	switch typed := value.(type) {
	case []any:
		for _, item := range typed[:min(len(typed), maxItems)] {
			values = appendValue(values, item)
		}
	case generate.Object:
		for _, key := range sets.List(sets.KeySet(typed)) {
			values = appendValue(values, typed[key])
		}
	case float64:
		return appendValue(values, fmt.Sprint(typed))
	case string, int64:
		if !slices.Contains(values, value) {
			values = append(values, value)
		}
		if text, isText := value.(string); isText {
			if number, err := strconv.ParseInt(text, 10, 32); err == nil {
				return appendValue(values, number)
			}
		}
	}
	return values
}

// Uses reports whether an expression has a variable or calls a function with one of the names.
func (w *Words) Uses(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return w.names.Has(name + "()") })
}

// Read is a field that an expression reads.
type Read struct {
	Path generate.Path
	// Value is one with which the field is compared, or nil.
	Value any
}

// Reads returns the innermost fields that the expressions read in a variable or a field, such as params.
func (w *Words) Reads(root ...string) []Read {
	var reads []Read
	for i, path := range w.paths {
		isOuter := func(other generate.Path) bool { return len(other) > len(path) && other.HasPrefix(path) }
		if len(path) > len(root) && path.HasPrefix(root) && !slices.ContainsFunc(w.paths, isOuter) &&
			!slices.ContainsFunc(w.paths[:i], func(other generate.Path) bool { return slices.Equal(other, path) }) {
			reads = append(reads, Read{path[len(root):], w.equals[path.String()]})
		}
	}
	return reads
}

// Hints returns the hints for variations, with the values in those of the objects that may be params.
func (w *Words) Hints(objects []generate.Object) *generate.Hints {
	hints := &generate.Hints{Names: sets.New[string](), ValuesOf: w.valuesOf}
	for name := range w.names {
		if !strings.HasSuffix(name, "()") {
			hints.Names.Insert(name)
		}
	}
	for _, read := range w.Reads("params") {
		for _, object := range objects {
			hints.Values = appendValue(hints.Values, read.Path.Get(object))
		}
	}
	hints.Values = appendEach(hints.Values, w.values)
	if w.Uses("startsWith", "split") { // such as the registry of an image
		for _, value := range hints.Values {
			if text, isText := value.(string); isText && len(text) > 1 {
				hints.Values = appendValue(hints.Values, strings.TrimSuffix(text, "/")+"/sample:v1")
			}
		}
	}
	return hints
}

// Lengths returns strings whose lengths are at the limits with which the expressions may compare sizes.
func (w *Words) Lengths() (texts []any) {
	const maxLength = 1024
	for _, value := range w.values {
		if n, isNumber := value.(int64); isNumber && n > 1 && n <= maxLength && w.Uses("size") {
			texts = append(texts, strings.Repeat("a", int(n)), strings.Repeat("a", int(n)+1))
		}
	}
	return texts
}

func appendEach(values, more []any) []any {
	for _, value := range more {
		values = appendValue(values, value)
	}
	return values
}
