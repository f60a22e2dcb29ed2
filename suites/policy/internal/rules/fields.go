package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file finds misspelled fields in expressions. The API server's own type check is not enough:
// it skips variables, match conditions, mutations and concatenated lists, and does not know some
// fields that objects can have.

// schemas lists the possible schemas of a CEL value, such as one for each kind that a policy
// matches. An empty schema allows anything.
type schemas []*edit.Schema

const maxSchemas = 200 // for one value; each variable of a policy can double the number

func anything() schemas { return schemas{{}} }

// fieldChecker infers the schemas of the values in a policy's expressions, and collects the
// selected fields that no schema defines.
type fieldChecker struct {
	// names maps each variable to its schemas: the built-in ones, such as "object", and the
	// policy's own as "variables.NAME".
	names     map[string]schemas
	undefined []string
}

func (l *Linter) newFieldChecker(policy *manifest.Object) *fieldChecker {
	metadata := edit.Property(l.schemaOf(corev1.SchemeGroupVersion.WithKind("Namespace")), "metadata")
	complete := func(schema edit.Schema) *edit.Schema { // CRDs do not describe these fields
		own := schema.Properties
		schema.Properties = map[string]edit.Schema{"apiVersion": {}, "kind": {}}
		maps.Copy(schema.Properties, own)
		schema.Properties["metadata"] = *metadata
		return &schema
	}
	var objects schemas
	for _, schema := range l.objectSchemas(policy) {
		objects = append(objects, complete(*schema))
	}
	params := complete(*l.schemaOf(SpecOf(policy).Params()))
	return &fieldChecker{names: map[string]schemas{"object": objects, "oldObject": objects, "params": {params}}}
}

// objectSchemas returns the possible schemas of the variable "object" in a policy: those of the
// served kinds that the policy matches. If the kinds are unknown, the result allows anything.
func (l *Linter) objectSchemas(policy *manifest.Object) (all schemas) {
	for _, rule := range SpecOf(policy).MatchConstraints.ResourceRules {
		for _, name := range rule.Resources {
			switch resource, subresource, _ := strings.Cut(name, "/"); {
			case resource != "*" && subresource == "scale":
				part := edit.Schema{Type: "object", Properties: map[string]edit.Schema{"replicas": {}, "selector": {}}}
				all = append(all, &edit.Schema{Type: "object",
					Properties: map[string]edit.Schema{"spec": part, "status": part}})
			case resource == "*", !slices.Contains([]string{"", "status", "ephemeralcontainers", "resize"}, subresource):
				return anything()
			}
		}
	}
	spec := SpecOf(policy)
	for _, r := range l.served {
		isMatched := func(subresource string) bool { return spec.matches(r, subresource) }
		if isMatched("") || slices.ContainsFunc(r.Subresources, isMatched) {
			all = append(all, l.schemaOf(r.GroupVersion().WithKind(r.Kind)))
		}
	}
	if all == nil {
		return anything()
	}
	return all
}

// undefinedIn returns the fields in an expression that no schema defines. Call it in the order of
// evaluation, because it records the schemas of variables for later expressions.
func (c *fieldChecker) undefinedIn(x Expression) []string {
	c.undefined = nil
	value := c.visit(Parse(x.Text), c.names)
	if x.IsVariable() {
		c.names["variables."+x.Variable] = value
	}
	return c.undefined
}

func (c *fieldChecker) visit(e ast.Expr, names map[string]schemas) schemas {
	switch e.Kind() {
	case ast.IdentKind:
		return lookUp(names, e.AsIdent())
	case ast.SelectKind:
		parent, name := e.AsSelect().Operand(), e.AsSelect().FieldName()
		if parent.AsIdent() == "variables" {
			return lookUp(names, "variables."+name)
		}
		return c.field(c.visit(parent, names), name)
	case ast.CallKind:
		return c.visitCall(e, names)
	case ast.StructKind:
		c.visitStruct(e.AsStruct())
	}
	operands := Operands(e)
	var items schemas
	for _, operand := range operands {
		items = append(items, c.visit(operand, names)...)
	}
	if e.Kind() == ast.ListKind && len(items) <= maxSchemas {
		return listsOf(items)
	}
	if len(operands) == 0 { // a literal adds no schema, so "c ? object.spec : null" is still checked
		return nil
	}
	return anything()
}

func lookUp(names map[string]schemas, name string) schemas {
	if known, isKnown := names[name]; isKnown {
		return known
	}
	return anything()
}

// field returns the schemas of the named field in parents. If no parent allows the field, it adds
// the name to c.undefined.
func (c *fieldChecker) field(parents schemas, name string) (found schemas) {
	if unescaped, isValid := apiservercel.Unescape(name); isValid {
		name = unescaped
	}
	for _, parent := range parents {
		if edit.Allows(parent, name) || (parent.Type == "object" && len(parent.Properties) == 0) ||
			parent.XEmbeddedResource {
			found = append(found, edit.Property(parent, name))
		}
	}
	if found == nil && len(parents) > 0 {
		c.undefined = append(c.undefined, name)
		return anything()
	}
	return found
}

// visitStruct checks an object that a mutation builds, such as Object.spec{replicas: 1}.
func (c *fieldChecker) visitStruct(s ast.StructExpr) {
	path, value := strings.Split(s.TypeName(), "."), c.names["object"]
	if path[0] != "Object" {
		return
	}
	for _, name := range path[1:] {
		value = c.field(value, name)
		if slices.ContainsFunc(value, func(s *edit.Schema) bool { return s.Type == "array" }) {
			value = entriesOf(value)
		}
	}
	for _, field := range s.Fields() {
		c.field(value, field.AsStructField().Name())
	}
}

func listsOf(items schemas) (lists schemas) {
	for _, item := range items {
		lists = append(lists, &edit.Schema{Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: item}})
	}
	return lists
}

// entriesOf returns the schemas of the items of lists, and of the values of maps.
func entriesOf(collections schemas) (entries schemas) {
	for _, schema := range collections {
		entries = append(entries, edit.SchemaAt(schema, edit.Path{"*"}))
	}
	return entries
}

func (c *fieldChecker) visitCall(e ast.Expr, names map[string]schemas) schemas {
	call := e.AsCall()
	if IsMacro(call) {
		return c.visitMacro(call, names)
	}
	var operands []schemas
	for _, operand := range Operands(e) {
		operands = append(operands, c.visit(operand, names))
	}
	if len(slices.Concat(operands...)) > maxSchemas {
		return anything()
	}
	switch call.FunctionName() {
	case operators.OptSelect:
		return c.field(operands[0], fmt.Sprint(call.Args()[1].AsLiteral().Value()))
	case operators.Index, operators.OptIndex:
		return entriesOf(operands[0])
	case operators.Conditional:
		return slices.Concat(operands[1:]...)
	case operators.Add, "orValue", "or", "value", "dyn":
		return slices.Concat(operands...)
	}
	return anything()
}

func (c *fieldChecker) visitMacro(call ast.CallExpr, outer map[string]schemas) schemas {
	collection, names, args := c.visit(call.Target(), outer), maps.Clone(outer), call.Args()
	for ; len(args) > 1 && args[0].Kind() == ast.IdentKind; args = args[1:] {
		names[args[0].AsIdent()] = entriesOf(collection)
		if strings.HasPrefix(call.FunctionName(), "opt") {
			names[args[0].AsIdent()] = collection
		}
	}
	var result schemas
	for _, arg := range args {
		result = c.visit(arg, names)
	}
	switch call.FunctionName() {
	case operators.Filter, "sortBy":
		return collection
	case operators.Map, "transformList":
		return listsOf(result)
	case "optMap", "optFlatMap":
		return result
	}
	return anything()
}
