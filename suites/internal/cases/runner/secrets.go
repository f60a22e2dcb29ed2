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
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// valuePath matches the path of an expectation about the values of a Secret.
var valuePath = regexp.MustCompile(`\.(data|stringData|annotations|patch)\b`)

// writtenPath matches the path of an expectation about texts that webhooks and policies write.
var writtenPath = regexp.MustCompile(`(?i)warnings|audit`)

// Hider returns what hides the Secrets that a case has.
func Hider(c *format.LoadedCase) secrets.Hider { return secrets.NewHider(ObjectsOf(c)...) }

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
			if value, err := normalize(operation["value"]); err == nil && secrets.Is(step.Patch) {
				objects = append(objects, edit.With(step.Patch, value, path...))
			}
		}
	}
	return objects
}

// omitSecrets leaves the values of Secrets out of the transcript and the failures of a case. They may be
// those of other users: a list can contain them, and a webhook can get reviews of other requests.
func (r *run) omitSecrets(result *reports.Case) {
	hider := Hider(r.c)
	if slices.ContainsFunc(ObjectsOf(r.c), secrets.Is) { // the lines of the files have them
		result.Fixture = nil
	}
	for i, step := range result.Transcript {
		isSecret := r.secretParts.Has(step.Step)
		safe := withoutSecrets(hider, step, isSecret)
		result.Transcript[i] = safe
		hasSecret := isSecret || !reflect.DeepEqual(safe, step)
		for j, f := range result.Failures {
			if f.Step == step.Step && hasSecret {
				result.Failures[j] = failureWithoutSecrets(hider, f, step, safe)
			}
		}
	}
}

func withoutSecrets(hider secrets.Hider, step reports.Step, isSecret bool) reports.Step {
	step.Body, step.Answer = hider.Body(step.Body, isSecret), hider.Body(step.Answer, isSecret)
	step.Decision = hider.Hide(step.Decision)
	step.Warnings, step.Calls = hider.HideEach(step.Warnings), slices.Clone(step.Calls)
	for i, c := range step.Calls {
		step.Calls[i].Review, step.Calls[i].Answer = hider.Body(c.Review, isSecret), hider.Body(c.Answer, isSecret)
	}
	return step
}

// failureWithoutSecrets returns a failure of a step that has a Secret. safe is the step without values.
func failureWithoutSecrets(hider secrets.Hider, f reports.Failure, step, safe reports.Step) reports.Failure {
	problem, safeProblem := statusMessage(step), statusMessage(safe)
	if problem != safeProblem {
		f.Message = strings.ReplaceAll(f.Message, problem, safeProblem)
	}
	switch {
	case valuePath.MatchString(f.Path):
		f.Expected, f.Actual = "", ""
		f.Message += " (the values of a Secret are not shown)"
	case problem != safeProblem && f.Actual != "" && f.Path != "expect.code":
		f.Actual = safeProblem
	case writtenPath.MatchString(f.Path):
		f.Message, f.Actual = hider.Hide(f.Message), hider.Hide(f.Actual)
	}
	return f
}

// statusMessage returns the message of a request that has failed.
func statusMessage(step reports.Step) string {
	var status metav1.Status
	_ = json.Unmarshal([]byte(step.Answer), &status) // other answers have none
	return status.Message
}
