package policy_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

// In these manifests, <<wrong|||right>> marks a mistake and its correction.
const (
	validating = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: p}
spec:
  matchConstraints:
    resourceRules:
`
	mutating = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: p}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
`
	crd = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: disks.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Disk, plural: disks}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
`
	// afterStatus fails in each update of a started object without a lane.
	afterStatus = crd + `            properties: {lane: {type: string}}
          status: {type: object, properties: {started: {type: boolean}}}
        x-kubernetes-validations:
        - rule: >-
            !has(oldSelf.status) || !has(oldSelf.status.started) ||
            <<self.spec.lane == oldSelf.spec.lane|||self.spec == oldSelf.spec>>
    subresources: {status: {}}`
	forPods       = `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}` + "\n"
	forConfigMaps = `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}` + "\n"
)

// version returns the wrong or the right version of a text.
func version(text string, isRight bool) string {
	before, rest, found := strings.Cut(text, "<<")
	if !found {
		return text
	}
	wrong, rest, _ := strings.Cut(rest, "|||")
	right, rest, _ := strings.Cut(rest, ">>")
	if isRight {
		return before + right + version(rest, isRight)
	}
	return before + wrong + version(rest, isRight)
}

func pod(metadata, container string) string {
	return "{apiVersion: v1, kind: Pod, metadata: {" + metadata + "}, spec: {containers: [{name: a, " + container +
		"}]}}"
}

func configMap(data string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {" + data + "}}"
}

func disk(spec string) string {
	return "{apiVersion: example.com/v1, kind: Disk, metadata: {name: a}, spec: {" + spec + "}}"
}

func deployment(replicas string) string {
	return "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {replicas: " + replicas +
		", selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}"
}

var mistakes = map[string]struct {
	manifest, good, bad string
	// want has the line, the rule and a part of the message of each warning.
	want []string
}{
	"misspelled field": {
		manifest: validating + forPods + `    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}
  validations:
  - expression: object.kind != 'Pod' || !has(object.spec.hostNetwork)
  - expression: object.kind == 'Pod' || !has(object.spec.template.spec.<<hostNetwrok|||hostNetwork>>)`,
		good: pod("name: a", "image: a"),
		want: []string{"11 policy.types undefined field 'hostNetwrok'"},
	},
	"misspelled field in a variable": {
		manifest: validating + forConfigMaps + `  variables: [{name: a, expression: has(object.<<imutable|||immutable>>)}]
  validations: [{expression: "!variables.a"}]`,
		good: configMap(""),
		want: []string{"8 policy.types undefined field 'imutable'"},
	},
	"misspelled field in a mutation": {
		manifest: mutating + forConfigMaps + `  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "has(object.<<date|||data>>) ? [JSONPatch{op: 'add', path: '/data/c', value: 'd'}] : []"}`,
		good: configMap("a: b"),
		want: []string{"11 policy.types undefined field 'date'"},
	},
	"misspelled field after a sum of lists": {
		manifest: validating + forPods + `  validations:
  - expression: (object.spec.containers + object.spec.?initContainers.orValue([])).map(c, [c][0]).all(c, !has(c.<<tyy|||tty>>))`,
		good: pod("name: a", "image: a"),
		want: []string{"9 policy.types undefined field 'tyy'"},
	},
	"patch without a parent": {
		manifest: mutating + forConfigMaps + `  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "<<|||!has(object.data) ? [] : >>[JSONPatch{op: 'add', path: '/data/c', value: 'd'}]"}`,
		good: configMap("a: b"),
		want: []string{"11 policy.error add operation does not apply"},
	},
	"an insertion each time": {
		manifest: mutating + forConfigMaps + `  matchConditions: [{name: a, expression: "object.?data.a.orValue('')<<.contains||| == >>('a/b')"}]
  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/data/a', value: object.data.a.replace('a/', 'a/bin/')}]"}`,
		good: configMap("a: a/b"),
		want: []string{`12 policy.idempotent to "a/bin/bin/b"`},
	},
	"an optional field that no object can omit": {
		manifest: crd + `            x-kubernetes-validations: [{rule: "<<|||!has(self.size) || >>self.size >= 1"}]
            properties: {size: {type: integer}}`,
		good: disk("size: 1"),
		want: []string{"19 policy.error no such key: size"},
	},
	"a pattern that names what cannot be parsed": {
		manifest: crd + `            properties:
              ttl:
                type: string
                pattern: ^([0-9]{1,2}[ms]|[Nn]ever)$
                x-kubernetes-validations: [{rule: "<<|||self in ['Never', 'never'] || >>duration(self) >= duration('1m')"}]`,
		good: disk("ttl: 5m"),
		want: []string{"23 policy.error type conversion error"},
	},
	"an item that would be skipped": {
		manifest: validating + forPods + `  validations:
  - expression: object.spec.containers.filter(c, <<|||has(c.ports) && >>c.ports.all(p, p.containerPort < 1024)).size() == 0`,
		good: pod("name: a", "image: a, ports: [{containerPort: 8080}]"),
		want: []string{"9 policy.error no such key: ports"},
	},
	"misspelled resource": {
		manifest: validating + `    - apiGroups: ["", <<batch|||apps>>]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [<<configmap|||configmaps>>, deployments]
    - {apiGroups: [other.example.com], apiVersions: [v1], operations: [CREATE], resources: [services]}
  validations: [{expression: "object.metadata.name != 'b'"}]`,
		good: configMap(""),
		want: []string{`10 policy.resources did you mean "configmaps"?`,
			`10 policy.resources is in group "apps", version v1`},
	},
	"resource in another group": {
		manifest: validating + forPods + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [<<cronjobs|||pods>>]}
  validations: [{expression: "object.metadata.name != 'b'"}]`,
		good: pod("name: a", "image: a"),
		want: []string{`8 policy.resources is in group "batch"`},
	},
	"missing has": {
		manifest: validating + forConfigMaps + `  variables:
  - {name: color, expression: "<<object.data.color|||object.?data.?color.orValue('')>>"}
  validations: [{expression: "variables.color != 'red'"}]`,
		good: configMap("color: blue"), bad: configMap("color: red"),
		want: []string{"9 policy.error the request is rejected with this error: no such key"},
	},
	"no update": {
		manifest: validating + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE<<|||, UPDATE>>], resources: [pods]}
  validations: [{expression: "has(object.metadata.labels) && 'team' in object.metadata.labels"}]`,
		good: pod("name: a, labels: {team: a}", "image: a"), bad: pod("name: a", "image: a"),
		want: []string{"8 policy.bypass an update can make the same change later"},
	},
	"other containers": {
		manifest: validating + forPods + `    - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods/<<binding|||ephemeralcontainers>>]}
  validations:
  - expression: >-
      (object.spec.containers<<||| + object.spec.?initContainers.orValue([])>>).all(c, c.image.startsWith('ok/')) &&
      object.spec.?ephemeralContainers.orValue([]).all(c, c.image.startsWith('ok/'))`,
		good: pod("name: a", "image: ok/a"), bad: pod("name: a", "image: evil/a"),
		want: []string{"11 policy.bypass allows it in an init container", "11 policy.bypass kubectl debug"},
	},
	"scale": {
		manifest: validating + `    - {apiGroups: [apps], apiVersions: [v1], operations: ["*"], resources: [deployments<<|||, deployments/scale>>]}
  validations: [{expression: "object == null || object.spec.?replicas.orValue(0) < 5"}]`,
		good: deployment("1"),
		want: []string{"8 policy.bypass kubectl scale"},
	},
	"cost": {
		manifest: validating + forConfigMaps + `  validations:
  - expression: "!has(object.data) || object.data.all(a, <<object.data.all(b, a == b || object.data[a] != object.data[b])|||a != 'b'>>)"`,
		good: configMap("a: one"),
		want: []string{"9 policy.cost if data has 500 entries"},
	},
	"undeletable": {
		manifest: validating + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE<<, DELETE|||>>], resources: [configmaps]}
  validations: [{expression: "has((object == null ? oldObject : object).data)"}]`,
		good: configMap("a: b"), bad: configMap(""),
		want: []string{"8 policy.removable nobody can delete"},
	},
	"not idempotent": {
		manifest: mutating + forConfigMaps + `  matchConditions: [{name: a, expression: "has(object.data) && has(object.data.a)<<||| && !object.data.a.endsWith('!')>>"}]
  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "[JSONPatch{op: 'replace', path: '/data/a', value: object.data.a + '!'}]"}`,
		good: configMap("a: b"),
		want: []string{`12 policy.idempotent data.a changes from "b!" to "b!!"`},
	},
	"invalid result": {
		manifest: mutating + forConfigMaps + `  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: "Object{metadata: Object.metadata{<<labels|||annotations>>: {'name': object.metadata.?name.orValue('')}}}"`,
		good: configMap("a: b"),
		want: []string{"12 policy.valid-result must be no more than 63"},
	},
	"rule without has": {
		manifest: crd + `            x-kubernetes-validations: [{rule: "<<|||!has(self.size) || >>self.size < 10"}]
            properties: {size: {type: integer}}`,
		good: disk("size: 1"), bad: disk("size: 10"),
		want: []string{"19 policy.error no such key: size"},
	},
	"rule for objects with a status": {
		manifest: afterStatus, good: disk(""),
		want: []string{"23 policy.error no such key: lane"},
	},
	"copies of a rule": {
		manifest: crd + `            properties:
              a: &limit
                type: object
                properties: {low: {type: integer}, high: {type: integer}}
                x-kubernetes-validations: [{rule: "<<|||!has(self.low) || >>self.low < 9"}, {rule: "<<|||!has(self.low) || >>self.low != 3"}]
              b: *limit`,
		good: disk(""),
		want: []string{"23 policy.error no such key: low; the expression: self.low < 9"},
	},
	"match condition without has": {
		manifest: validating + forConfigMaps + `  matchConditions:
  - {name: prefix, expression: "object.metadata.name.startsWith('backup-')"}
  - {name: owner, expression: "object.metadata.<<labels['owner']|||?labels['owner'].orValue('')>> == 'backup'"}
  validations: [{expression: "object.metadata.name != 'backup-b'"}]`,
		good: strings.Replace(configMap(""), "name: a", "name: backup-a, labels: {owner: backup}", 1),
		want: []string{"10 policy.error no such key"},
	},
	"immutable field": {
		manifest: crd + `            x-kubernetes-validations: [{rule: "<<true|||!has(oldSelf.class) || has(self.class)>>"}]
            properties:
              class: {type: string, x-kubernetes-validations: [{rule: self == oldSelf}]}`,
		good: disk("class: fast"),
		want: []string{"21 policy.immutable users can remove spec.class and add it again"},
	},
	"rule in one version": {
		manifest: crd + `            properties: {size: {type: integer, x-kubernetes-validations: &rules [{rule: self < 10}]}}
  - name: v2
    served: true
    storage: false
    schema:
      openAPIV3Schema:
        type: object
        properties: {spec: {type: object, properties: {size: {type: integer<<|||, x-kubernetes-validations: *rules>>}}}}`,
		good: disk("size: 1"),
		want: []string{"19 policy.bypass the same object in version v2"},
	},
}

// TestMistakes checks that each mistake gets its warnings, and that its correction gets none. The case of a
// warning must fail with the mistake, and pass with the correction.
func TestMistakes(t *testing.T) {
	t.Parallel()
	for name, tt := range mistakes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := policy.Options{CRDs: strings.HasPrefix(tt.manifest, crd), Bind: true,
				Reporting: reports.Reporting{Strict: true}}
			table := "cases:\n- {name: good, create: " + tt.good + "}\n"
			if outcome := map[bool]string{false: "denied", true: "invalid"}[options.CRDs]; tt.bad != "" {
				table += "- {name: bad, create: " + tt.bad + ", expect: " + outcome + "}\n"
			}
			test := func(isRight bool, table string) reports.Report {
				options.Paths = []string{writeFiles(t, map[string]string{
					"manifest.yaml": version(tt.manifest, isRight), "test.yaml": table,
				})}
				return run(t, options)
			}
			report := test(false, table)
			warnings, rows := warningsOf(report), ""
			if failedCases(report) > 0 || report.Verdict != reports.VerdictFailed ||
				len(warnings) != len(tt.want) {
				t.Fatalf("want only %d warnings, got:\n%s", len(tt.want), text(report))
			}
			for _, want := range tt.want {
				if !hasWarning(warnings, want) {
					t.Errorf("want the warning %q, got:\n%s", want, text(report))
				}
			}
			count := 0
			for _, warning := range warnings {
				if len(warning.Evidence) > 0 && strings.HasPrefix(warning.Evidence[0].Title, "a case") {
					rows, count = rows+warning.Evidence[0].Text, count+1
				}
			}
			corrected := test(true, table+rows)
			if corrected.Verdict != reports.VerdictPassed || slices.Contains(corrected.Statistics, "0 generated requests") {
				t.Errorf("with the correction:\n%s", text(corrected))
			}
			options.Inputs = -1
			if count > 0 {
				if pasted := test(false, table+rows); failedCases(pasted) != count {
					t.Errorf("want that the cases fail:\n%s%s", rows, text(pasted))
				}
			}
		})
	}
}

func hasWarning(warnings []reports.Finding, want string) bool {
	parts := strings.SplitN(want, " ", 3)
	return slices.ContainsFunc(warnings, func(w reports.Finding) bool {
		return filepath.Base(w.Position.File) == "manifest.yaml" && strconv.Itoa(w.Position.Line) == parts[0] &&
			w.Rule == parts[1] && strings.Contains(w.Message, parts[2])
	})
}

func failedCases(report reports.Report) int {
	var counts reports.CaseCounts
	for _, c := range report.Cases {
		counts.Add(c.Outcome)
	}
	return counts.Fail
}

// TestErrorInCase checks an error that failurePolicy hides from a case.
func TestErrorInCase(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{
		"manifest.yaml": validating + forConfigMaps +
			"  failurePolicy: Ignore\n  validations: [{expression: object.data.a == 'b'}]",
		"test.yaml": "bind: true\ncases:\n- {name: b, create: " + configMap("a: b") + "}\n- {name: c, create: " +
			configMap("a: c") +
			", expect: denied}\n- {name: empty, create: " + configMap("") + "}",
	})
	report := run(t, policy.Options{Paths: []string{dir}, Inputs: -1})
	const want = "9 policy.error fails in the case empty, so the request passes unchecked: no such key: data"
	if covered, _ := reports.Covered(report.Coverage); covered > 0 || !hasWarning(warningsOf(report), want) ||
		report.ExitStatus != 0 {
		t.Errorf("want no coverage and the warning %q, got:\n%s", want, text(report))
	}
}

// TestPoliciesWithOneName checks that each of them has a warning with its own key.
func TestPoliciesWithOneName(t *testing.T) {
	t.Parallel()
	mistake, files := mistakes["no update"], map[string]string{}
	for _, dir := range []string{"a/", "b/"} {
		files[dir+"manifest.yaml"] = strings.Replace(version(mistake.manifest, false), `labels"`, `labels && '`+dir+`' != ''"`, 1)
		files[dir+"test.yaml"] = "cases: [{name: a, create: " + mistake.good + "}]"
	}
	report := run(t, policy.Options{Paths: []string{writeFiles(t, files)}, Bind: true})
	if got := warningsOf(report); len(got) != 2 || got[0].Key == got[1].Key {
		t.Errorf("want two keys, got:\n%s", text(report))
	}
}

func TestBindingWithoutPolicy(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{
		"manifest.yaml": validating + forConfigMaps + `  validations: [{expression: "true"}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: b},
  spec: {policyName: misspelled, validationActions: [Deny]}}`,
		"test.yaml": "cases: [{name: a, create: " + configMap("") + "}]",
	})
	report := run(t, policy.Options{Paths: []string{dir}, Bind: true, Inputs: -1})
	const want = "names the policy misspelled, which is not among the manifests, and p has no binding"
	if !hasWarning(report.Findings, "11 policy.binding "+want) {
		t.Errorf("want a warning, got:\n%s", text(report))
	}
	if err := os.Remove(filepath.Join(dir, "test.yaml")); err != nil {
		t.Fatal(err)
	}
	if log := initTables(t, policy.InitOptions{Dir: dir}); !strings.Contains(log, want) ||
		strings.Contains(log, "wrote") {
		t.Errorf("want that Init writes no table, got:\n%s", log)
	}
}

// TestExpressionsWithoutEffect checks that they are one gap, which a baseline accepts one by one.
func TestExpressionsWithoutEffect(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{
		"manifest.yaml": validating + forPods + `  validations: [{expression: "object.metadata.name != 'a' || object.metadata.name != 'b'"}]
---
` + mutating + forPods + `  mutations:
  - patchType: ApplyConfiguration # the field has a default
    applyConfiguration:
      expression: >-
        Object{spec: Object.spec{containers: object.spec.containers.filter(c, !has(c.imagePullPolicy)).map(c,
          Object.spec.containers{name: c.name, imagePullPolicy: 'Always'})}}
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'team': 'none'}}}"}`,
		"test.yaml": "cases: [{name: a, create: " + pod("name: a", "image: a") + "}]",
	})
	report := run(t, policy.Options{Paths: []string{dir}, Bind: true})
	if len(report.Gaps) != 2 || !strings.Contains(text(report), "NOT CHECKED 2 expressions: p validations[0], p mutations[0]\n") {
		t.Errorf("want two expressions, got:\n%s", text(report))
	}
	want := []string{"spec.mutations[1].applyConfiguration.expression"}
	if got := report.Cases[0].Decided[0].Expressions; !slices.Equal(got, want) {
		t.Errorf("the object is changed by %q, want %q", got, want)
	}
}

func TestBaseline(t *testing.T) {
	t.Parallel()
	mistake := mistakes["no update"]
	dir := writeFiles(t, map[string]string{
		"manifest.yaml": version(mistake.manifest, false),
		"test.yaml":     "cases: [{name: a, create: " + mistake.good + "}]",
		"baseline":      "- key: policy.cost p gone\n",
	})
	options := policy.Options{Paths: []string{dir}, Bind: true,
		Reporting: reports.Reporting{Strict: true, Baseline: filepath.Join(dir, "baseline")}}
	if got := text(run(t, options)); !strings.Contains(got, "no longer occurs: policy.cost p gone") ||
		!strings.Contains(got, "\nfailed: ") {
		t.Errorf("with another warning in the baseline:\n%s", got)
	}
	options.WriteBaseline = true
	run(t, options)
	written, err := os.ReadFile(options.Baseline)
	_, keys, _ := strings.Cut(string(written), "\n- ")
	if diff := cmp.Diff("key: policy.bypass p update\n", keys); err != nil || diff != "" {
		t.Errorf("the baseline (-want +got): %v\n%s", err, diff)
	}
	options.WriteBaseline = false
	report := run(t, options)
	if report.Verdict != reports.VerdictPassed || !strings.Contains(report.Summary, " 1 accepted by the baseline") {
		t.Errorf("with the written baseline:\n%s", text(report))
	}
}

func TestCRDsThatNeedMore(t *testing.T) {
	t.Parallel()
	const second = `            properties: {size: {type: integer}}
  - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object, properties: {bytes: {type: integer}}}}}
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: {caBundle: cGxhY2Vob2xkZXI=, service: {namespace: a, name: b}}`
	for name, tt := range map[string]struct {
		manifest string
		want     []string
	}{
		"conversion": {crd + second, []string{"1 of 1 case and", "manifest.yaml:25: ", "InvalidCABundle",
			"NOT CHECKED webhook disks.example.com (conversion)"}},
		"conflict": {crd + "---\n" + strings.ReplaceAll(crd, "disks", "drives"),
			[]string{"manifest.yaml:20: the CRD is not served: "}},
	} {
		got := text(run(t, policy.Options{CRDs: true, Paths: []string{writeFiles(t, map[string]string{
			"manifest.yaml": tt.manifest,
			"test.yaml": "cases: [{name: a, create: {apiVersion: example.com/v2, kind: Disk, metadata: {name: a}, bytes: 1}, " +
				"expect: {stored: {bytes: 1}}}]",
		})}}))
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in\n%s", name, want, got)
			}
		}
	}
}

// TestNotes checks what is true, but is no warning.
func TestNotes(t *testing.T) {
	t.Parallel()
	optionalSpec := strings.Replace(crd, "required: [spec]", "required: []", 1)
	for name, tt := range map[string]struct {
		manifest, row string
		// want has the line, the rule and a part of the message of each note.
		want []string
	}{
		"optional spec, and an ugly message": {
			manifest: optionalSpec + `            required: [zone, size]
            x-kubernetes-validations: [{rule: "self.size < 10 || size(self.reason) > 0"}]
            properties:
              zone: {type: string, maxLength: 9, x-kubernetes-validations: [{rule: self == oldSelf}]}
              size: {type: integer, x-kubernetes-validations: [{rule: self == oldSelf}]}
              reason: {type: string, maxLength: 9}`,
			row:  "create: " + disk("zone: a, size: 1"),
			want: []string{"20 policy.error no such key: reason", "17 policy.immutable spec is optional"},
		},
		"a string that is no number": {
			manifest: crd + "            properties: {size: {type: string, x-kubernetes-validations: [{rule: int(self) > 0}]}}",
			row:      "create: " + disk("size: '1'"),
			want:     []string{"19 policy.error type conversion error"},
		},
		"a field that the type check lacks": {
			manifest: validating + forPods + `  validations: [{expression: "object.spec.containers.all(c, has(c.resources.limits))"}]`,
			row:      "create: " + pod("name: a", "image: a, resources: {limits: {cpu: '1'}}"),
		},
		"objects that only one user may touch": {
			manifest: validating + strings.Replace(forConfigMaps, "UPDATE", "UPDATE, DELETE", 1) + `  validations:
  - expression: >-
      request.userInfo.username == 'admin' || !has((object == null ? oldObject : object).data)`,
			row: "create: " + configMap("a: b") + ", user: {name: guest}, expect: denied",
		},
		"a user with extra": {
			manifest: validating + forConfigMaps + `  matchConditions: [{name: a, expression: "request.userInfo.username == 'agent'"}]
  variables: [{name: zone, expression: "request.userInfo.?extra[?'example.com/zone'][0].orValue('')"}]
  validations:
  - expression: variables.zone != ''
  - expression: object.data.zone == variables.zone`,
			row:  "create: " + configMap("zone: north") + ", user: {name: agent, extra: {example.com/zone: [north]}}",
			want: []string{"12 policy.error no such key"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			table := "cases: [{name: a, " + tt.row + "}]"
			dir := writeFiles(t, map[string]string{"manifest.yaml": tt.manifest, "test.yaml": table})
			isCRD := strings.Contains(tt.manifest, "kind: CustomResourceDefinition")
			report := run(t, policy.Options{Paths: []string{dir}, CRDs: isCRD, Bind: true,
				Reporting: reports.Reporting{Strict: true}})
			notes := slices.DeleteFunc(report.Findings, func(f reports.Finding) bool { return f.Rule == "policy.coverage" })
			isMissing := func(want string) bool { return !hasWarning(notes, want) }
			if report.Verdict != reports.VerdictPassed || len(notes) != len(tt.want) ||
				slices.ContainsFunc(tt.want, isMissing) {
				t.Errorf("want only the notes %q, got %s and:\n%+v", tt.want, report.Summary, notes)
			}
			for _, note := range notes {
				if row := note.Evidence[0].Text; strings.Contains(row, "expect: allowed") {
					t.Errorf("the case expects that a wrong request is allowed:\n%s", row)
				}
			}
		})
	}
}

func TestSkipped(t *testing.T) {
	t.Parallel()
	manifest := validating + forConfigMaps + `  matchConditions: [{name: a, expression: has(object.data)}]
  validations: [{expression: "true"}]`
	for row, want := range map[string]string{
		configMap("") + ", expect: skipped":          "passed: ",
		configMap("") + ", expect: {skipped: p}":     "passed: ",
		configMap("") + ", expect: {skipped: other}": `no bound policy with the name "other"`,
		configMap("a: b") + ", expect: skipped":      "the policy p applies to the request",
		configMap(""):                                "NOTE policy.not-applied",
	} {
		table := "cases: [{name: a, create: " + row + "}, {name: b, create: " + configMap("a: b") + "}]"
		dir := writeFiles(t, map[string]string{"manifest.yaml": manifest, "test.yaml": "bind: true\n" + table})
		got := text(runCases(t, dir))
		if !strings.Contains(got, want) || strings.Contains(row, "expect") && strings.Contains(got, "not-applied") {
			t.Errorf("%s: want %q in:\n%s", row, want, got)
		}
	}
}
