package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

// This file turns the answers of the API server into findings.

// finding is a problem of a subject.
type finding struct {
	rule string
	// cause distinguishes the findings of a rule in a baseline. It is not a message, which can contain
	// generated names and the usage of quotas.
	cause     string
	message   string
	advice    string
	isWarning bool
}

func (s *subject) warn(rule, cause, format string, args ...any) {
	f := finding{rule: rule, cause: cause, message: fmt.Sprintf(format, args...), isWarning: true}
	s.findings = append(s.findings, f)
}

// deny adds a failure, or a warning if a webhook might have prevented it.
func (s *subject) deny(rule, cause, format string, args ...any) {
	f := finding{rule: rule, cause: cause, message: fmt.Sprintf(format, args...), isWarning: s.skippedMutation != ""}
	if f.isWarning {
		f.message += " (the webhook " + s.skippedMutation + " was not called, and might change this)"
	}
	s.findings, s.isDenied = append(s.findings, f), true
}

// evaluate adds the findings in an answer to a subject, and reports whether the request was admitted. what
// begins a message, such as "its pods are".
func (c *checker) evaluate(s *subject, rule, what string, a answer) bool {
	if c.Explain && a.record.AuditID != "" {
		s.decisions = append(s.decisions, a.record)
	}
	for _, step := range a.record.Steps {
		if !step.Unreachable {
			continue
		}
		if s.gaps = append(s.gaps, "webhook "+step.Name); step.Phase == decision.Mutating {
			s.skippedMutation = cmp.Or(s.skippedMutation, step.Name)
		}
	}
	for _, text := range a.warnings {
		if !slices.ContainsFunc(s.findings, func(f finding) bool { return f.cause == text }) {
			s.warn(ruleWarnings, text, "%s", text)
		}
	}
	if a.err == nil {
		return true
	}
	c.budgetOf(s.GetNamespace()).isStored = false // the server may have charged the denied object
	denied := denials(a.record)
	for _, step := range denied {
		cause, description := c.culpritOf(step, s.GetNamespace())
		s.deny(rule, cause, "%s denied by %s: %s", what, description, reasonOf(step))
		if step.Plugin == "PodSecurity" { // its warning about the workload says the same
			level, _, _ := strings.Cut(strings.TrimPrefix(reasonOf(step), "violates "), ": ")
			s.findings = slices.DeleteFunc(s.findings, func(f finding) bool {
				return f.rule == ruleWarnings && strings.HasPrefix(f.message, "would violate "+level)
			})
		}
	}
	var status *apierrors.StatusError
	switch {
	case len(denied) > 0:
	case errors.As(a.err, &status) && apierrors.IsInvalid(status) && status.ErrStatus.Details != nil &&
		len(status.ErrStatus.Details.Causes) > 0:
		for _, cause := range status.ErrStatus.Details.Causes {
			text := strings.TrimPrefix(cause.Field+": "+cause.Message, "<nil>: ")
			s.deny(rule, cause.Field, "%s invalid: %s", what, text)
		}
	default:
		s.deny(rule, string(apierrors.ReasonForError(a.err)), "%s rejected: %v", what, a.err)
	}
	return false
}

// denials returns the steps of admission that rejected a request.
func denials(record decision.Record) []decision.Step {
	return slices.DeleteFunc(slices.Clone(record.Steps), func(step decision.Step) bool {
		return step.Outcome != decision.Denied && step.Outcome != decision.Failed ||
			step.Plugin == "CustomResourceDefinition" // the error of the request has each field
	})
}

// reasonOf returns the reason of a step without the name of the object, which is random for most pods.
func reasonOf(step decision.Step) string {
	if _, reason, ok := strings.Cut(step.Reason, " is forbidden: "); ok && step.Configuration == "" {
		return reason
	}
	return step.Reason
}

// culpritOf returns what has denied a request: a name, and a description with the position of its manifest.
func (c *checker) culpritOf(step decision.Step, namespace string) (name, description string) {
	configuration := func(kind string) manifest.ID {
		return clusterID(admissionregistrationv1.GroupName, kind, step.Configuration)
	}
	var ids []manifest.ID
	switch step.Plugin {
	case "PodSecurity":
		return step.Plugin, "Pod Security in " + c.describe(coreID("Namespace", "", namespace))
	case "ValidatingAdmissionWebhook", "MutatingAdmissionWebhook":
		id := configuration(strings.Replace(step.Plugin, "AdmissionWebhook", "WebhookConfiguration", 1))
		return "webhook " + step.Name, "webhook " + step.Name + " of " + c.describe(id)
	case "ValidatingAdmissionPolicy", "MutatingAdmissionPolicy":
		return step.Plugin + " " + step.Configuration, c.describe(configuration(step.Plugin))
	case "LimitRanger": // its message does not say which of them
		ids = c.limitRanges[namespace]
	case "ResourceQuota":
		for _, quota := range slices.Sorted(maps.Keys(c.budgetOf(namespace).quotas)) {
			if strings.Contains(step.Reason, "quota: "+quota+",") || strings.Contains(step.Reason, "quota: "+quota+":") {
				ids = append(ids, coreID("ResourceQuota", namespace, quota))
			}
		}
	}
	var descriptions []string
	for _, id := range ids {
		descriptions = append(descriptions, c.describe(id))
	}
	return step.Plugin, cmp.Or(strings.Join(descriptions, " or "), "the admission plugin "+step.Plugin)
}

// describe returns the kind and name of an object, with the position of its manifest if it has one.
func (c *checker) describe(id manifest.ID) string {
	if o, ok := c.stored[id]; ok {
		return fmt.Sprintf("%s %s (%s)", id.Kind, id.Name, place(o))
	}
	return id.Kind + " " + id.Name
}

func place(o manifest.Object) string { return fmt.Sprintf("%s:%d", o.File, o.Line) }

// lintWebhooks adds the findings that a webhook check has for the manifests of webhooks. They are all
// warnings, because the cluster admits these manifests.
func (c *checker) lintWebhooks() error {
	var objects []manifest.Object
	configurations := map[string]*subject{}
	for _, s := range c.subjects {
		if s.isStored || s.isUnknown {
			objects = append(objects, s.Object)
		}
		if configurations[place(s.Object)] == nil {
			configurations[place(s.Object)] = s
		}
	}
	if !slices.ContainsFunc(objects, isWebhookConfiguration) {
		return nil
	}
	set, err := manifests.New(objects)
	if err != nil {
		return &reports.InputError{Err: err}
	}
	checks := lint.Checks()
	for _, f := range lint.Check(set, time.Now()) {
		rule := checks[slices.IndexFunc(checks, func(rule *check.Check) bool { return rule.ID == f.Rule })]
		s := configurations[fmt.Sprintf("%s:%d", f.Position.File, f.Position.Line)]
		s.findings = append(s.findings, finding{
			rule: ruleWebhooks, cause: f.Rule + " " + f.Path, isWarning: true,
			message: f.Path + ": " + f.Message, advice: rule.Doc.Change,
		})
	}
	return nil
}
