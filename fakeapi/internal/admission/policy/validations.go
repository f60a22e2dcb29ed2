package policy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/cel-go/common/types"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
)

// validations is a compiled ValidatingAdmissionPolicy.
type validations struct {
	scope       *cel.Scope
	conditions  *cel.Conditions
	validations []validation
	annotations []auditAnnotation
}

// validation is a compiled entry of spec.validations.
type validation struct {
	expression *cel.Expression
	message    *cel.Expression // nil if there is no messageExpression
	fallback   string          // the message if messageExpression returns none
	reason     metav1.StatusReason
}

// auditAnnotation is a compiled entry of spec.auditAnnotations.
type auditAnnotation struct {
	key   string
	value *cel.Expression
}

func compileValidations(spec *admissionregistrationv1.ValidatingAdmissionPolicySpec) *validations {
	scope := newScope(spec.ParamKind, spec.Variables)
	compiled := &validations{scope: scope, conditions: scope.CompileMatchConditions(spec.MatchConditions)}
	for i, source := range spec.Validations {
		v := validation{
			expression: scope.Compile(source.Expression, cel.Validation, cel.Stored),
			fallback:   strings.TrimSpace(source.Message),
			reason:     metav1.StatusReasonInvalid,
		}
		if source.MessageExpression != "" {
			v.message = scope.Compile(source.MessageExpression, cel.Message, cel.Stored)
			v.message.Path = fmt.Sprintf("spec.validations[%d].messageExpression", i)
		}
		v.expression.Path = fmt.Sprintf("spec.validations[%d].expression", i)
		if v.fallback == "" {
			v.fallback = "failed expression: " + strings.TrimSpace(source.Expression)
		}
		if source.Reason != nil {
			v.reason = *source.Reason
		}
		compiled.validations = append(compiled.validations, v)
	}
	for i, source := range spec.AuditAnnotations {
		value := scope.Compile(source.ValueExpression, cel.AuditAnnotation, cel.Stored)
		value.Path = fmt.Sprintf("spec.auditAnnotations[%d].valueExpression", i)
		compiled.annotations = append(compiled.annotations, auditAnnotation{key: source.Key, value: value})
	}
	return compiled
}

// newScope returns a scope with the variables of a policy.
func newScope(kind *admissionregistrationv1.ParamKind, variables []admissionregistrationv1.Variable) *cel.Scope {
	scope := cel.NewScope(kind != nil)
	for _, v := range variables {
		scope.Declare(v.Name, v.Expression, cel.Stored)
	}
	return scope
}

// policyResult is the result of evaluating a policy with one param.
type policyResult struct {
	// skippedBy is the name of the match condition that was false. If it is set, the other fields
	// are empty.
	skippedBy string
	// failures has the failed validations, in order.
	failures []failure
	// annotations has the audit annotations to publish; failedAnnotations has the errors of
	// annotations whose expressions failed.
	annotations       []annotation
	failedAnnotations []cel.Result
}

// failure is a validation that is false or that could not be evaluated.
type failure struct {
	index   int // index in spec.validations; 0 if the error does not belong to one validation
	message string
	reason  metav1.StatusReason
	err     error // if the evaluation failed, so that failurePolicy applies
	elapsed time.Duration
	// inConditions reports whether err comes from the match conditions.
	inConditions bool
}

type annotation struct{ key, value string }

// evaluate evaluates a policy. The result includes all errors; the caller applies failurePolicy.
func (v *validations) evaluate(ctx context.Context, in *cel.Input) policyResult {
	matched, failed, err := v.conditions.Match(ctx, in)
	if err != nil {
		result := errorResult(err)
		result.failures[0].inConditions = true
		return result
	}
	if !matched {
		return policyResult{skippedBy: failed}
	}
	evaluation := v.scope.Evaluate(ctx, in, cel.PolicyBudget)
	results := make([]cel.Result, len(v.validations))
	for i := range v.validations {
		if results[i], err = evaluation.Eval(ctx, v.validations[i].expression); err != nil {
			return errorResult(err)
		}
	}
	// Expressions of messages and annotations have no authorizer, and evaluate the variables again.
	unauthorized := *in
	unauthorized.Authorizer = nil
	messages, messageErr := v.messages(ctx, v.scope.Evaluate(ctx, &unauthorized, evaluation.Budget()))

	var result policyResult
	for i, r := range results {
		switch {
		case r.Err != nil:
			result.failures = append(result.failures, errorFailure(i, r.Err, r.Elapsed))
		case messageErr != nil:
			// As in the API server, this fails even validations that are true. The error is not
			// wrapped, because it does not come from the validation's own expression.
			err := fmt.Errorf("failed messageExpression: %v", messageErr)
			result.failures = append(result.failures, errorFailure(i, err, r.Elapsed))
		case r.Value != types.True:
			f := failure{index: i, message: messages[i], reason: v.validations[i].reason, elapsed: r.Elapsed}
			if f.message == "" {
				f.message = v.validations[i].fallback
			}
			result.failures = append(result.failures, f)
		}
	}
	if err := v.annotate(ctx, v.scope.Evaluate(ctx, &unauthorized, cel.PolicyBudget), &result); err != nil {
		return errorResult(err)
	}
	return result
}

func errorResult(err error) policyResult {
	return policyResult{failures: []failure{errorFailure(0, err, 0)}}
}

func errorFailure(index int, err error, elapsed time.Duration) failure {
	return failure{index: index, message: err.Error(), err: err, elapsed: elapsed}
}

// messages evaluates the message expressions of all validations, including those that are true. A
// message is empty if there is no expression or if its value is not a valid message. An error means
// that the cost budget is exceeded.
func (v *validations) messages(ctx context.Context, evaluation *cel.Evaluation) ([]string, error) {
	messages := make([]string, len(v.validations))
	for i := range v.validations {
		if v.validations[i].message == nil {
			continue
		}
		result, err := evaluation.Eval(ctx, v.validations[i].message)
		if errors.Is(err, apiservercel.ErrOutOfBudget) || errors.Is(err, apiservercel.ErrInternal) {
			return nil, err
		}
		if err != nil || result.Err != nil {
			continue
		}
		if message, ok := result.Value.Value().(string); ok {
			message = strings.TrimSpace(message)
			if len(message) <= celconfig.MaxEvaluatedMessageExpressionSizeBytes && !strings.Contains(message, "\n") {
				messages[i] = message
			}
		}
	}
	return messages, nil
}

// annotate evaluates the audit annotations and adds them to the result.
func (v *validations) annotate(ctx context.Context, evaluation *cel.Evaluation, into *policyResult) error {
	for _, a := range v.annotations {
		result, err := evaluation.Eval(ctx, a.value)
		if err != nil {
			return err
		}
		if result.Err != nil {
			into.failedAnnotations = append(into.failedAnnotations, result)
			continue
		}
		// Null and blank strings omit the annotation.
		if value, ok := result.Value.Value().(string); ok && strings.TrimSpace(value) != "" {
			into.annotations = append(into.annotations, annotation{a.key, strings.TrimSpace(value)})
		}
	}
	return nil
}
