package policy

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/cel-go/common/ast"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// A binding with only the actions Warn and Audit never denies a request. So that a case can still
// fail, this file finds the violations of such a policy in the warnings and the audit events, which
// are available on both fakeapi and envtest.

func violationRule() reports.Rule {
	return reports.Rule{
		ID: "policy.violation", Level: reports.LevelWarning, Source: guide,
		Statement: "If a request violates a policy whose binding only warns or audits, the case " +
			"expects that violation.",
		Effect: "With the action Deny, the request would be denied.",
		Fix: "Correct the policy or the object. If the violation is intended, expect it with warned, warnings or " +
			"auditAnnotations.",
	}
}

// violationsKey is the audit annotation that lists the violations for bindings with the action Audit.
const violationsKey = "validation.policy.admission.k8s.io/validation_failure"

// violationWarning matches the warning of a binding with the action Warn. It captures the policy and the message.
var violationWarning = regexp.MustCompile(
	`(?s)^Validation failed for ValidatingAdmissionPolicy '([^']*)' with binding '[^']*': (.*)`)

// violation is a failed validation of a policy. It can be decoded from an entry in the audit
// annotation violationsKey.
type violation struct {
	Policy  string `json:"policy"`
	Message string `json:"message"`
	// isCut means that the API server may have truncated Message.
	isCut bool
}

func (v violation) isSame(other violation) bool {
	isBeginning := func(a, b violation) bool { return a.isCut && strings.HasPrefix(b.Message, a.Message) }
	return v.Policy == other.Policy && (v.Message == other.Message || isBeginning(v, other) || isBeginning(other, v))
}

// checkAllowed returns a failure if an allowed request violated a policy under test, and the step
// does not expect that violation. It adds a warning instead if the step has no expect field,
// expects another violation, or expects a policy to be skipped.
func (g *group) checkAllowed(ctx context.Context, t target.Target, step runner.Allowed) ([]reports.Failure, error) {
	c := step.Case
	unexpected, expected, err := violationsOf(ctx, t, step)
	i := slices.IndexFunc(unexpected, func(v violation) bool { return g.validatingPolicy(v.Policy) != nil })
	if err != nil || i < 0 {
		return nil, err
	}
	message := fmt.Sprintf("the request violates the policy %s, whose binding only warns or audits: %s",
		unexpected[i].Policy, runner.Redactor(c).Text(unexpected[i].Message))
	if c.HasExpect(step.Index) && len(expected) == 0 && step.Expect.Skipped == nil {
		return []reports.Failure{{Path: "expect", Message: message, Fix: violationRule().Fix}}, nil
	}
	g.warnings = append(g.warnings, warning{rule: violationRule(), causePart: c.ID, Finding: reports.Finding{
		Key: c.ID, Item: runner.Describe(c).Item(), Position: c.PositionOf(fmt.Sprintf("steps[%d]", step.Index)),
		Message: message,
	}})
	return nil, nil
}

// violationsOf returns the policy violations of an allowed request, split by whether the step
// expects them as warnings or audit annotations.
func violationsOf(
	ctx context.Context, t target.Target, step runner.Allowed,
) (unexpected, expected []violation, _ error) {
	expect := step.Expect
	all, err := auditedViolations(ctx, t, step.Got.AuditID)
	inEvent := edit.Path{"annotations", violationsKey}.Get(edit.Object(expect.AuditEvent))
	if len(expect.AuditAnnotations[violationsKey]) > 0 || inEvent != nil {
		expected = slices.Clone(all)
	}
	checksAllWarnings := expect.Warnings != nil || slices.ContainsFunc(expect.Assert, readsWarnings)
	for _, text := range step.Got.Warnings {
		if checksAllWarnings || (expect.Warned != "" && strings.Contains(text, expect.Warned)) {
			expected = append(expected, warnedViolations(text)...)
		}
	}
	all = slices.Concat(all, warnedViolations(step.Got.Warnings...), recordedViolations(t, step.Got.AuditID))
	isExpected := func(v violation) bool { return slices.ContainsFunc(expected, v.isSame) }
	return slices.DeleteFunc(all, isExpected), expected, err
}

// readsWarnings reports whether a CEL condition from expect.assert uses the variable "warnings".
func readsWarnings(condition string) (found bool) {
	ast.PreOrderVisit(rules.Parse(condition), ast.NewExprVisitor(func(e ast.Expr) {
		found = found || e.AsIdent() == "warnings"
	}))
	return found
}

func warnedViolations(warnings ...string) (all []violation) {
	const cutLength = 256 // API servers truncate each warning to this length if the total is too long
	for _, text := range warnings {
		if match := violationWarning.FindStringSubmatch(text); match != nil {
			isCut := utf8.RuneCountInString(text) == cutLength
			all = append(all, violation{Policy: match[1], Message: match[2], isCut: isCut})
		}
	}
	return all
}

// recordedViolations returns the violations in fakeapi's decision records, or nil on other targets.
// The response may lack some of them, because an API server drops a warning that contains a control
// character, such as a line break in a quoted expression.
func recordedViolations(t target.Target, auditID string) (all []violation) {
	recorder, hasRecords := t.(runner.DecisionRecorder)
	if !hasRecords {
		return nil
	}
	for _, record := range recorder.Decisions(auditID) {
		for _, step := range record.Steps {
			all = append(all, warnedViolations(step.Warnings...)...)
		}
	}
	return all
}

// noteDroppedWarnings adds a note for each policy whose violations can go unnoticed on envtest: its
// binding only warns, and its spec contains a control character, such as a line break.
// kube-apiserver drops warnings with such characters.
func (g *group) noteDroppedWarnings(table *tables.Table) {
	for _, binding := range table.Manifests {
		name, _, _ := unstructured.NestedString(binding.Object, "spec", "policyName")
		actions, _, _ := unstructured.NestedStringSlice(binding.Object, "spec", "validationActions")
		policy := g.validatingPolicy(name)
		if policy == nil || !slices.Equal(actions, []string{"Warn"}) {
			continue
		}
		hasControlCharacter := func(path edit.Path) bool {
			text, _ := path.Get(policy.Object).(string)
			return path[0] == "spec" && strings.ContainsFunc(text, unicode.IsControl)
		}
		if slices.ContainsFunc(edit.Leaves(policy.Object), hasControlCharacter) {
			g.warnings = append(g.warnings, warning{rule: violationRule(), causePart: name, Finding: reports.Finding{
				Level: reports.LevelNote, Key: name, Position: policy.Position,
				Message: "cases can miss a violation of this policy, because kube-apiserver drops warnings with a " +
					"line break: add the action Audit to its binding, or also run the cases with --target fakeapi",
			}})
		}
	}
}

// validatingPolicy returns the policy under test with a name, or nil.
func (g *group) validatingPolicy(name string) *manifest.Object {
	return rules.Owner(g.manifests(), rules.Place{Kind: "ValidatingAdmissionPolicy", Name: name})
}

func auditedViolations(ctx context.Context, t target.Target, auditID string) (all []violation, _ error) {
	const timeout = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	events, err := t.AuditEvents(ctx, auditID)
	if err != nil {
		return nil, fmt.Errorf("get the request's audit events: %w", err)
	}
	if text := events[len(events)-1].Annotations[violationsKey]; text != "" {
		err = json.Unmarshal([]byte(text), &all)
	}
	return all, err
}
