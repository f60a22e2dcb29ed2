package policy

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// A binding that only warns or audits allows each request. This file finds the violations of its policy in the
// warnings and the audit events, which each API server has, so that a case can still fail.

func violationRule() reports.Rule {
	return reports.Rule{
		ID: "policy.violation", Level: reports.LevelWarning, Source: readme,
		Statement: "A case expects each violation that a binding only warns about or audits.",
		Effect:    "With the action Deny, the request would be denied.",
		Change: "Correct the policy or the object. If the violation is intended, expect it with warned, warnings or " +
			"auditAnnotations.",
	}
}

// violationsKey is the audit annotation that lists the violations for bindings with the action Audit.
const violationsKey = "validation.policy.admission.k8s.io/validation_failure"

// violationWarning matches the warning of a binding with the action Warn. It captures the policy and the message.
var violationWarning = regexp.MustCompile(
	`(?s)^Validation failed for ValidatingAdmissionPolicy '([^']*)' with binding '[^']*': (.*)`)

// violation is a validation that has failed. It has the fields of an item of violationsKey.
type violation struct {
	Policy  string `json:"policy"`
	Message string `json:"message"`
}

// checkAllowed returns a failure if a step expects a good request, but has violated a policy under test. It only
// warns if the step has no expect, or is about another violation or about a skipped policy.
func (g *group) checkAllowed(ctx context.Context, t target.Target, step runner.Allowed) ([]reports.Failure, error) {
	c := step.Case
	unexpected, expected, err := violationsOf(ctx, t, step)
	i := slices.IndexFunc(unexpected, func(v violation) bool {
		return rules.Owner(g.manifests(), rules.Place{Kind: "ValidatingAdmissionPolicy", Name: v.Policy}) != nil
	})
	if err != nil || i < 0 {
		return nil, err
	}
	message := fmt.Sprintf("the request violates the policy %s, whose binding only warns or audits: %s",
		unexpected[i].Policy, runner.Redactor(c).Text(unexpected[i].Message))
	if c.HasExpect(step.Index) && len(expected) == 0 && step.Expect.Skipped == nil {
		return []reports.Failure{{Path: "expect", Message: message, Advice: violationRule().Change}}, nil
	}
	g.warnings = append(g.warnings, warning{rule: violationRule(), fault: c.ID, Finding: reports.Finding{
		Key: c.ID, Item: runner.Describe(c).Item(), Position: c.PositionOf(fmt.Sprintf("steps[%d]", step.Index)),
		Message: message,
	}})
	return nil, nil
}

// violationsOf returns the violations of a step that has met its expectations.
func violationsOf(
	ctx context.Context, t target.Target, step runner.Allowed,
) (unexpected, expected []violation, _ error) {
	expect := step.Expect
	all, err := auditedViolations(ctx, t, step.Got.AuditID)
	inEvent := edit.Path{"annotations", violationsKey}.Get(edit.Object(expect.AuditEvent))
	if len(expect.AuditAnnotations[violationsKey]) > 0 || inEvent != nil {
		expected = slices.Clone(all)
	}
	readsWarnings := func(condition string) bool { return strings.Contains(condition, "warnings") }
	checksAllWarnings := expect.Warnings != nil || slices.ContainsFunc(expect.Assert, readsWarnings)
	for _, text := range step.Got.Warnings {
		match := violationWarning.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		v := violation{Policy: match[1], Message: match[2]}
		all = append(all, v)
		if checksAllWarnings || expect.Warned != "" && strings.Contains(text, expect.Warned) {
			expected = append(expected, v)
		}
	}
	return slices.DeleteFunc(all, func(v violation) bool { return slices.Contains(expected, v) }), expected, err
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
