package policy

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/cel/environment"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// notInReferences matches the characters that the name of a reference cannot contain.
var notInReferences = regexp.MustCompile(`[^A-Za-z0-9_.-]`)

//go:embed newtable.tmpl
var newTableText string

var newTable = template.Must(template.New("table").Funcs(template.FuncMap{"yaml": indentedYAML}).Parse(newTableText))

// firstCases holds the values of newtable.tmpl.
type firstCases struct {
	Title    string
	Unbound  bool
	Set      map[string]any // the fields that the policy reads, by the names of their references
	Verb     string
	Object   map[string]any // with references in place of these fields
	Existing map[string]any // for updates and deletions
	Denied   []deniedCase
}

// deniedCase is the case for a validation.
type deniedCase struct {
	Name, Position, Expression, Expect string
	Set                                map[string]any
}

// NewTable returns a table with first cases for a policy: one that the policy should allow, and one
// for each validation that should deny it. They send a sample object of the first kind that the
// policy matches. Its author only has to change the fields that the expressions read. The manifests
// contain bindings and the definitions of custom resources.
func NewTable(policy *fixtures.Manifest, manifests []*fixtures.Manifest) (string, error) {
	// A mutating policy has the same fields, with mutations instead of validations.
	var spec admissionregistrationv1.ValidatingAdmissionPolicySpec
	content, _ := policy.Object["spec"].(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(content, &spec); err != nil {
		return "", fmt.Errorf("%s: spec: %w", policy.Position, err)
	}
	object, operation, err := sampleFor(spec.MatchConstraints, manifests)
	if err != nil {
		return "", fmt.Errorf("%s: %w", policy.Position, err)
	}
	variables := map[string]string{}
	for _, v := range spec.Variables {
		variables[v.Name] = v.Expression
	}
	table := firstCases{Title: "The policy " + policy.Object.Unstructured().GetName(), Set: map[string]any{},
		Verb: operation, Unbound: len(bindingsOf(policy, manifests)) == 0}
	if operation != "create" {
		table.Existing = object.DeepCopy().Object
	}
	reads := reader{variables: variables, root: "object"}
	if operation == "delete" {
		reads.root = "oldObject"
	}
	var conditions []string
	for _, condition := range spec.MatchConditions {
		conditions = append(conditions, condition.Expression)
	}
	names := map[string]string{} // the references, by the path of the field
	// refer adds references for the fields that expressions read, and returns them with their values.
	refer := func(expressions ...string) (map[string]any, error) {
		fields, err := reads.fields(expressions...)
		set := map[string]any{}
		for _, field := range fields {
			if names[field] == "" {
				names[field] = referenceName(field, table.Set)
				table.Set[names[field]] = valueAt(object, field)
			}
			set[names[field]] = table.Set[names[field]]
		}
		return set, err
	}
	if _, err := refer(conditions...); err != nil {
		return "", fmt.Errorf("%s: spec.matchConditions: %w", policy.Position, err)
	}
	outcome, expect := "denied", "denied"
	if onlyWarns(policy, manifests) {
		outcome, expect = "warned", "{warned: TEXT} # a part of the warning"
	}
	for i, validation := range spec.Validations {
		expression := fmt.Sprintf("spec.validations[%d].expression", i)
		set, err := refer(append(conditions, validation.Expression)...)
		if err != nil {
			return "", fmt.Errorf("%s: %w", policy.PositionOf(expression), err)
		}
		at := policy.PositionOf(expression)
		denied := deniedCase{
			Name: fmt.Sprintf("%s-by-validation-%d", outcome, i), Set: set, Expect: expect,
			Position:   fmt.Sprintf("%s:%d", path.Base(at.File), at.Line),
			Expression: strings.Join(strings.Fields(validation.Expression), " "),
		}
		if validation.Message != "" {
			text, err := json.Marshal(validation.Message)
			if err != nil {
				return "", err
			}
			denied.Expect = fmt.Sprintf("{%s: %s}", outcome, text)
		}
		table.Denied = append(table.Denied, denied)
	}
	for field, name := range names {
		if err := unstructured.SetNestedField(object.Object, "${"+name+"}", strings.Split(field, ".")...); err != nil {
			return "", fmt.Errorf("%s: %w", policy.Position, err)
		}
	}
	table.Object = object.Object
	if operation == "delete" {
		table.Object = map[string]any{"apiVersion": object.GetAPIVersion(), "kind": object.GetKind(),
			"metadata": map[string]any{"name": object.GetName()}}
		table.Existing = object.Object
	}
	var text strings.Builder
	err = newTable.Execute(&text, table)
	return text.String(), err
}

// bindingsOf returns the bindings of a policy.
func bindingsOf(policy *fixtures.Manifest, manifests []*fixtures.Manifest) []*fixtures.Manifest {
	return slices.DeleteFunc(slices.Clone(manifests), func(m *fixtures.Manifest) bool {
		name, _, _ := unstructured.NestedString(m.Object, "spec", "policyName")
		return m.Kind().Kind != policy.Kind().Kind+"Binding" || name != policy.Object.Unstructured().GetName()
	})
}

// onlyWarns reports whether a policy has bindings that warn, but none that denies requests.
func onlyWarns(policy *fixtures.Manifest, manifests []*fixtures.Manifest) bool {
	var actions []string
	for _, binding := range bindingsOf(policy, manifests) {
		found, _, _ := unstructured.NestedStringSlice(binding.Object, "spec", "validationActions")
		actions = append(actions, found...)
	}
	return slices.Contains(actions, "Warn") && !slices.Contains(actions, "Deny")
}

// indentedYAML returns a value as YAML without the last newline, with spaces before each line.
func indentedYAML(spaces int, value any) (string, error) {
	data, err := yaml.Marshal(value)
	indent := strings.Repeat(" ", spaces)
	return indent + strings.ReplaceAll(strings.TrimSuffix(string(data), "\n"), "\n", "\n"+indent), err
}

// sampleFor returns an object that a policy matches, and the verb of a step that the policy
// matches.
func sampleFor(match *admissionregistrationv1.MatchResources, manifests []*fixtures.Manifest) (
	*unstructured.Unstructured, string, error) {
	if match == nil || len(match.ResourceRules) == 0 {
		return nil, "", fmt.Errorf("spec.matchConstraints.resourceRules is missing: want at least one rule")
	}
	rule := match.ResourceRules[0]
	verb := "create"
	if !slices.Contains(rule.Operations, "CREATE") && !slices.Contains(rule.Operations, "*") {
		verb = strings.ToLower(string(rule.Operations[0]))
	}
	samples := generate.Builtin()
	for _, m := range manifests {
		definition := &apiextensionsv1.CustomResourceDefinition{}
		if m.Kind().Kind != "CustomResourceDefinition" {
			continue
		}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, definition); err != nil {
			return nil, "", fmt.Errorf("%s: %w", m.Position, err)
		}
		for _, version := range generate.ServedVersions(definition) {
			samples = append(samples, generate.Custom(definition, version))
		}
	}
	for _, object := range samples {
		kind := object.GroupVersionKind()
		plural, _ := meta.UnsafeGuessKindToResource(kind)
		if matches(rule.APIGroups, kind.Group) && matches(rule.APIVersions, kind.Version) &&
			matches(rule.Resources, plural.Resource) {
			object.SetName("sample")
			return object, verb, nil
		}
	}
	return nil, "", fmt.Errorf("spec.matchConstraints.resourceRules[0]: no sample object for %v in %v: add the "+
		"CustomResourceDefinition to the directory, or write the table yourself", rule.Resources, rule.APIGroups)
}

func matches(list []string, value string) bool {
	return slices.Contains(list, value) || slices.Contains(list, "*")
}

// reader finds the fields that expressions read.
type reader struct {
	variables map[string]string // the expressions of the policy's variables, by name
	root      string            // the variable with the object
}

// fields returns the paths of the fields of the object that expressions read, also through
// variables of the policy. It omits fields inside others, and the name of the object.
func (r reader) fields(expressions ...string) ([]string, error) {
	env, err := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).Env(environment.StoredExpressions)
	if err != nil {
		return nil, err
	}
	found, visited := map[string]bool{}, map[string]bool{}
	var read func(string) error
	read = func(expression string) error {
		parsed, issues := env.Parse(expression)
		if issues != nil {
			return issues.Err()
		}
		var errs []error
		inside := map[int64]bool{} // expressions that are a part of a path
		ast.PreOrderVisit(parsed.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
			path, parent := fieldPath(e)
			if path == "" {
				return
			}
			if parent != nil {
				inside[parent.ID()] = true
			}
			root, field, _ := strings.Cut(path, ".")
			variable, _, _ := strings.Cut(field, ".")
			switch {
			case inside[e.ID()]:
			case root == r.root && field != "":
				found[field] = true
			case root == "variables" && !visited[variable]:
				visited[variable] = true
				errs = append(errs, read(r.variables[variable]))
			}
		}))
		return errors.Join(errs...)
	}
	for _, expression := range expressions {
		if err := read(expression); err != nil {
			return nil, err
		}
	}
	fields := slices.Sorted(maps.Keys(found))
	return slices.DeleteFunc(fields, func(field string) bool {
		return slices.Contains([]string{"apiVersion", "kind", "metadata.name", "metadata.namespace"}, field) ||
			slices.ContainsFunc(fields, func(outer string) bool { return strings.HasPrefix(field, outer+".") })
	}), nil
}

// fieldPath returns the path that an expression reads, such as object.spec.replicas, and the
// expression for the object that has the last field. The path is empty if the expression does more.
func fieldPath(e ast.Expr) (path string, parent ast.Expr) {
	var field string
	switch e.Kind() {
	case ast.IdentKind:
		return e.AsIdent(), nil
	case ast.SelectKind:
		parent, field = e.AsSelect().Operand(), e.AsSelect().FieldName()
	case ast.CallKind:
		if call := e.AsCall(); call.FunctionName() == operators.OptSelect {
			parent = call.Args()[0]
			field, _ = call.Args()[1].AsLiteral().Value().(string)
		}
	}
	if field == "" {
		return "", nil
	}
	if path, _ = fieldPath(parent); path == "" {
		return "", nil
	}
	return path + "." + field, parent
}

// valueAt returns the value of a field, or a reference that removes the field if it does not exist.
func valueAt(object *unstructured.Unstructured, field string) any {
	value, found, err := unstructured.NestedFieldCopy(object.Object, strings.Split(field, ".")...)
	if !found || err != nil {
		return "${absent}"
	}
	return value
}

// referenceName returns a name for the reference to a field: its last part, with as many parts
// before it as necessary.
func referenceName(field string, used map[string]any) string {
	parts := strings.Split(notInReferences.ReplaceAllString(field, "_"), ".")
	name := ""
	for _, part := range slices.Backward(parts) {
		name = part + name
		if _, isUsed := used[name]; !isUsed && !fixtures.IsReserved(name) {
			return name
		}
		name = "_" + name
	}
	return strings.TrimPrefix(name, "_")
}
