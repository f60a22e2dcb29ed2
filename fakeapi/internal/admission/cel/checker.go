package cel

import (
	"fmt"

	"github.com/google/cel-go/cel"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/library"
	"k8s.io/apiserver/pkg/cel/openapi"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// Type is the CEL type of the objects of one kind. The zero Type is an unknown type, which allows
// all fields.
type Type struct {
	declared *apiservercel.DeclType // nil for the unknown type
}

// TypeOf returns the type that a schema describes. Error messages contain name; the names of all
// nested types begin with it.
func TypeOf(s *spec.Schema, name string) Type {
	declared := common.SchemaDeclType(&openapi.Schema{Schema: s}, true)
	if declared == nil {
		return Type{}
	}
	return Type{declared.MaybeAssignTypeName(name)}
}

// variable declares a variable of the type.
func (t Type) variable(name string) cel.EnvOption {
	if t.declared == nil {
		return cel.Variable(name, cel.DynType)
	}
	return cel.Variable(name, t.declared.CelType())
}

// Checker checks the expressions of one policy against the types of object, oldObject and params.
// The normal compilation accepts all types for these variables. A Checker is not safe for
// concurrent use.
type Checker struct {
	env       *cel.Env
	variables *apiservercel.DeclType
}

// NewChecker returns a checker for objects of the given type. params is nil if the policy has no
// spec.paramKind.
func NewChecker(object Type, params *Type) (*Checker, error) {
	request, namespace := admissioncel.BuildRequestType(), admissioncel.BuildNamespaceType()
	variables := newVariablesType()
	options := environment.VersionedOptions{
		IntroducedVersion: firstVersion,
		EnvOptions: []cel.EnvOption{
			object.variable(objectVar),
			object.variable(oldObjectVar),
			cel.Variable(requestVar, request.CelType()),
			cel.Variable(namespaceVar, namespace.CelType()),
			cel.Variable(variablesVar, variables.CelType()),
			// As in the API server, authorizer.requestResource is missing here, although policies
			// may use it.
			cel.Variable(authorizerVar, library.AuthorizerType),
		},
		DeclTypes: []*apiservercel.DeclType{request, namespace, variables},
	}
	if object.declared != nil {
		options.DeclTypes = append(options.DeclTypes, object.declared)
	}
	if params != nil {
		options.EnvOptions = append(options.EnvOptions, params.variable(paramsVar))
		if params.declared != nil {
			options.DeclTypes = append(options.DeclTypes, params.declared)
		}
	}
	envs, err := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).Extend(options)
	if err != nil {
		return nil, fmt.Errorf("declaring the types of objects: %w", err)
	}
	env, err := envs.Env(Stored)
	if err != nil {
		return nil, fmt.Errorf("declaring the types of objects: %w", err)
	}
	return &Checker{env: env, variables: variables}, nil
}

// Declare declares a variable of the policy for the expressions that are checked later. If the
// variable's own expression is invalid, the variable can have any type.
func (c *Checker) Declare(name, source string) {
	var typ *cel.Type
	if ast, issues := c.env.Compile(source); issues == nil {
		typ = ast.OutputType()
	}
	declare(c.variables, name, typ)
}

// Check returns the messages of the compiler for an expression, or an empty string if the
// expression is valid.
func (c *Checker) Check(source string) string {
	_, issues := c.env.Compile(source)
	return issues.String() // "" if issues is nil
}
