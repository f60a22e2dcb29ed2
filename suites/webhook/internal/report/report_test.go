package report

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func decode[T any](t *testing.T, text string) (decoded T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &decoded); err != nil {
		t.Fatal(err)
	}
	return decoded
}

// wantText checks that a regular expression matches what a terminal shows for a run, in one line.
func wantText(t *testing.T, run Run, want string) {
	t.Helper()
	run.Project = project.New()
	run.Project.Config, run.Project.Manifests = &config.File{}, &installation.Installation{}
	var result reports.Result
	Build(&result, run, &Announcer{})
	var out strings.Builder
	if err := output.WriteText(&out, reports.New(result), reports.TextOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(strings.Fields(out.String()), " "); !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got\n%swant a match of %s", &out, want)
	}
}

// failing returns a run with one failure, for a CREATE of the object of an input.
func failing(in check.Input, operation *check.Operation) Run {
	rule := &check.Check{Rule: reports.Rule{ID: "contract.test", Level: reports.LevelFailure}}
	f := check.Finding{Check: rule, Origin: rule, Input: in}
	f.Result, f.Operation = &check.Result{Step: check.Creation(in.Object())}, operation
	return Run{IsStarted: true, Summaries: []check.Summary{{Check: rule, Findings: []check.Finding{f}}}}
}

func TestFixForAPatchThatDoesNotApply(t *testing.T) {
	schema := decode[*edit.Schema](t, `
type: object
properties:
  spec:
    type: object
    properties:
      nodeSelector: {type: object, additionalProperties: {type: string}}
      securityContext: {type: object, properties: {seLinuxOptions: {type: object, properties: {user: {type: string}}}}}`)
	for pointer, want := range map[string]string{
		"/metadata/labels/example.com/agent":        "as ~1: /metadata/labels/example.com~1agent",
		"/spec/nodeSelector/example.com/pool":       "as ~1: /spec/nodeSelector/example.com~1pool",
		"/metadata/labels/example.com~1agent":       "add it first",
		"/spec/securityContext/seLinuxOptions/user": "add it first",
	} {
		in := check.Input{Sample: &check.Sample{Object: check.Object{"kind": "Pod"}}}
		call := &check.Call{Webhook: &installation.Webhook{}}
		run := failing(in, &check.Operation{Call: call, Pointer: pointer, Err: errors.New("the parent is missing")})
		run.SchemaOf = func(check.Object) *edit.Schema { return schema }
		wantText(t, run, "fix: .*"+want)
	}
}

func TestLongObjectIsCutAroundItsEdit(t *testing.T) {
	for labels, want := range map[string]string{
		"{a: a}": "color: blue metadata: labels: a: a",
		"{a: a, b: b, c: c, d: d, e: e, f: f, g: g, h: h, i: i, j: j}": "color: blue metadata: labels: …",
	} {
		object := "{apiVersion: v1, kind: ConfigMap, metadata: {name: sky, labels: " + labels + "}, " +
			"data: {color: blue, shape: round}}"
		wantText(t, failing(check.Input{
			Sample: &check.Sample{Object: decode[check.Object](t, object)},
			Edits:  edit.Edits{{Op: edit.Remove, Path: edit.Path{"data", "shape"}}},
		}, nil), want)
	}
}

func TestRuleAloneSaysThatItReadsTheManifests(t *testing.T) {
	wantText(t, Run{Summaries: []check.Summary{{Check: &check.Check{}}}}, "checked only the manifests")
}
