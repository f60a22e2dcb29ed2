package policy_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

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
			warnings, entries := warningsOf(report), ""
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
					entries, count = entries+warning.Evidence[0].Text, count+1
				}
			}
			corrected := test(true, table+entries)
			if corrected.Verdict != reports.VerdictPassed || slices.Contains(corrected.Statistics, "0 generated requests") {
				t.Errorf("with the correction:\n%s", text(corrected))
			}
			options.Inputs = -1
			if count > 0 {
				if pasted := test(false, table+entries); failedCases(pasted) != count {
					t.Errorf("want that the cases fail:\n%s%s", entries, text(pasted))
				}
			}
		})
	}
}
