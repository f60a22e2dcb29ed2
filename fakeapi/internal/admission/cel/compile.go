package cel

import (
	"fmt"
	"sync"

	"github.com/google/cel-go/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/environment"
)

// Expression is a compiled expression, or the error from compiling it.
type Expression struct {
	// Path is the path of the expression in its policy, such as spec.validations[0].expression. It
	// is empty for webhooks.
	Path string
	// Source is the text of the expression.
	Source string
	// Type is the type of the expression's value. It is nil if the expression does not compile.
	Type *cel.Type
	// Purpose is the purpose for which the expression was compiled.
	Purpose Purpose
	// Err is the compilation error, with the message of the API server.
	Err *apiservercel.Error

	program cel.Program
	// traced returns the program for Evaluation.Trace. It is nil if the expression does not
	// compile.
	traced func() (*Traced, error)
}

// Compile compiles an expression that cannot read variables of a policy. params says whether the
// policy has a spec.paramKind.
func Compile(source string, purpose Purpose, params bool, mode Mode) *Expression {
	env, err := environments[purpose.declarations(params)]()
	if err != nil {
		return invalidExpression(
			source, apiservercel.ErrorTypeInternal, err, "unexpected error loading CEL environment: %v", err,
		)
	}
	return compile(env, source, purpose, mode)
}

func compile(envs *environment.EnvSet, source string, purpose Purpose, mode Mode) *Expression {
	env, err := envs.Env(mode)
	if err != nil {
		return invalidExpression(
			source, apiservercel.ErrorTypeInternal, err, "unexpected error loading CEL environment: %v", err,
		)
	}
	ast, issues := env.Compile(source)
	if issues != nil {
		cause := apiservercel.NewCompilationError(issues)
		return invalidExpression(source, apiservercel.ErrorTypeInvalid, cause, "compilation failed: %v", issues)
	}
	if want := purpose.resultTypes(); !returnsOneOf(ast, want) {
		if len(want) == 1 {
			return invalidExpression(source, apiservercel.ErrorTypeInvalid, nil,
				"must evaluate to %v but got %v", want[0], ast.OutputType())
		}
		return invalidExpression(source, apiservercel.ErrorTypeInvalid, nil,
			"must evaluate to one of %v but got %v", want, ast.OutputType())
	}
	program, err := env.Program(ast, cel.InterruptCheckFrequency(celconfig.CheckFrequency))
	if err != nil {
		return invalidExpression(source, apiservercel.ErrorTypeInternal, err, "program instantiation failed: %v", err)
	}
	return &Expression{
		Source: source, Purpose: purpose, Type: ast.OutputType(), program: program,
		traced: sync.OnceValues(func() (*Traced, error) { return CompileTraced(env, source) }),
	}
}

func returnsOneOf(ast *cel.Ast, want []*cel.Type) bool {
	for _, typ := range want {
		if typ.IsExactType(cel.AnyType) || ast.OutputType().IsExactType(typ) {
			return true
		}
	}
	return false
}

func invalidExpression(
	source string, kind apiservercel.ErrorType, cause error, format string, args ...any,
) *Expression {
	return &Expression{
		Source: source,
		Err:    &apiservercel.Error{Type: kind, Detail: fmt.Sprintf(format, args...), Cause: cause},
	}
}
