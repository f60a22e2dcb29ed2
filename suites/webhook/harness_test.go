package webhook_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file runs the whole check for a project. The manifests and the clock come from package checktest.
// A run costs CPU time, so limit it to what the test asserts, and test mere wording in package report.

// project is what an author gives to the check. The zero value is a validating webhook that denies red
// ConfigMaps, without samples and cases.
type project struct {
	// webhook, or else manifests, is in colors.yaml, and more follows it.
	webhook         configuration
	manifests, more string
	// samples is blue.yaml. cases are the items of the list in test.yaml, or table is that whole file.
	samples, cases, table string
	// settings are further lines of gatehouse.yaml. files are further files, or replace these.
	settings string
	files    map[string]string

	// bug is called in each review of the usual webhook. review or handler replaces that webhook.
	bug     func(corev1.ConfigMap)
	review  func(request) admission.Response
	handler http.Handler
	// start is called when the program starts.
	start func(*kubernetes.Clientset) error
	// isProcess runs the test binary as the program; see TestMain.
	isProcess bool

	focus  string
	inputs int
	// only is a regular expression for the rules that run. Unlike focus, it leaves the gaps and the verdict
	// those of a whole run.
	only string
	// clock is for a test whose program uses the time of the check.
	clock *checktest.Clock
}

type configuration = checktest.Configuration

// request is what a test webhook gets.
type request struct {
	admission.Request
	ctx    context.Context
	client *kubernetes.Clientset
}

// has reports whether the JSON of the object contains a text.
func (r request) has(text string) bool { return bytes.Contains(r.Object.Raw, []byte(text)) }

const (
	// blue and red are always in blue.yaml and red.yaml, unless a test has other samples.
	blue = "{apiVersion: v1, kind: ConfigMap, metadata: {name: sky, labels: {a: b}}, data: {color: blue, shape: round}}"
	red  = "{apiVersion: v1, kind: ConfigMap, metadata: {name: fire}, data: {color: red}}"
	pod  = "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: a, image: a}]}}"

	redIsDenied   = "{name: red, create: red.yaml, expect: {denied: not red}}"
	administrator = checktest.Administrator
)

// colors is the manifest of the usual webhook.
var colors = configuration{}.String()

func validating(operations, apiVersions, resources string) configuration {
	return configuration{Rules: checktest.Rule(operations, apiVersions, resources)}
}

func mutating(operations, apiVersions, resources string) configuration {
	return configuration{IsMutating: true, Rules: checktest.Rule(operations, apiVersions, resources)}
}

// named returns a validating webhook for CREATE and UPDATE of some resources of the core group.
func named(name, resources string) configuration {
	return configuration{Name: name, Rules: checktest.Rule("CREATE, UPDATE", "v1", resources)}
}

func documents(all ...string) string { return strings.Join(all, "\n---\n") }

func configMap(name, data string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}, data: {" + data + "}}"
}

// options writes the files of a project to a new directory, and returns the options for its check.
func (p project) options(t *testing.T) webhook.Options {
	t.Helper()
	files := map[string]string{
		"gatehouse.yaml": "manifests: [colors.yaml]\n" + p.settings,
		"colors.yaml":    cmp.Or(p.manifests, p.webhook.String()) + p.more,
		"blue.yaml":      cmp.Or(p.samples, blue), "red.yaml": red,
	}
	if p.samples != "" {
		files["gatehouse.yaml"] += "\nsamples: [blue.yaml]"
	}
	if p.cases != "" || p.table != "" {
		files["gatehouse.yaml"] += "\ntests: [test.yaml]"
		files["test.yaml"] = cmp.Or(p.table, "cases: ["+p.cases+"]")
	}
	maps.Copy(files, p.files)
	dir := t.TempDir()
	writeFiles(t, dir, files)
	o := webhook.Options{
		ConfigFile: filepath.Join(dir, "gatehouse.yaml"), Focus: p.focus, Inputs: p.inputs,
		SaveFindings: true, Failures: filepath.Join(dir, "failures"), Handler: p.serve,
	}
	if p.isProcess {
		o.Handler, o.Program = nil, []string{testBinary(t)}
	}
	return o
}

// serve is the Options.Handler of a project.
func (p project) serve(_ context.Context, config *rest.Config) (http.Handler, error) {
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err == nil && p.start != nil {
		err = p.start(client)
	}
	if p.review == nil {
		p.review = p.denyRed
	}
	if p.handler == nil {
		p.handler = reviewing(func(r request) admission.Response {
			r.client = client
			return p.review(r)
		})
	}
	return p.handler, err
}

func (p project) denyRed(r request) admission.Response {
	var object corev1.ConfigMap
	if err := json.Unmarshal(r.Object.Raw, &object); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if p.bug != nil {
		p.bug(object)
	}
	return admission.ValidationResponse(object.Data["color"] != "red" || object.DeletionTimestamp != nil, "not red")
}

// reviewing returns a handler of controller-runtime. Its requests have no client.
func reviewing(review func(request) admission.Response) *admission.Webhook {
	handle := func(ctx context.Context, r admission.Request) admission.Response {
		return review(request{Request: r, ctx: ctx})
	}
	return &admission.Webhook{Handler: admission.HandlerFunc(handle)}
}

// added returns a response whose patch adds one value.
func added(pointer string, value any) admission.Response {
	return admission.Patched("", jsonpatch.NewOperation("add", pointer, value))
}

// adding returns a webhook that always adds one value.
func adding(pointer string, value any) func(request) admission.Response {
	return func(request) admission.Response { return added(pointer, value) }
}

// denyingErrors returns a webhook that denies a request if decide returns an error. Otherwise, it warns.
func denyingErrors(decide func(request) error) func(request) admission.Response {
	return func(r request) admission.Response {
		if err := decide(r); err != nil {
			return admission.Denied(err.Error())
		}
		return admission.Allowed("").WithWarnings("seen")
	}
}

// needsShape and needsLabels are bugs.
func needsShape(c corev1.ConfigMap) {
	if c.Data["color"] == "blue" && c.Data["shape"] == "" {
		panic("no shape")
	}
}

func needsLabels(c corev1.ConfigMap) {
	if c.Name == "sky" && c.Labels == nil {
		panic("no labels")
	}
}

// check checks a project, and ends the test after an error.
func (p project) check(t *testing.T) reports.Report {
	t.Helper()
	return p.checkWith(t, p.options(t))
}

// checkWith is like check, for options that the test has changed.
func (p project) checkWith(t *testing.T, o webhook.Options) reports.Report {
	t.Helper()
	report, err := p.run(t, o)
	checktest.NoError(t, err)
	for _, gap := range report.Gaps {
		if gap.Fix == "" {
			t.Errorf("%s has no fix", gap.Key)
		}
	}
	return report
}

// run runs the check. The time is fake, except for a process that the test gives no clock.
func (p project) run(t *testing.T, o webhook.Options) (reports.Report, error) {
	var c clock.WithDelayedExecution = cmp.Or(p.clock, checktest.NewClock())
	if o.Handler == nil && o.URL == "" && p.clock == nil {
		c = clock.RealClock{}
	}
	return webhook.CheckRules(t.Context(), o, c, regexp.MustCompile(p.only))
}

// check is checkWith for a project without clock and only.
func check(t *testing.T, o webhook.Options) reports.Report {
	t.Helper()
	return project{}.checkWith(t, o)
}

func wantPassed(t *testing.T, o webhook.Options) {
	t.Helper()
	o.Strict = true
	if report := check(t, o); report.Verdict != reports.VerdictPassed {
		t.Errorf("want a pass:\n%s", text(report))
	}
}

func testBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	checktest.NoError(t, err)
	return path
}

// beside returns the path of a file in the directory of a project.
func beside(o webhook.Options, name string) string {
	return filepath.Join(filepath.Dir(o.ConfigFile), name)
}

// contentOf returns the content of a file, or else the error.
func contentOf(path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		return fmt.Sprint(err)
	}
	return string(content)
}

// writeFiles writes files below a directory. The content "-> TARGET" makes a link.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			err = errors.Join(err, os.Symlink(target, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(content), 0o600))
		}
		checktest.NoError(t, err)
	}
}

// keys returns the keys of the findings with some levels that the baseline does not accept.
func keys(report reports.Report, levels ...reports.Level) (all []string) {
	for _, f := range report.Findings {
		if slices.Contains(levels, f.Level) && f.Accepted == "" {
			all = append(all, f.Key)
		}
	}
	return all
}

func gapKeys(report reports.Report) (all []string) {
	for _, gap := range report.Gaps {
		all = append(all, gap.Key)
	}
	return all
}

// text returns what a terminal shows, and allText what it shows with --all.
func text(report reports.Report) string    { return textWith(report, reports.TextOptions{}) }
func allText(report reports.Report) string { return textWith(report, reports.TextOptions{All: true}) }

func textWith(report reports.Report, o reports.TextOptions) string {
	var out strings.Builder
	_ = output.WriteText(&out, report, o) // a Builder returns no error
	return out.String()
}

// unwrapped returns the text of a report with each fix in one line.
func unwrapped(report reports.Report) string { return strings.ReplaceAll(text(report), "\n    ", " ") }

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// wantMatches checks how often each regular expression matches a text. ^ and $ match at each line.
func wantMatches(t *testing.T, got string, counts map[string]int) {
	t.Helper()
	for pattern, want := range counts {
		if n := len(regexp.MustCompile("(?m)"+pattern).FindAllString(got, -1)); n != want {
			t.Errorf("got %d matches of %s, want %d:\n%s", n, pattern, want, got)
		}
	}
}

// wantContains checks that a text contains each of some parts.
func wantContains(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("want %q in:\n%s", part, got)
		}
	}
}

func skipIfShort(t *testing.T, reason string) {
	t.Helper()
	checktest.SkipIfShort(t, reason)
}

func parallelAndSlow(t *testing.T) {
	skipIfShort(t, "it checks a webhook several times")
	t.Parallel()
}
