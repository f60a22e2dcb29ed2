package cel

import (
	"context"
	"fmt"
	"math"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"github.com/google/cel-go/interpreter"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/lazy"
)

// Scope holds the variables that the expressions of one policy can read. Each variable can read
// those declared before it. Declaring and compiling is not safe for concurrent use; evaluating the
// compiled expressions is.
type Scope struct {
	params    bool
	declared  *apiservercel.DeclType
	variables []variable
	envs      map[declarations]*environment.EnvSet
}

type variable struct {
	name string
	*Expression
}

// NewScope returns a scope without variables. params says whether the policy has a spec.paramKind.
func NewScope(params bool) *Scope {
	return &Scope{
		params:   params,
		declared: newVariablesType(),
		envs:     map[declarations]*environment.EnvSet{},
	}
}

// Declare compiles a variable and declares it for the expressions that are compiled later. A
// variable that does not compile is declared too, with any type; expressions that read it fail when
// they are evaluated.
func (s *Scope) Declare(name, source string, mode Mode) *Expression {
	compiled := s.Compile(source, Variable, mode)
	compiled.Path = fmt.Sprintf("spec.variables[%d].expression", len(s.variables))
	declare(s.declared, name, compiled.Type)
	s.variables = append(s.variables, variable{name: name, Expression: compiled})
	return compiled
}

// Compile compiles an expression that can read the variables declared so far.
func (s *Scope) Compile(source string, purpose Purpose, mode Mode) *Expression {
	env, err := s.environment(purpose.declarations(s.params))
	if err != nil {
		return invalidExpression(
			source, apiservercel.ErrorTypeInternal, err, "unexpected error loading CEL environment: %v", err,
		)
	}
	return compile(env, source, purpose, mode)
}

// environment returns a CEL environment that also declares "variables", through which expressions
// read the policy's variables. The environment reads the declared type on each compilation, so it
// includes variables that are declared later.
func (s *Scope) environment(decl declarations) (*environment.EnvSet, error) {
	if env, ok := s.envs[decl]; ok {
		return env, nil
	}
	base, err := environments[decl]()
	if err != nil {
		return nil, err
	}
	env, err := base.Extend(environment.VersionedOptions{
		IntroducedVersion: firstVersion,
		EnvOptions:        []cel.EnvOption{cel.Variable(variablesVar, s.declared.CelType())},
		DeclTypes:         []*apiservercel.DeclType{s.declared},
	})
	if err != nil {
		return nil, err
	}
	s.envs[decl] = env
	return env, nil
}

// bind returns the value of the CEL variable "variables" for one evaluation. Each variable is
// evaluated when it is first read, and its cost is added to the evaluation.
func (s *Scope) bind(ctx context.Context, e *Evaluation) ref.Val {
	values := lazy.NewMapValue(s.declared)
	for _, v := range s.variables {
		values.Append(v.name, func(*lazy.MapValue) ref.Val {
			value := v.evaluate(ctx, e.activation, &e.variables)
			if err, failed := value.(*types.Err); failed {
				e.report(ctx, v.Expression, Result{Err: err})
			} else {
				e.report(ctx, v.Expression, Result{Value: value})
			}
			return value
		})
	}
	return values
}

func (v variable) evaluate(ctx context.Context, activation interpreter.Activation, spent *int64) ref.Val {
	if v.Err != nil {
		return types.NewErr("composited variable %q fails to compile: %v", v.name, v.Err)
	}
	value, details, err := v.program.ContextEval(ctx, activation)
	if details == nil {
		return types.NewErr("unable to get evaluation details of variable %q", v.name)
	}
	cost := details.ActualCost()
	if cost == nil {
		return types.NewErr("unable to calculate cost of variable %q", v.name)
	}
	*spent += int64(min(*cost, math.MaxInt64))
	if err != nil {
		return types.NewErr("composited variable %q fails to evaluate: %w", v.name, err)
	}
	return value
}

// newVariablesType returns the type of the CEL variable "variables", without any fields yet.
func newVariablesType() *apiservercel.DeclType {
	return apiservercel.NewObjectType("kubernetes.variables", map[string]*apiservercel.DeclField{})
}

// declare adds a policy variable as a field to the type of "variables". typ is the type of its
// value, or nil if the variable does not compile.
func declare(variables *apiservercel.DeclType, name string, typ *cel.Type) {
	variables.Fields[name] = &apiservercel.DeclField{Name: name, Type: declaredType(typ)}
}

// declaredType returns the type with which to declare a variable whose value has the given type.
// Scalars, lists and maps keep their type; everything else can be of any type.
func declaredType(typ *cel.Type) *apiservercel.DeclType {
	switch typ {
	case nil:
		return apiservercel.DynType
	case cel.AnyType:
		return apiservercel.AnyType
	case cel.BoolType:
		return apiservercel.BoolType
	case cel.BytesType:
		return apiservercel.BytesType
	case cel.DoubleType:
		return apiservercel.DoubleType
	case cel.DurationType:
		return apiservercel.DurationType
	case cel.IntType:
		return apiservercel.IntType
	case cel.NullType:
		return apiservercel.NullType
	case cel.StringType:
		return apiservercel.StringType
	case cel.TimestampType:
		return apiservercel.TimestampType
	case cel.UintType:
		return apiservercel.UintType
	}
	if typ.HasTrait(traits.ContainerType | traits.IndexerType) {
		switch of := typ.Parameters(); len(of) {
		case 1:
			return apiservercel.NewListType(declaredType(of[0]), -1)
		case 2:
			return apiservercel.NewMapType(declaredType(of[0]), declaredType(of[1]), -1)
		}
	}
	return apiservercel.DynType
}
