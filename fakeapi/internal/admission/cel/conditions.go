package cel

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/google/cel-go/common/types"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/util/compatibility"
	basecompatibility "k8s.io/component-base/compatibility"
)

// Conditions are the matchConditions of a webhook or policy.
type Conditions struct {
	names    []string
	scope    *Scope
	compiled func() []*Expression
}

// CompileMatchConditions returns the matchConditions of a stored webhook. The first call of Match
// compiles them.
func CompileMatchConditions(conditions []admissionregistrationv1.MatchCondition) *Conditions {
	return &Conditions{
		names: conditionNames(conditions),
		compiled: sync.OnceValue(func() []*Expression {
			compiled := make([]*Expression, len(conditions))
			for i := range conditions {
				compiled[i] = Compile(conditions[i].Expression, MatchCondition, false, Stored)
			}
			return compiled
		}),
	}
}

// CompileMatchConditions compiles the matchConditions of a stored policy. They can read the
// variables declared so far.
func (s *Scope) CompileMatchConditions(conditions []admissionregistrationv1.MatchCondition) *Conditions {
	compiled := make([]*Expression, len(conditions))
	for i := range conditions {
		compiled[i] = s.Compile(conditions[i].Expression, MatchCondition, Stored)
		compiled[i].Path = fmt.Sprintf("spec.matchConditions[%d].expression", i)
	}
	return &Conditions{names: conditionNames(conditions), scope: s, compiled: func() []*Expression { return compiled }}
}

func conditionNames(conditions []admissionregistrationv1.MatchCondition) []string {
	names := make([]string, len(conditions))
	for i := range conditions {
		names[i] = conditions[i].Name
	}
	return names
}

// Match reports whether all conditions are true.
//
// If a condition is false, matched is false and failed is the name of the first such condition,
// even if other conditions fail. If conditions fail and none is false, err lists the distinct
// errors and the caller applies failurePolicy. If the conditions exceed the cost budget, Match
// always returns an error, even if a condition is false.
func (c *Conditions) Match(ctx context.Context, in *Input) (matched bool, failed string, err error) {
	if len(c.names) == 0 {
		return true, "", nil
	}
	var errs []error
	defer func(start time.Time) {
		if !matched && in.Unmatched != nil {
			in.Unmatched(in.Attributes.GetOperation(), len(errs), time.Since(start))
		}
	}(time.Now())
	input := *in
	input.Resource, input.Namespace, input.shared = in.Attributes.GetResource(), nil, nil
	evaluation := c.scope.Evaluate(ctx, &input, ConditionsBudget)
	results := make([]Result, len(c.names))
	for i, condition := range c.compiled() {
		if results[i], err = evaluation.Eval(ctx, condition); err != nil {
			return false, "", err
		}
	}
	for i, result := range results {
		if result.Value == types.False {
			return false, c.names[i], nil
		}
		if result.Err != nil {
			errs = append(errs, result.Err)
		}
	}
	if len(errs) > 0 {
		return false, "", utilerrors.NewAggregate(errs)
	}
	return true, "", nil
}

// MatchBeforePatch is like Match, for a mutating policy. As in the API server, evaluating a condition
// changes how all later mutations with these attributes see a built-in object: as a Go value, whose
// lists, maps and structs a patch cannot always use. That is the known fault value-after-condition.
func (c *Conditions) MatchBeforePatch(ctx context.Context, in *Input) (matched bool, failed string, err error) {
	if len(c.names) > 0 && hasValueAfterCondition() {
		//nolint:staticcheck // The fault is that the API server sets these fields.
		in.Attributes.VersionedObject.UseSchemalessTypeRef, in.Attributes.VersionedOldObject.UseSchemalessTypeRef =
			true, true
	}
	return c.Match(ctx, in)
}

// hasValueAfterCondition reports whether the release that this process acts as has the known fault
// value-after-condition. The fault has no feature gate, so the emulated version does not matter.
func hasValueAfterCondition() bool {
	effective := compatibility.DefaultComponentGlobalsRegistry.EffectiveVersionFor(
		basecompatibility.DefaultKubeComponent)
	return effective.BinaryVersion().AtLeast(version.MajorMinor(1, 37))
}
