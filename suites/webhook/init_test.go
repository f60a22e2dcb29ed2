package webhook_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests that the table of init is the specification of a webhook.

const backups = `
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: backups, kind: Backup}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              copies: {type: integer}
              days: {type: integer}
              source: {type: string}
              target: {type: string}
              note: {type: string}
              mode: {type: string, enum: [full, partial]}
              filter: {type: string}
              tags: {type: array, items: {type: string}}`

// backupRules are the defaulter and the validator of backups.
type backupRules struct {
	minCopies, maxCopies, maxDays, maxTags int
	// defaults has the values of absent fields.
	defaults  map[string]any
	immutable []string
	// allowsNote removes a rule about two fields.
	allowsNote bool
}

func (b backupRules) review(r request) admission.Response {
	var object, old struct{ Spec map[string]any }
	_ = json.Unmarshal(r.Object.Raw, &object) // a deletion has none
	_ = json.Unmarshal(r.OldObject.Raw, &old) // likewise, a creation
	spec := object.Spec
	var patch []jsonpatch.Operation
	for name, value := range b.defaults {
		if spec != nil && spec[name] == nil {
			patch, spec[name] = append(patch, jsonpatch.NewOperation("add", "/spec/"+name, value)), value
		}
	}
	var broken []string
	deny := func(isBroken bool, format string, args ...any) {
		if isBroken {
			broken = append(broken, fmt.Sprintf(format, args...))
		}
	}
	copies, _ := spec["copies"].(float64)
	days, _ := spec["days"].(float64)
	isInRange := b.minCopies <= int(copies) && int(copies) <= b.maxCopies
	deny(!isInRange, "%s has %v copies, which is out of range", r.Name, copies)
	deny(int(days) > b.maxDays, "days: %v is too long", days)
	tags, _ := spec["tags"].([]any)
	deny(len(tags) > b.maxTags, "too many tags")
	deny(spec["source"] == nil, "source is missing")
	deny(spec["mode"] == "partial" && spec["filter"] == nil, "mode partial needs a filter")
	deny(spec["mode"] == "partial" && spec["note"] != nil && !b.allowsNote, "only a full backup has a note")
	isChanged := func(name string) bool { return old.Spec != nil && old.Spec[name] != spec[name] }
	deny(len(broken) == 0 && slices.ContainsFunc(b.immutable, isChanged), "the update is not allowed")
	if broken != nil {
		return admission.Denied(strings.Join(broken, "; "))
	}
	return admission.Patched("", patch...)
}

// backupProject returns the options for a project with two backups, and a Secret that nothing reads.
func backupProject(t *testing.T, rules backupRules) webhook.Options {
	const backup = "{apiVersion: example.com/v1, kind: Backup, metadata: {name: %s}, spec: {copies: %d, source: db, target: s3, tags: [a]}}"
	o := project{
		webhook: mutating("CREATE, UPDATE", "example.com/v1", "backups"), more: backups, review: rules.review,
		samples: documents(fmt.Sprintf(backup, "nightly", rules.minCopies+2),
			fmt.Sprintf(backup, "weekly", rules.minCopies+1),
			"{apiVersion: v1, kind: Secret, metadata: {name: unused}}"),
	}.options(t)
	o.Tests = []string{beside(o, "tables")}
	return o
}

func TestTableCatchesEachChangeOfTheWebhook(t *testing.T) {
	parallelAndSlow(t)
	random := rand.New(rand.NewPCG(1, 1))
	rules := backupRules{
		minCopies: 2 + random.IntN(5), maxCopies: 600 + random.IntN(5000), maxDays: 200 + random.IntN(5000),
		maxTags:  5 + random.IntN(50),
		defaults: map[string]any{"target": "disk", "mode": "full"}, immutable: []string{"source", "days"},
	}
	o := backupProject(t, rules)
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	table := contentOf(filepath.Join(o.Tests[0], "webhook.yaml"))
	wantMatches(t, table, map[string]int{
		fmt.Sprintf("name: backup-copies-below-%d-denied", rules.minCopies): 1,
		fmt.Sprintf("name: backup-copies-above-%d-denied", rules.maxCopies): 1,
		fmt.Sprintf("name: backup-days-above-%d-denied", rules.maxDays):     1,
		"name: backup-target-defaulted":                                     1, "denied: source is missing": 1, "denied: the update is not allowed": 2,
		"denied: .*; ": 0, "setup: .*unused": 0, `name: backup-update-of-\d+-fields`: 1,
	})

	o.Inputs, o.SaveFindings, o.Failures = webhook.NoInputs, false, ""
	wantPassed(t, o)
	o.Focus = "webhook/"
	for name, change := range map[string]func(*backupRules){
		"a lower minimum":                func(b *backupRules) { b.minCopies-- },
		"a higher minimum":               func(b *backupRules) { b.minCopies++ },
		"a lower maximum":                func(b *backupRules) { b.maxCopies-- },
		"a higher maximum":               func(b *backupRules) { b.maxCopies++ },
		"the maximum of an absent field": func(b *backupRules) { b.maxDays++ },
		"a longer list":                  func(b *backupRules) { b.maxTags++ },
		"a rule about two fields":        func(b *backupRules) { b.allowsNote = true },
		"another default":                func(b *backupRules) { b.defaults = map[string]any{"target": "tape", "mode": "full"} },
		"no default":                     func(b *backupRules) { b.defaults = map[string]any{"target": "disk"} },
		"a mutable field":                func(b *backupRules) { b.immutable = []string{"source"} },
		"an immutable field":             func(b *backupRules) { b.immutable = []string{"source", "days", "target"} },
		"an immutable absent field":      func(b *backupRules) { b.immutable = []string{"source", "days", "filter"} },
	} {
		changed := rules
		change(&changed)
		o.Handler = project{review: changed.review}.serve
		if report := check(t, o); report.Verdict != reports.VerdictFailed {
			t.Errorf("%s: got %s for\n%s", name, report.Summary, table)
		}
	}
}

func TestUpdateAddsADefaultAndAnImmutableField(t *testing.T) {
	parallelAndSlow(t)
	rules := backupRules{minCopies: 1, maxCopies: 9, maxDays: 9, maxTags: 4, defaults: map[string]any{"target": "disk"}}
	o := backupProject(t, rules)
	o.Inputs = 20
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	before := contentOf(filepath.Join(o.Tests[0], "webhook.yaml"))

	// Each start finds one more case in another table, and no draft that a later check could run.
	rules.defaults["mode"], rules.immutable = "full", []string{"source"}
	own, serve := "cases:\n", project{review: rules.review}.serve
	o.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		own += fmt.Sprintf("- {name: own-%d, create: ../blue.yaml#weekly}\n", len(own))
		writeFiles(t, o.Tests[0], map[string]string{"own.yaml": own})
		if files, _ := os.ReadDir(o.Tests[0]); len(files) != 2 {
			t.Errorf("got the files %v", files)
		}
		return serve(ctx, config)
	}
	update, err := webhook.UpdateTable(t.Context(), o)
	checktest.NoError(t, err)
	added, isKept := strings.CutPrefix(contentOf(filepath.Join(o.Tests[0], "webhook.yaml")), before)
	if !isKept || update.Failed != 1 {
		t.Errorf("got %+v, and the table\n%s", update, added)
	}
	wantMatches(t, added, map[string]int{
		"name: backup-mode-defaulted": 1, "name: backup-update-of-source-denied": 1, "disk|copies-|tags-": 0,
	})
}

// TestShortRunNeedsNoFurtherEntry has webhooks that act only for a variation or for another operation,
// and one that never does.
func TestShortRunNeedsNoFurtherEntry(t *testing.T) {
	parallelAndSlow(t)
	at := func(name string, c configuration) string {
		c.Name, c.Client = name, "{url: 'https://a.example.com/"+name+"'}"
		return c.String()
	}
	mux := http.NewServeMux()
	mux.Handle("/", reviewing(func(request) admission.Response { return admission.Allowed("") }))
	mux.Handle("/protect", reviewing(func(r request) admission.Response {
		if !bytes.Contains(r.OldObject.Raw, []byte("shape")) {
			return admission.Errored(http.StatusBadRequest, errors.New("it has no shape")) // on purpose
		}
		return admission.Allowed("")
	}))
	mux.Handle("/omit", reviewing(func(r request) admission.Response {
		return admission.PatchResponseFromRaw(r.Object.Raw, bytes.Replace(r.Object.Raw, []byte(`,"shape":""`), nil, 1))
	}))
	mux.Handle("/label", reviewing(func(r request) admission.Response { // only for a variation of a denied object
		if r.has("example.com/team") {
			return added("/metadata/labels/a", "b")
		}
		return admission.Allowed("")
	}))
	for _, path := range []string{"/exec", "/closed"} {
		mux.Handle(path, reviewing(func(request) admission.Response { return admission.Denied("never") }))
	}
	o := project{
		manifests: at("protect", validating("DELETE", "v1", "configmaps")) + at("omit", mutating("CREATE", "v1", "configmaps")) +
			at("exec", validating("CONNECT", "v1", "pods/exec")) + at("empty", mutating("UPDATE", "v1", "configmaps")) +
			at("label", mutating("CREATE", "v1", "services")) + at("closed", validating("CREATE", "v1", "services")),
		samples: documents(blue, pod), handler: mux, inputs: 30,
	}.options(t)
	o.Tests = []string{beside(o, "tables")}
	lines, err := webhook.Init(t.Context(), o)
	checktest.NoError(t, err)
	remarks := strings.Join(lines, "\n")
	wantMatches(t, remarks, map[string]int{"did nothing.*Remove": 1, "left out": 0})

	o.Inputs, o.Baseline = webhook.NoInputs, beside(o, "baseline.yaml")
	writeFiles(t, "", map[string]string{o.Baseline: regexp.MustCompile("- key: .*empty.*").FindString(remarks)})
	if report := check(t, o); report.Verdict != reports.VerdictPassed || len(report.Gaps) != 1 {
		t.Errorf("want a pass with one accepted gap:\n%s\n%s", text(report), contentOf(beside(o, "tables/webhook.yaml")))
	}
}

func TestShortRunUpdatesAndDeletesEachSample(t *testing.T) {
	t.Parallel()
	report := project{
		webhook: validating("CREATE, UPDATE, DELETE", "v1", "configmaps"), samples: blue, inputs: webhook.NoInputs,
		review: func(r request) admission.Response {
			panicIf(r.Operation != "CREATE", string(r.Operation))
			return admission.Allowed("")
		},
	}.check(t)
	wantMatches(t, strings.Join(keys(report, reports.LevelFailure), "\n"), map[string]int{
		"^contract.answers colors.example.com update-annotation": 1, "^contract.answers colors.example.com delete": 1,
	})
}

// TestShortRunHasTheKeysOfTheFullRun has the case that Gatehouse saves for a crash, which is not
// fixed yet. The baseline of the full run must accept the short run.
func TestShortRunHasTheKeysOfTheFullRun(t *testing.T) {
	t.Parallel()
	p := project{
		samples: blue, cases: "{name: empty, create: blue.yaml, merge: {data: null}, expect: answered}", inputs: 1,
		review: func(r request) admission.Response {
			panicIf(!r.has("color"), "no color")
			return admission.Allowed("")
		},
	}
	full := keys(p.check(t), reports.LevelFailure)
	p.inputs = webhook.NoInputs
	short := keys(p.check(t), reports.LevelFailure)
	if len(short) < 2 || !sets.New(full...).HasAll(short...) {
		t.Errorf("the short run has the keys %q, want those of the case and the crash, among %q", short, full)
	}
}

// TestInitLeavesOnlyTheCredentialsOut has an injector for a Deployment. Both have a password.
func TestInitLeavesOnlyTheCredentialsOut(t *testing.T) {
	parallelAndSlow(t)
	const sample = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}},
    spec: {containers: [{name: a, image: a, env: [{name: DB_PASSWORD, value: Correct-h0rse}]}]}}}}`
	sidecar := checktest.Object(t, checktest.With(pod,
		"{spec: {containers: [{name: mesh, image: 'mesh:v1', env: [{name: API_TOKEN, value: Battery-st4ple}]}]}}"))
	o := project{
		webhook: mutating("CREATE", "v1", "pods"), samples: sample, inputs: 5,
		review: adding("/spec/containers/-", edit.Get(sidecar, "spec", "containers", edit.Index(0))),
	}.options(t)
	o.Tests = []string{beside(o, "tables")}
	_, err := webhook.Init(t.Context(), o)
	checktest.NoError(t, err)
	table := contentOf(beside(o, "tables/webhook.yaml"))
	wantMatches(t, table, map[string]int{"h0rse|st4ple": 0, "image: .?mesh:v1": 1, "name: API_TOKEN": 1})
}
