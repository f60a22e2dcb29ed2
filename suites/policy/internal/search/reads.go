package search

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/overloads"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// This file finds the fields that an expression reads, and the values with which it compares them. It may be
// wrong about them: that only costs requests.

// read is a field of a request that an expression reads.
type read struct {
	// path may have rules.Any.
	path edit.Path
	// isUsed means that the value matters, and not only whether the field is present.
	isUsed bool
	// isInLoops means that the field is a list or a map that nested loops read.
	isInLoops bool
	// values and sizes follow from the literals of the expression.
	values []any
	sizes  []int
	// peers are the other fields with which it is compared.
	peers []peer
}

// peer is a field that a function gets together with another one.
type peer struct {
	path     edit.Path
	function string
}

// origin says where the value of a subexpression comes from.
type origin struct {
	fields   []edit.Path
	literals []any
	// sizesOf are the fields whose size it is.
	sizesOf []edit.Path
}

func union(all ...origin) (o origin) {
	for _, other := range all {
		o.fields, o.sizesOf = append(o.fields, other.fields...), append(o.sizesOf, other.sizesOf...)
		o.literals = appendNew(o.literals, other.literals...)
	}
	const maxFields = 32 // variables can double them again and again
	o.fields, o.sizesOf = o.fields[:min(len(o.fields), maxFields)], o.sizesOf[:min(len(o.sizesOf), maxFields)]
	return o
}

// appendNew appends the values that a list does not have.
func appendNew[T any](list []T, values ...T) []T {
	for _, value := range values {
		if !slices.ContainsFunc(list, func(other T) bool { return reflect.DeepEqual(value, other) }) {
			list = append(list, value)
		}
	}
	return list
}

// analysis collects the reads of an expression.
type analysis struct {
	reads []*read
	// sources has the texts of a policy's variables, and origins has those that were analyzed.
	sources map[string]string
	origins map[string]origin
	// loops are the ranges of the loops around the current subexpression.
	loops []origin
}

// scope has the origins of identifiers.
type scope map[string]origin

func fieldAt(path ...string) origin { return origin{fields: []edit.Path{path}} }

// readsOf returns what an expression and its messageExpression read. all are the expressions of its manifest.
func readsOf(x rules.Expression, all []rules.Expression) []*read {
	a := &analysis{sources: map[string]string{}, origins: map[string]origin{}}
	names := policyScope()
	if x.IsRule() {
		names = scope{
			"self":    fieldAt(edit.Path{newObject}.Child(x.Field...)...),
			"oldSelf": fieldAt(edit.Path{oldObject}.Child(x.Field...)...),
		}
	}
	for _, other := range all {
		a.sources[other.Variable] = other.Text
	}
	a.use(a.analyze(x.Text, names))
	message := x.Path[:strings.LastIndex(x.Path, ".")] + ".messageExpression"
	if i := slices.IndexFunc(all, func(other rules.Expression) bool { return other.Path == message }); i >= 0 {
		a.analyze(all[i].Text, names)
	}
	return a.reads
}

// Fields returns the fields whose values matter for an expression. all are the expressions of its manifest.
func Fields(x rules.Expression, all []rules.Expression) (fields []string) {
	for _, r := range readsOf(x, all) {
		if r.isUsed {
			fields = append(fields, r.path.String())
		}
	}
	return fields
}

func policyScope() scope {
	names := scope{}
	for _, name := range []string{newObject, oldObject, namespaceObject, params, "request", "variables"} {
		names[name] = fieldAt(name)
	}
	return names
}

// analyze returns the origin of an expression.
func (a *analysis) analyze(text string, names scope) origin { return a.visit(rules.Parse(text), names) }

func (a *analysis) visit(e ast.Expr, names scope) origin {
	switch e.Kind() {
	case ast.IdentKind:
		return names[e.AsIdent()]
	case ast.LiteralKind:
		return literal(e.AsLiteral().Value())
	case ast.SelectKind:
		name, _ := apiservercel.Unescape(e.AsSelect().FieldName())
		return a.child(a.visit(e.AsSelect().Operand(), names), cmp.Or(name, e.AsSelect().FieldName()))
	case ast.CallKind:
		return a.visitCall(e.AsCall(), names)
	case ast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			if name := field.AsStructField().Name(); e.AsStruct().TypeName() == "JSONPatch" && (name == "path" || name == "from") {
				a.readPointer(field.AsStructField().Value())
			}
		}
	}
	return union(a.visitEach(rules.Operands(e), names)...)
}

// readPointer notes the fields that a JSON patch needs.
func (a *analysis) readPointer(e ast.Expr) {
	pointer, field := textOf(e), fieldAt(newObject)
	for step := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		if _, err := strconv.Atoi(step); err == nil || step == "-" || strings.Contains(step, rules.Any) {
			step = rules.Any
		}
		field = a.child(field, strings.NewReplacer("~1", "/", "~0", "~").Replace(step))
	}
}

// textOf returns a concatenation of strings, with rules.Any for each one that is no literal.
func textOf(e ast.Expr) string {
	if call := e.AsCall(); call.FunctionName() == operators.Add {
		return textOf(call.Args()[0]) + textOf(call.Args()[1])
	}
	if e.Kind() == ast.LiteralKind {
		return fmt.Sprint(e.AsLiteral().Value())
	}
	return rules.Any
}

func (a *analysis) visitEach(all []ast.Expr, names scope) (origins []origin) {
	for _, e := range all {
		origins = append(origins, a.visit(e, names))
	}
	return origins
}

func literal(value any) origin {
	switch value := value.(type) {
	case uint64:
		return origin{literals: []any{int64(value)}}
	case string, int64, float64, bool:
		return origin{literals: []any{value}}
	}
	return origin{}
}

// child returns the origin of a field or an item of a value, and notes that it is read.
func (a *analysis) child(parent origin, name string) (o origin) {
	if name == rules.Any {
		o.literals = parent.literals
	}
	for _, path := range parent.fields {
		if len(path) == 1 && path[0] == "variables" {
			return a.variable(name)
		}
		path = inRequest(path.Child(name))
		a.readOf(path)
		o.fields = append(o.fields, path)
	}
	return o
}

func (a *analysis) variable(name string) origin {
	if _, isKnown := a.origins[name]; !isKnown {
		a.origins[name] = origin{} // API servers reject a variable that reads itself
		a.origins[name] = a.analyze(a.sources[name], policyScope())
	}
	return a.origins[name]
}

// inRequest returns the field of a request that determines a field of a variable.
func inRequest(path edit.Path) edit.Path {
	switch path.String() {
	case "request.userInfo":
		return edit.Path{user}
	case "request.name":
		return edit.Path{newObject, "metadata", "name"}
	case "request.namespace", "namespaceObject.metadata.name":
		return edit.Path{newObject, "metadata", "namespace"}
	}
	return path
}

func (a *analysis) readOf(path edit.Path) *read {
	i := slices.IndexFunc(a.reads, func(r *read) bool { return slices.Equal(r.path, path) })
	if i < 0 {
		i, a.reads = len(a.reads), append(a.reads, &read{path: path})
	}
	return a.reads[i]
}

// use notes that the value of some fields matters.
func (a *analysis) use(o origin) {
	for _, path := range o.fields {
		a.readOf(path).isUsed = true
	}
}

func (a *analysis) visitCall(call ast.CallExpr, names scope) origin {
	function, args := call.FunctionName(), call.Args()
	if rules.IsMacro(call) {
		return a.visitMacro(call, names)
	}
	if call.IsMemberFunction() {
		args = slices.Concat([]ast.Expr{call.Target()}, args)
	}
	operands := a.visitEach(args, names)
	switch function {
	case operators.Has, "hasValue":
		return origin{}
	case "orValue", "value", "or", "dyn":
		return union(operands...)
	case operators.OptSelect, operators.Index, operators.OptIndex:
		return a.index(operands[0], operands[1], args[1].Kind() == ast.LiteralKind)
	case operators.Conditional:
		a.use(operands[0])
		return union(operands[1:]...)
	case operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot:
		a.use(union(operands...))
		return origin{}
	case overloads.Size:
		return origin{sizesOf: union(operands...).fields}
	case operators.In:
		a.markLoops(operands[1])
		operands[1] = a.child(operands[1], rules.Any)
	}
	a.relate(function, operands)
	if isTest(function) {
		return origin{}
	}
	return union(operands...)
}

// index returns the origin of an item or an entry.
func (a *analysis) index(collection, key origin, isLiteral bool) origin {
	if isLiteral && len(key.literals) > 0 {
		if name, isName := key.literals[0].(string); isName {
			return a.child(collection, name)
		}
	}
	return a.child(collection, rules.Any)
}

// isTest reports whether a function compares its operands.
func isTest(function string) bool {
	return slices.Contains([]string{
		operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals, operators.Greater,
		operators.GreaterEquals, operators.In, overloads.Matches, overloads.StartsWith, overloads.EndsWith,
		overloads.Contains,
	}, function)
}

// visitMacro visits a call such as list.all(item, condition).
func (a *analysis) visitMacro(call ast.CallExpr, outer scope) origin {
	function, args := call.FunctionName(), call.Args()
	collection := a.visit(call.Target(), outer)
	item := collection
	if !strings.HasPrefix(function, "opt") {
		item = a.child(collection, rules.Any)
		a.markLoops(collection)
		a.loops = append(a.loops, collection)
		defer func() { a.loops = a.loops[:len(a.loops)-1] }()
	}
	names := maps.Clone(outer)
	for len(args) > 1 && args[0].Kind() == ast.IdentKind {
		names[args[0].AsIdent()], args = item, args[1:]
	}
	results := a.visitEach(args, names)
	a.use(union(results...))
	switch function {
	case operators.Filter, "sortBy":
		return collection
	case operators.All, operators.Exists, operators.ExistsOne, "existsOne":
		return origin{}
	}
	return results[len(results)-1]
}

// markLoops notes a loop over a collection, if it is inside a loop over another field.
func (a *analysis) markLoops(collection origin) {
	outer := union(a.loops...)
	if len(outer.fields) == 0 || len(collection.fields) == 0 {
		return
	}
	for _, path := range union(outer, collection).fields {
		a.readOf(path).isInLoops = true
	}
}

// relate notes that a function gets some operands together.
func (a *analysis) relate(function string, operands []origin) {
	for i, operand := range operands {
		others := union(slices.Delete(slices.Clone(operands), i, i+1)...)
		for _, path := range operand.fields {
			r := a.readOf(path)
			r.isUsed, r.values = true, appendNew(r.values, generate.Arguments(function)...)
			for _, value := range others.literals {
				r.values = appendNew(r.values, valuesFor(function, value)...)
			}
			for _, other := range others.fields {
				r.peers = appendNew(r.peers, peer{other, function})
			}
		}
		for _, path := range operand.sizesOf {
			r := a.readOf(path)
			r.sizes = appendNew(r.sizes, sizesFor(others.literals)...)
		}
	}
}
