package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file turns the answers of the API server into findings.

// finding is a problem of a submission.
type finding struct {
	rule string
	// cause distinguishes the findings of a rule in a baseline. It has only ids and paths.
	cause   string
	message string
	// field is the path of the field, as in the cause of a Status. Without it, the message may name one.
	field string
	// shared names a cause that the findings of other objects can have too.
	shared string
	// change replaces the advice of the rule.
	change string
	// level replaces that of the rule.
	level reports.Level
}

// warn adds a finding of a rule with the level warning.
func (s *submission) warn(rule, cause, format string, args ...any) {
	s.findings = append(s.findings, finding{rule: rule, cause: cause, message: fmt.Sprintf(format, args...)})
}

// deny adds a failure. Few mutating webhooks repair an object, so one that was not called is only named.
func (s *submission) deny(rule, cause, format string, args ...any) {
	f := finding{rule: rule, cause: cause, message: fmt.Sprintf(format, args...)}
	if s.skippedMutation != "" {
		f.message += " (the mutating webhook " + s.skippedMutation +
			" was not called: if its changes prevent this denial, accept the finding in a baseline)"
	}
	if s.isUnconverted { // the cause may be the old object, which the cluster has in another form
		f.level = reports.LevelWarning
		f.message += " (the conversion webhook was not called for the old object, and might change this)"
	}
	s.findings = append(s.findings, f)
}

// isDenied reports whether the API server has denied the object or one of its children.
func (s *submission) isDenied() bool {
	return slices.ContainsFunc(s.findings, func(f finding) bool { return f.rule == ruleObjects || f.rule == rulePods })
}

func (s *submission) lastFinding() *finding { return &s.findings[len(s.findings)-1] }

// advise sets the advice of the last finding.
func (s *submission) advise(change string) { s.lastFinding().change = change }

const callWebhook = "Start the webhook and name its address with --service, or accept the gap in a baseline."

// addWebhooks records which webhooks were called for a request, and which would have been.
func (s *submission) addWebhooks(record decision.Record) {
	for _, step := range record.Steps {
		switch {
		case step.Unreachable:
			s.omit(reports.KindWebhook, step.Name, "it matches objects, but is not called", callWebhook)
			if step.Phase == decision.Mutating {
				s.skippedMutation = cmp.Or(s.skippedMutation, step.Name)
			}
		case step.Call != nil:
			s.calledWebhooks = append(s.calledWebhooks, step.Name)
		}
	}
}

// evaluate adds the findings in an answer to a submission, and reports whether the request was admitted. what
// begins a message, such as "its pods are".
func (c *checker) evaluate(s *submission, rule, what string, a answer) bool {
	original := a.record // for keys, which have no values
	a.record = c.redactor.Record(a.record)
	if c.Explain && a.record.AuditID != "" {
		s.decisions = append(s.decisions, a.record)
	}
	s.addWebhooks(a.record)
	for _, warning := range a.warnings {
		text := c.redactor.Text(warning) // a policy or a webhook may have written it
		// The warning about a pod is the end of that about its template.
		if !slices.ContainsFunc(s.findings, func(f finding) bool { return strings.HasSuffix(f.message, text) }) {
			s.warn(ruleWarnings, sourceOf(warning, original), "%s", text)
		}
	}
	if a.err == nil {
		return true
	}
	c.budgetOf(s.GetNamespace()).isStored = false // the server may have charged the denied object
	denied := denials(a.record)
	for i, step := range denied {
		cause, description := c.culpritOf(denials(original)[i], s.GetNamespace())
		cause += " " + violatedParts(denials(original)[i])
		s.deny(rule, cause, "%s denied by %s: %s", what, description, reasonOf(step))
		if step.Plugin == "PodSecurity" { // its warning about the workload says the same
			level, _, _ := strings.Cut(strings.TrimPrefix(reasonOf(step), "violates "), ": ")
			s.findings = slices.DeleteFunc(s.findings, func(f finding) bool {
				return f.rule == ruleWarnings && strings.HasPrefix(f.message, "would violate "+level)
			})
		}
	}
	if len(denied) == 0 {
		c.addRejection(s, rule, what, a.err)
	}
	return false
}

// problem is a reason for which the API server itself rejects a request.
type problem struct {
	// cause is a field, or the reason of a status without fields.
	cause, message string
	isField        bool
}

// problemsOf returns the problems in an error.
func problemsOf(err error, redact func(metav1.Status) metav1.Status) (problems []problem) {
	failure, isStatus := errors.AsType[*apierrors.StatusError](err)
	if !isStatus {
		return []problem{{message: redact(metav1.Status{Message: err.Error()}).Message}}
	}
	status := redact(failure.ErrStatus)
	if status.Reason != metav1.StatusReasonInvalid || status.Details == nil || len(status.Details.Causes) == 0 {
		return []problem{{cause: string(status.Reason), message: status.Message}}
	}
	for _, cause := range status.Details.Causes {
		problems = append(problems, problem{cause.Field, cause.Message, true})
	}
	return problems
}

// addRejection adds the finding for a request that the API server itself has rejected.
func (c *checker) addRejection(s *submission, rule, what string, err error) {
	redact := func(status metav1.Status) metav1.Status {
		return c.redactor.Status(status, secrets.Is(s.Unstructured.Object))
	}
	var causes, texts []string
	verb := "rejected"
	for _, p := range problemsOf(err, redact) {
		text := p.message
		if p.isField {
			verb, text = "invalid", strings.TrimPrefix(p.cause+": "+c.describeProblem(s, rule, p), "<nil>: ")
		}
		causes, texts = append(causes, p.cause), append(texts, text)
	}
	first := causes[0]
	slices.Sort(causes)
	s.deny(rule, strings.Join(slices.Compact(causes), " "), "%s %s: %s", what, verb, strings.Join(texts, "; "))
	if verb == "invalid" {
		s.lastFinding().field = first
	}
	if c.methodOf(s.Object) == manifest.ClientSide && rule == ruleObjects && isTooLargeToRecord(s.Object) {
		s.advise("kubectl apply copies the object into an annotation. Apply it with --server-side, and check " +
			"it with --apply server-side.")
	}
}

func isTooLargeToRecord(o manifest.Object) bool {
	data, _ := o.MarshalJSON() // it comes from JSON
	return len(data) > apivalidation.TotalAnnotationSizeLimitB
}

// warnedField matches the path with which the API server begins a warning about a field.
var warnedField = regexp.MustCompile(`^(metadata|spec)\.\S+?: `)

// sourceOf returns what distinguishes a warning in a baseline: the step of admission that has sent it, or else
// its field.
func sourceOf(warning string, record decision.Record) string {
	for _, step := range record.Steps {
		if slices.Contains(step.Warnings, warning) {
			return strings.Join([]string{cmp.Or(step.Name, step.Plugin), violatedParts(step)}, " ")
		}
	}
	return strings.TrimSuffix(warnedField.FindString(warning), ": ")
}

// podSecurityDetails matches what Pod Security adds to the name of a check, such as " (hostPID=true)".
var podSecurityDetails = regexp.MustCompile(` \([^()]*\)`)

// violatedParts returns the validations of a policy that are false, or the checks of Pod Security that fail.
// So the entry of a baseline for one of them does not accept another.
func violatedParts(step decision.Step) string {
	if step.Plugin == "PodSecurity" {
		_, checks, _ := strings.Cut(strings.Join(append([]string{step.Reason}, step.Warnings...), " "), `": `)
		return podSecurityDetails.ReplaceAllString(checks, "")
	}
	var paths []string
	for _, e := range step.Evaluations {
		if e.Result == decision.False && strings.HasPrefix(e.Expression, "spec.validations[") {
			paths = append(paths, reports.ShortPath(e.Expression))
		}
	}
	return strings.Join(slices.Compact(paths), " ")
}

// denials returns the steps of admission that rejected a request.
func denials(record decision.Record) []decision.Step {
	return slices.DeleteFunc(slices.Clone(record.Steps), func(step decision.Step) bool {
		return (step.Outcome != decision.Denied && step.Outcome != decision.Failed) ||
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

// place returns the file and the line of an object.
func place(o manifest.Object) string {
	at := o.Position
	if source.Kustomization(o) != "" {
		at = source.Locate(o)
	}
	return manifest.Position{File: at.File, Line: at.Line}.String()
}

// lintWebhooks adds the findings that a webhook check has for the manifests of webhooks. They are all
// warnings, because the cluster admits these manifests.
func (c *checker) lintWebhooks() error {
	var objects []manifest.Object
	configurations := map[manifest.Position]*submission{}
	for _, s := range c.submissions {
		if s.state >= admitted || s.state == undefined {
			objects = append(objects, s.Object)
		}
		if configurations[s.Position] == nil {
			configurations[s.Position] = s
		}
	}
	if !slices.ContainsFunc(objects, manifest.Object.IsWebhookConfiguration) {
		return nil
	}
	set, err := manifests.New(objects)
	if err != nil {
		return err
	}
	for _, f := range lint.Check(set, time.Now()) {
		s := configurations[f.Position]
		s.findings = append(s.findings, finding{
			rule: f.Rule, cause: f.Path, field: f.Path, level: reports.LevelWarning,
			message: f.Path + ": " + c.redactor.ServerText(f.Message),
		})
	}
	return nil
}
