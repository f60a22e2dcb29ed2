package runner

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// valuePath matches the path of an expectation about the values of a Secret.
var valuePath = regexp.MustCompile(`\.(data|stringData|annotations|patch)\b`)

// fieldPath matches the path of an expectation about a field. Its message, such as "has the wrong
// value", quotes nothing.
var fieldPath = regexp.MustCompile(`^expect\.(object|stored)[.\[]`)

// Redactor returns a secrets.Redactor for the values of the Secrets that a case creates or sends.
func Redactor(c *format.LoadedCase) secrets.Redactor { return secrets.NewRedactor(ObjectsOf(c)...) }

// ObjectsOf returns the objects that a case creates or sends.
func ObjectsOf(c *format.LoadedCase) (objects []map[string]any) {
	for _, object := range slices.Concat(c.Created, c.Updates) {
		objects = append(objects, object)
	}
	for _, m := range c.Manifests {
		objects = append(objects, m.Object)
	}
	for _, step := range c.KnownSteps() {
		for _, operation := range step.JSON {
			path := strings.Split(strings.TrimPrefix(fmt.Sprint(operation["path"]), "/"), "/")
			if value, err := compare.Normalize(operation["value"]); err == nil && secrets.Is(step.Patch) {
				objects = append(objects, edit.With(step.Patch, value, path...))
			}
		}
	}
	return objects
}

// redact removes the values of Secrets from the transcript and the failures of a case. That
// includes Secrets that the case did not create: a list response can contain them, and a webhook
// can get reviews of other users' requests.
func (j *journal) redact(result *reports.Case) {
	var credentials []string
	for _, step := range result.Transcript { // a failure shows the value of a field without its name
		credentials = append(credentials, secrets.InText(step.Response)...)
	}
	redactor := j.redactor().WithCredentials(credentials...)
	if slices.ContainsFunc(ObjectsOf(j.c), secrets.Is) { // the excerpt of the table would show the values
		result.Fixture = nil
	}
	for i, excerpt := range result.Fixture { // a case can expect the copy of a value
		result.Fixture[i].Text = redactor.OwnText(excerpt.Text)
	}
	for i, step := range result.Transcript {
		isSecret := j.secretParts.Has(step.Step)
		redacted := withoutSecrets(redactor, step, isSecret)
		result.Transcript[i] = redacted
		// Without known values, a redactor changes only the Secrets themselves.
		hasSecret := isSecret || !reflect.DeepEqual(withoutSecrets(secrets.Redactor{}, step, isSecret), step)
		for k, f := range result.Failures {
			if f.Step == step.Step && hasSecret {
				result.Failures[k] = failureWithoutSecrets(f, step, redacted)
			}
		}
	}
	for i := range result.Failures {
		f := &result.Failures[i]
		f.Expected, f.Actual = redactor.Text(f.Expected), redactor.Text(f.Actual)
		f.Path, f.Fix = redactor.OwnText(f.Path), redactor.OwnText(f.Fix)
		if !fieldPath.MatchString(f.Path) {
			f.Message = redactor.Text(f.Message)
		}
	}
}

func withoutSecrets(redactor secrets.Redactor, step reports.Step, isSecret bool) reports.Step {
	step.Body, step.Response = redactor.Body(step.Body, isSecret), redactor.Body(step.Response, isSecret)
	step.Decision = redactor.Text(step.Decision)
	step.Warnings, step.Calls = redactor.Texts(step.Warnings), slices.Clone(step.Calls)
	for i, c := range step.Calls {
		step.Calls[i].Review = redactor.Body(c.Review, isSecret)
		step.Calls[i].Response = redactor.Body(c.Response, isSecret)
	}
	return step
}

// failureWithoutSecrets returns f without the values of Secrets. step is the transcript entry of
// the failed request, and redacted is the same entry after redaction.
func failureWithoutSecrets(f reports.Failure, step, redacted reports.Step) reports.Failure {
	problem, redactedProblem := statusMessage(step), statusMessage(redacted)
	if problem != redactedProblem {
		f.Message = strings.ReplaceAll(f.Message, problem, redactedProblem)
	}
	isCode := slices.Contains([]string{"expect", "expect.code", "expect.error.code"}, f.Path)
	switch {
	case valuePath.MatchString(f.Path):
		f.Expected, f.Actual = "", ""
		f.Message += " (the values of a Secret are not shown)"
	case problem != redactedProblem && f.Actual != "" && !isCode:
		f.Actual = redactedProblem
	}
	return f
}

// statusMessage returns the message of the Status in a step's response, or "" if the response is
// not a Status.
func statusMessage(step reports.Step) string {
	var status metav1.Status
	_ = json.Unmarshal([]byte(step.Response), &status) // the message stays empty if this is not a Status
	return status.Message
}
