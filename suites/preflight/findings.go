package preflight

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// interpreter turns the responses of the API server into findings. It has no state of its own.
type interpreter struct {
	plan      *plan
	inventory *inventory
	// replaced holds the existing objects that the manifests update.
	replaced map[manifest.ID]*storedObject
	redactor secrets.Redactor
}

// evaluate turns the warnings and denials in a response into findings of s, and reports whether the
// request was admitted. The parameter what is the beginning of a message, such as "its pods are".
func (in *interpreter) evaluate(s *submission, rule, what string, a response) bool {
	original := a.record // baseline keys contain no values, so they need no redaction
	a.record = in.redactor.Record(a.record)
	if in.plan.options.Explain && a.record.AuditID != "" {
		s.keepDecision(a.record)
	}
	s.addWebhooks(a.record)
	for _, warning := range a.warnings {
		text := in.redactor.Text(warning) // a policy or a webhook may quote a Secret
		// Skip duplicates: the warning for a pod is a suffix of the warning for its workload's pod
		// template.
		if !slices.ContainsFunc(s.findings, func(f finding) bool { return strings.HasSuffix(f.message, text) }) {
			s.warn(ruleWarnings, sourceOf(warning, original), "%s", text)
		}
	}
	if a.err == nil {
		return true
	}
	in.inventory.budgetOf(s.GetNamespace()).markOutdated() // the server may have charged the denied object
	denied := denials(a.record)
	for i, step := range denied {
		keyPart, description := in.inventory.culpritOf(denials(original)[i], s.GetNamespace())
		keyPart += " " + violatedParts(denials(original)[i])
		s.deny(rule, keyPart, "%s denied by %s: %s", what, description, reasonOf(step))
		if step.Plugin == "PodSecurity" { // its warning about the workload says the same
			level, _, _ := strings.Cut(strings.TrimPrefix(reasonOf(step), "violates "), ": ")
			s.dropWarnings("would violate " + level)
		}
	}
	if len(denied) == 0 {
		in.addRejection(s, rule, what, a.err)
	}
	return false
}

// problem is a reason for which the API server itself rejects a request.
type problem struct {
	// cause is the path of the invalid field if isField is set, and otherwise the reason of the
	// Status, such as BadRequest.
	cause, message string
	isField        bool
}

// problemsOf returns one problem for each invalid field that an error lists, or a single problem if
// it lists none.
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
func (in *interpreter) addRejection(s *submission, rule, what string, err error) {
	redact := func(status metav1.Status) metav1.Status {
		return in.redactor.Status(status, secrets.Is(s.Unstructured.Object))
	}
	var causes, texts []string
	verb := "rejected"
	for _, p := range problemsOf(err, redact) {
		text := p.message
		if p.isField {
			verb, text = "invalid", strings.TrimPrefix(p.cause+": "+in.describeProblem(s, rule, p), "<nil>: ")
		}
		causes, texts = append(causes, p.cause), append(texts, text)
	}
	first := causes[0]
	slices.Sort(causes)
	s.deny(rule, strings.Join(slices.Compact(causes), " "), "%s %s: %s", what, verb, strings.Join(texts, "; "))
	if verb == "invalid" {
		s.setField(first)
	}
	if in.plan.methodOf(s.Object) == manifest.ClientSide && rule == ruleObjects && isTooLargeToRecord(s.Object) {
		s.setFix("kubectl apply copies the object into an annotation. Apply it with --server-side, and check " +
			"it with --apply server-side.")
	}
}

// describeProblem returns the message for an invalid field. It leaves out the field's value if that
// is long. For an update, it replaces the value with a list of the changes in the field.
func (in *interpreter) describeProblem(s *submission, rule string, p problem) string {
	const maxValue, maxChanges = 100, 3
	message, _, _ := strings.Cut(p.message, "\n") // a diff may follow
	var value json.RawMessage
	_, rest, _ := strings.Cut(message, ": ")
	_ = json.NewDecoder(strings.NewReader(rest)).Decode(&value) // not every message has a value
	detail, hasValue := strings.CutPrefix(rest, string(value)+": ")
	changes := in.changesIn(s, p)
	if rule != ruleObjects {
		changes = nil
	}
	if hasValue && (len(value) > maxValue || changes != nil) {
		message = detail
	}
	if changes == nil {
		return message
	}
	return message + " (" + reports.Some(changes, maxChanges) + ")"
}

// changesIn describes how the invalid field differs between the old and the new manifest. It
// returns nil for a Secret, and if the old object was exported from a cluster, because its defaults
// would show up as changes.
func (in *interpreter) changesIn(s *submission, p problem) (changes []string) {
	old := in.replaced[s.ID()]
	if old == nil || old.GetUID() != "" || secrets.Is(old.Unstructured.Object) {
		return nil
	}
	var others []string
	for _, change := range edit.Diff(nil, old.Unstructured.Object, s.Unstructured.Object) {
		change = in.redactor.Change(old.Unstructured.Object, change)
		inside, isInside := strings.CutPrefix(change.Path.String()+".", p.cause)
		if !isInside || !strings.ContainsAny(inside[:min(1, len(inside))], ".[") {
			continue
		}
		// Some messages, such as the one for a StatefulSet, list the fields that may change. Show
		// changes of these fields only if there are no others.
		if steps := manifest.SplitField(inside); len(steps) > 0 && strings.Contains(p.message, "'"+steps[0]+"'") {
			others = append(others, change.String())
		} else {
			changes = append(changes, change.String())
		}
	}
	if changes == nil {
		return others
	}
	return changes
}

func isTooLargeToRecord(o manifest.Object) bool {
	data, _ := o.MarshalJSON() // cannot fail: the object was decoded from JSON
	return len(data) > apivalidation.TotalAnnotationSizeLimitB
}

// warnedField matches the path with which the API server begins a warning about a field.
var warnedField = regexp.MustCompile(`^(metadata|spec)\.\S+?: `)

// sourceOf returns the part of the baseline key that identifies a warning: the webhook, binding or
// plugin that sent the warning, or else the field that it names.
func sourceOf(warning string, record decision.Record) string {
	for _, step := range record.Steps {
		if slices.Contains(step.Warnings, warning) {
			return strings.Join([]string{cmp.Or(step.Name, step.Plugin), violatedParts(step)}, " ")
		}
	}
	return strings.TrimSuffix(warnedField.FindString(warning), ": ")
}

// podSecurityDetails matches what Pod Security adds to the name of a check, such as "
// (hostPID=true)".
var podSecurityDetails = regexp.MustCompile(` \([^()]*\)`)

// violatedParts returns the validations of a policy that were false, or the Pod Security checks
// that failed. They are part of the baseline key, so that accepting one violation does not accept
// others.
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
			step.Plugin == "CustomResourceDefinition" // addRejection reports these errors by field
	})
}

// reasonOf returns the reason of a step without the name of the object, which is random for most
// pods.
func reasonOf(step decision.Step) string {
	if _, reason, ok := strings.Cut(step.Reason, " is forbidden: "); ok && step.Configuration == "" {
		return reason
	}
	return step.Reason
}

// place returns the file and the line of an object.
func place(o manifest.Object) string {
	at := o.Position
	if source.Kustomization(o) != "" {
		at = source.Locate(o)
	}
	return manifest.Position{File: at.File, Line: at.Line}.String()
}

// lintWebhooks runs the static checks of gatehouse webhook on the webhook configurations among the
// manifests. All findings are warnings, because the cluster admits these manifests.
func lintWebhooks(submissions []*submission, redactor secrets.Redactor) error {
	var objects []manifest.Object
	configurations := map[manifest.Position]*submission{}
	for _, s := range submissions {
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
	set, err := installation.New(objects)
	if err != nil {
		return err
	}
	for _, f := range lint.Check(set, time.Now()) {
		configurations[f.Object].add(finding{
			rule: f.Rule, keyPart: f.Path, field: f.Path, level: reports.LevelWarning,
			message: f.Path + ": " + redactor.ServerText(f.Message),
		})
	}
	return nil
}
