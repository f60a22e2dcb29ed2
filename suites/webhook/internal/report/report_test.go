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
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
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

// textOf returns what a terminal shows for a run.
func textOf(t *testing.T, run Run, o reports.TextOptions) string {
	t.Helper()
	if run.Project == nil {
		run.Project = project.New()
		run.Project.Config, run.Project.Manifests = &config.File{}, &installation.Installation{}
	}
	result := reports.Result{Unit: reports.KindWebhook}
	Build(&result, run, &Announcer{})
	var out strings.Builder
	if err := output.WriteText(&out, reports.New(result), o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// wantText checks that a regular expression matches what a terminal shows for a run, in one line.
func wantText(t *testing.T, run Run, want string) {
	t.Helper()
	wantMatches(t, reports.OneLine(textOf(t, run, reports.TextOptions{})), map[string]int{want: 1})
}

// wantMatches checks how often each regular expression matches a text. ^ and $ match at each line.
func wantMatches(t *testing.T, got string, counts map[string]int) {
	t.Helper()
	for pattern, want := range counts {
		if n := len(regexp.MustCompile("(?m)"+pattern).FindAllString(got, -1)); n != want {
			t.Errorf("got %d matches of %s, want %d:\n%s", n, pattern, want, got)
		}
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

func TestHeadlineHasNoMarkup(t *testing.T) {
	secret := decode[check.Object](t, `{kind: Secret, stringData: {a: ultramarine, b: "black<white"}}`)
	for body, want := range map[string]string{
		"<!DOCTYPE html><p>black&lt;white":             "not 200$",
		`{"error": "a \u003c b, black\u003Cwhite"}`:    `not 200: \{"error":"a < b, \[redacted\]"\}$`,
		strings.Repeat("-", 60) + "ultramarine blue":   `-\[redac\.\.\.$`,
		"upstream: <html><p>no":                        `upstream: \(an HTML page\)$`,
		"\x1b[2J":                                      `not 200: "\\u001b\[2J"$`,
		"TypeError: no b\n    at f (/app/hook.js:3:1)": `not 200: "TypeError: no b"$`,
	} {
		call := &check.Call{Webhook: &installation.Webhook{}}
		call.Code, call.Body = 500, []byte(body+"\n")
		run := failing(check.Input{Sample: &check.Sample{Object: check.Object{"kind": "Pod"}}}, nil)
		f := &run.Summaries[0].Findings[0]
		f.Result.Request, f.Result.Calls, f.Result.Broken = "POST /api/v1/pods", []*check.Call{call}, call
		f.Webhook, f.Message, run.Redactor = call.Webhook, call.Problem(), secrets.NewRedactor(secret)
		wantMatches(t, textOf(t, run, reports.TextOptions{}), map[string]int{want: 1})
		wantMatches(t, textOf(t, run, reports.TextOptions{All: true}), map[string]int{"black|ultra|\x1b": 0})
	}
}
