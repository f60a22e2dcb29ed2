package policy_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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
		"definitions/disks.yaml": crd + "            properties: {size: {type: integer}}",
	}
	dir := writeFiles(t, files)
	log := initTables(t, policy.InitOptions{Dir: dir})
	for _, want := range []string{"objects: package.yml, tests.json.", "broken.yaml:", "skipped exec",
		"wrote tests/size.yaml", "error: some manifests are invalid"} {
		if !strings.Contains(log, want) {
			t.Errorf("want %q in the log:\n%s", want, log)
		}
	}
	const want = `title: The policy size
manifests: [../policies.yaml#size, ../definitions/disks.yaml]
bind: true
namespace: {labels: {env: production}}
setup: [{apiVersion: v1, data: {max: "1"}, kind: ConfigMap, metadata: {name: params}}]
cases:
- name: disk-allowed
  create: {apiVersion: example.com/v1, kind: Disk, metadata: {name: sample}, spec: {size: 1}}
  expect: allowed
# policies.yaml:19: has(object.spec.size) && object.spec.size <= int(params.data.max)
- name: without-size
  create: {apiVersion: example.com/v1, kind: Disk, metadata: {name: sample}, spec: {}}
  expect: {denied: too large}
- name: size-1
  create: {apiVersion: example.com/v1, kind: Disk, metadata: {name: sample}, spec: {size: 1}}
  expect: allowed
`
	path := filepath.Join(dir, "tests", "size.yaml")
	table, err := os.ReadFile(path)
	if diff := cmp.Diff(want, string(table)); err != nil || diff != "" {
		t.Errorf("the table (-want +got): %v\n%s", err, diff)
	}
	report := run(t, policy.Options{Paths: []string{path}, Inputs: -1})
	if report.Summary != "partial: 1 gap; checked 3 of 3 cases and 1 of 2 policies (a selection: --inputs 0)" {
		t.Error(text(report))
	}
	if log := initTables(t, policy.InitOptions{Dir: dir}); !strings.Contains(log, "skipped size: it has the table") {
		t.Errorf("the second time:\n%s", log)
	}
}

func TestInitCRDs(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(writeFiles(t, map[string]string{
		"crd/bases/disks.yaml": crd + `            required: [class]
            properties:
              class:
                type: string
                x-kubernetes-validations:
                - {rule: "self.matches('^[A-Z]{3}-[0-9]$') || self == 'none'", message: unknown class}
                - {rule: self == oldSelf}`,
		"crd/patches/disks.yaml": "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: disks.example.com}}",
		"samples/disk.yaml":      disk("class: SSD-1"),
	}), "crd")
	initTables(t, policy.InitOptions{Dir: dir, CRDs: true})
	table, _ := os.ReadFile(filepath.Join(dir, "tests", "disks.example.com.yaml"))
	report := run(t, policy.Options{Paths: []string{dir}, CRDs: true, CoverageMin: 100, Inputs: -1})
	if report.Verdict != reports.VerdictPassed || len(report.Cases) != 6 || !strings.Contains(string(table), "SSD-1") {
		t.Errorf("want six cases from the sample:\n%s%s", table, text(report))
	}
}

// TestInitFindsCases checks that a table has a case for each expression, that it passes, and that Init writes
// the same again.
func TestInitFindsCases(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		manifest, samples string
		// want are parts of the log, of the table, or of the output of Test.
		want []string
	}{
		"a namespace by its name": {
			manifest: validating + forConfigMaps + `    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: payments, a: b}}
  validations: [{expression: "object.metadata.name != 'settings'"}]`,
			want: []string{"metadata: {name: settings, namespace: payments}"},
		},
		"a field that conflicts with another one": {
			manifest: validating + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  validations: [{expression: "object.spec.containers.all(c, !c.?securityContext.?privileged.orValue(false))"}]`,
			want: []string{"securityContext: {privileged: true}"},
		},
		"one user": {
			manifest: validating + forConfigMaps + `  matchConditions: [{name: a, expression: "request.userInfo.username == 'agent'"}]
  validations:
  - expression: "'example.com/zone' in request.userInfo.?extra.orValue({})"
  - expression: "!('guests' in request.userInfo.groups)"`,
			want: []string{"expect: skipped", "groups: [guests]", "example.com/zone"},
		},
		"params and the namespace": {
			manifest: validating + forPods + `  paramKind: {apiVersion: v1, kind: ConfigMap}
  validations:
  - expression: params.data.mode == 'open'
  - expression: namespaceObject.metadata.?labels.frozen.orValue('') != 'yes'`,
			want: []string{"{delete: {apiVersion: v1, kind: ConfigMap", `frozen: "yes"`},
		},
		"other params than those of the manifests": {
			manifest: validating + forPods + `  paramKind: {apiVersion: v1, kind: ConfigMap}
  validations: [{expression: "params.data.mode == 'open'"}]
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: default}, data: {mode: open}}`,
			want: []string{"mode: OPEN"},
		},
		"a value that is the namespace": {
			manifest: validating + forConfigMaps +
				`  validations: [{expression: "object.?data.a.orValue('') == object.metadata.namespace"}]`,
			want: []string{"a: '${namespace}'"},
		},
		"a mutation that sets a required field": {
			manifest: mutating + `    - {apiGroups: [example.com], apiVersions: [v1], operations: [CREATE], resources: [disks]}
  mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{spec: Object.spec{size: 5}}"}}]
---
` + crd + "            required: [size]\n            properties: {size: {type: integer}}",
			want: []string{"expect: {object: {spec: {size: 5}}}"},
		},
		"an error in a mutating policy": {
			manifest: mutating + forConfigMaps + `  matchConditions:
  - {name: prefix, expression: "object.metadata.?name.orValue('').startsWith('backup-')"}
  - {name: owner, expression: "object.metadata.labels['owner'] == 'backup'"}
  mutations:
  - {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/data', value: {'note': 'kept'}}]"}}`,
			want: []string{"expect: {object: {data: {note: kept}}}", "WARN policy.error p", "manifest.yaml:11: "},
		},
		"a mutation that reads the user": {
			manifest: mutating + forConfigMaps + `  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'by': request.userInfo.username}}}"}`,
			want: []string{"by: admin"},
		},
		"a label that must exist, and a Secret": {
			manifest: validating + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [secrets]}
  validations: [{expression: "object.metadata.labels['env'] != 'prod'", messageExpression: string(object.data.key)}]`,
			samples: "{apiVersion: v1, kind: Secret, metadata: {name: a, labels: {env: prod}}, data: {key: c2VjcmV0LXZhbHVl}}",
			want:    []string{"secret-allowed", "the sample a is rejected: "},
		},
		"a rejected sample": {
			manifest: crd + `            properties:
              cache:
                type: object
                x-kubernetes-validations: [{rule: "!self.shared || has(self.pool)"}]
                properties: {shared: {type: boolean}, pool: {type: string}}`,
			samples: disk("") + "\n---\n" + strings.Replace(disk("cache: {}"), "name: a", "name: b", 1),
			want: []string{
				"the sample b is rejected: ", "create: ../../samples/all.yaml#a", "WARN policy.error", "manifest.yaml:22: ",
			},
		},
		"an update of an object with a status": {
			manifest: version(afterStatus, true),
			want:     []string{"status: {started: true}"},
		},
		"lists, patterns and unions": {
			manifest: crd + `            x-kubernetes-validations:
            - {rule: "(self.type == 'Range') == has(self.range)"}
            required: [type]
            properties:
              type: {type: string, enum: [Plain, Range]}
              range:
                type: object
                required: [low, high]
                properties: {low: {type: integer}, high: {type: integer}}
                x-kubernetes-validations: [{rule: self.low < self.high}]
              hosts:
                type: array
                maxItems: 5
                items: {type: string, maxLength: 20, x-kubernetes-validations: [{rule: "self.matches('^[a-z]+[.]com$')"}]}
                x-kubernetes-validations: [{rule: "self.all(a, self.exists_one(b, a == b))"}, {rule: size(self) < 3}]`,
			want: []string{"hosts: [a.com, a.com]", "range: {high: 1, low: 1}, type: Range"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := writeFiles(t, map[string]string{"rules/manifest.yaml": tt.manifest, "samples/all.yaml": tt.samples})
			o := policy.InitOptions{Dir: filepath.Join(dir, "rules")}
			o.CRDs = strings.HasPrefix(tt.manifest, crd)
			write := func() string {
				log := initTables(t, o)
				paths, _ := filepath.Glob(filepath.Join(o.Dir, "tests", "*"))
				table, err := os.ReadFile(append(paths, "")[0])
				if err != nil {
					t.Fatal(err, log)
				}
				return log + "\n\n" + string(table)
			}
			first := write()
			report := run(t, policy.Options{Paths: o.TestPaths(), CRDs: o.CRDs})
			got := first + text(report)
			isMissing := func(want string) bool { return !strings.Contains(got, want) }
			if report.Verdict != reports.VerdictPassed || strings.Contains(got, "# Add a") ||
				slices.ContainsFunc(tt.want, isMissing) {
				t.Errorf("want a case for each expression, and %q in:\n%s", tt.want, got)
			}
			if strings.Contains(got, "c2VjcmV0LXZhbHVl") {
				t.Errorf("the value of a Secret is shown:\n%s", got)
			}
			if err := os.RemoveAll(filepath.Join(o.Dir, "tests")); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(first, write()); diff != "" {
				t.Errorf("the second table differs (-first +second):\n%s", diff)
			}
		})
	}
}

// TestInitWithoutCase checks that the log has the answer to the requests.
func TestInitWithoutCase(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{
		"policy.yaml": validating + forConfigMaps + "  validations: [{expression: object.spec.size > 0}]",
	})
	var log string
	err := policy.Init(t.Context(), policy.InitOptions{Dir: dir, Log: func(line string) { log += line }})
	if !errors.As(err, new(*reports.InputError)) || !strings.Contains(log, "resulted in error: no such key: spec") {
		t.Errorf("got %v and the log %q", err, log)
	}
}

// FuzzInit checks that the table for a policy with any literal can be read, and passes.
func FuzzInit(f *testing.F) {
	for _, text := range []string{"\x7f", "no", "${a}", "a\n---\n\n", "\u0085\ufeff", "4711"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		literal := strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\r", `\r`).Replace(strings.ToValidUTF8(text, ""))
		dir := writeFiles(t, map[string]string{"policy.yaml": fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: a}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}
  validations: [{message: wrong, expression: %+q}]
`, "!has(object.data) || !('a' in object.data) || object.data.a != '''"+literal+"'''")})
		initTables(t, policy.InitOptions{Dir: dir})
		if report := runCases(t, dir); report.ExitStatus != 0 || len(report.Cases) < 2 {
			t.Errorf("got %q, want an allowed and a denied case that pass", report.Summary)
		}
	})
}
