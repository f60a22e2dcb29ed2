package policy_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

// initTables runs Init, and returns its log without the name of the directory.
func initTables(t *testing.T, o policy.InitOptions) string {
	t.Helper()
	var log strings.Builder
	o.Log = func(line string) { log.WriteString(strings.ReplaceAll(line, o.Dir+"/", "") + "\n") }
	switch err := policy.Init(t.Context(), o); {
	case errors.Is(err, policy.ErrInvalid):
		log.WriteString("error: " + err.Error())
	case err != nil:
		t.Fatal(err, log.String())
	}
	return log.String()
}

// TestInitExamples checks that the tables for all examples pass, and that most validations get a case.
func TestInitExamples(t *testing.T) {
	t.Parallel()
	policies, _ := fs.Glob(os.DirFS("examples"), "*/policy.yaml")
	files := map[string]string{}
	for _, name := range policies {
		data, err := os.ReadFile(filepath.Join("examples", name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(data)
	}
	dir := writeFiles(t, files)
	if log := initTables(t, policy.InitOptions{Dir: dir}); strings.Count(log, "wrote") < len(policies) {
		t.Errorf("want a table for each of %d policies:\n%s", len(policies), log)
	}
	report := run(t, policy.Options{Paths: []string{dir}, Inputs: -1})
	if covered, all := reports.Covered(report.Coverage); report.Verdict != reports.VerdictPassed ||
		covered*100 < all*80 {
		t.Errorf("want that all cases pass and cover most expressions:\n%s", text(report))
	}
}

func TestInit(t *testing.T) {
	t.Parallel()
	named := func(name string) string { return strings.Replace(validating, "{name: p}", "{name: "+name+"}", 1) }
	files := map[string]string{
		"package.yml": "name: other-tool", "tests.json": "[1]", "broken.yaml": "a: [",
		"policies.yaml": named("exec") + `    - {apiGroups: [""], apiVersions: [v1], operations: [CONNECT], resources: [pods/exec]}
  validations: [{expression: "!object.tty"}]
---
` + named("size") + `    - {apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [disks]}
    namespaceSelector: {matchLabels: {env: production}}
  paramKind: {apiVersion: v1, kind: ConfigMap}
  validations: [{expression: "has(object.spec.size) && object.spec.size <= int(params.data.max)", message: too large}]`,
		"definitions/disks.yaml": definition + "            properties: {size: {type: integer}}",
	}
	dir := writeFiles(t, files)
	log := initTables(t, policy.InitOptions{Dir: dir})
	for _, want := range []string{"objects: package.yml, tests.json.", "broken.yaml:", "skipped exec",
		"wrote test-size.yaml", "error: some manifests are invalid"} {
		if !strings.Contains(log, want) {
			t.Errorf("want %q in the log:\n%s", want, log)
		}
	}
	const want = `title: The policy size
manifests: [policies.yaml#size, definitions/disks.yaml]
bind: true
namespace: {labels: {env: production}}
setup: [{apiVersion: v1, data: {max: "1"}, kind: ConfigMap, metadata: {name: params}}]
cases:
- name: disk-allowed
  create: {apiVersion: example.com/v1, kind: Disk, metadata: {name: sample}, spec: {size: 1}}
  expect: allowed
# policies.yaml:19: has(object.spec.size) && object.spec.size <= int(params.data.max)
- name: violates-0
  create: {apiVersion: example.com/v1, kind: Disk, metadata: {name: sample}, spec: {}}
  expect: {denied: too large}
`
	path := filepath.Join(dir, "test-size.yaml")
	table, err := os.ReadFile(path)
	if diff := cmp.Diff(want, string(table)); err != nil || diff != "" {
		t.Errorf("the table (-want +got): %v\n%s", err, diff)
	}
	report := run(t, policy.Options{Paths: []string{path}, Inputs: -1})
	if report.Summary != "partial: 2 of 2 cases and 1 of 2 policies checked" { // exec has no case
		t.Error(text(report))
	}
	if log := initTables(t, policy.InitOptions{Dir: dir}); !strings.Contains(log, "skipped size: it has a table") {
		t.Errorf("the second time:\n%s", log)
	}
}

func TestInitDefinitions(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(writeFiles(t, map[string]string{
		"crd/bases/disks.yaml": definition + `            required: [class]
            properties:
              class:
                type: string
                x-kubernetes-validations:
                - {rule: "self.matches('^[A-Z]{3}-[0-9]$') || self == 'none'", message: unknown class}
                - {rule: self == oldSelf}`,
		"crd/patches/disks.yaml": "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: disks.example.com}}",
		"samples/disk.yaml":      disk("class: SSD-1"),
	}), "crd")
	initTables(t, policy.InitOptions{Dir: dir, Definitions: true})
	table, _ := os.ReadFile(filepath.Join(dir, "bases", "test.yaml"))
	report := run(t, policy.Options{Paths: []string{dir}, Definitions: true, CoverageMin: 75, Inputs: -1})
	if report.Verdict != reports.VerdictPassed || len(report.Cases) != 3 || !strings.Contains(string(table), "SSD-1") {
		t.Errorf("want three cases from the sample:\n%s%s", table, text(report))
	}
}
