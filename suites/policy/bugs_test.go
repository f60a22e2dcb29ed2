package policy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

var bugs = map[string]struct {
	// good is an object that the corrected manifest allows.
	manifest, good string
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
	"removed version": {
		manifest: strings.Replace(validating, "/v1", "/<<v1beta1|||v1>>", 1) + forConfigMaps +
			`  validations: [{expression: "object.metadata.name != 'b'"}]`,
		good: configMap(""),
		want: []string{"1 policy.served ValidatingAdmissionPolicy in admissionregistration.k8s.io/v1beta1"},
	},
	"removed version of a binding": {
		manifest: validating + forConfigMaps + `  validations: [{expression: "object.metadata.name != 'b'"}]
---
apiVersion: admissionregistration.k8s.io/<<v1alpha1|||v1>>
kind: ValidatingAdmissionPolicyBinding
metadata: {name: p}
spec: {policyName: p, validationActions: [Deny]}`,
		good: configMap(""),
		want: []string{"10 policy.served ValidatingAdmissionPolicyBinding in admissionregistration.k8s.io/v1alpha1"},
	},
	"wrong operand": {
		manifest: validating + forConfigMaps + `  validations: [{expression: "!has(object.data) || object.data.a > <<1|||'1'>>"}]`,
		good:     configMap(""),
		want:     []string{"8 policy.types found no matching overload"},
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
	"misspelled field that the type check lacks": {
		manifest: validating + forPods + `  validations: [{expression: "object.spec.containers.all(c, !has(c.resources.<<limit|||limits>>))"}]`,
		good:     pod("name: a", "image: a"),
		want:     []string{"8 policy.types undefined field 'limit'"},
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
		good: configMap(""),
		want: []string{"11 policy.error add operation does not apply"},
	},
	"a pattern that names what cannot be parsed": {
		manifest: crd + `            properties:
              ttl:
                type: string
                pattern: ^([0-9]{1,2}[ms]|[Nn]ever)$
                x-kubernetes-validations: [{rule: "<<|||self in ['Never', 'never'] || >>duration(self) >= duration('1m')"}]`,
		good: disk("ttl: never"),
		want: []string{"23 policy.error type conversion error"},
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
			`10 policy.resources exists only in group "apps", version v1`},
	},
	"resource in another group": {
		manifest: validating + forPods + `    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [<<cronjobs|||pods>>]}
  validations: [{expression: "object.metadata.name != 'b'"}]`,
		good: pod("name: a", "image: a"),
		want: []string{`8 policy.resources exists only in group "batch"`},
	},
	"missing has": {
		manifest: validating + forConfigMaps + `  variables:
  - {name: color, expression: "<<object.data.color|||object.?data.?color.orValue('')>>"}
  validations: [{expression: "variables.color != 'red'"}]`,
		good: configMap(""),
		want: []string{"9 policy.error the request is rejected with this error: no such key"},
	},
	"rule without has": {
		manifest: crd + `            x-kubernetes-validations: [{rule: "<<|||!has(self.size) || >>self.size < 10"}]
            properties: {size: {type: integer}}`,
		good: disk(""),
		want: []string{"19 policy.error no such key: size"},
	},
	"copies of a rule": {
		manifest: crd + `            properties:
              a: &limit
                type: object
                properties: {low: {type: integer}, high: {type: integer}}
                x-kubernetes-validations: [{rule: "<<|||!has(self.low) || >>self.low < 9"}, {rule: "<<|||!has(self.low) || >>self.low != 3"}]
              b: *limit`,
		good: disk("a: {}, b: {}"),
		want: []string{"23 policy.error no such key: low; the expression: self.low < 9"},
	},
	"match condition without has": {
		manifest: validating + forConfigMaps + `  matchConditions:
  - {name: prefix, expression: "object.metadata.name.startsWith('backup-')"}
  - {name: owner, expression: "object.metadata.<<labels['owner']|||?labels['owner'].orValue('')>> == 'backup'"}
  validations: [{expression: "object.metadata.name != 'backup-b'"}]`,
		good: strings.Replace(configMap(""), "name: a", "name: backup-a", 1),
		want: []string{"10 policy.error no such key"},
	},
}

// TestBugs checks that each bug gets its warnings, and that its correction gets none.
func TestBugs(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it sends many inputs")
	}
	t.Parallel()
	for name, tt := range bugs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test := func(isRight bool) reports.Report {
				dir := writeFiles(t, map[string]string{
					"manifest.yaml": version(tt.manifest, isRight), "test.yaml": "cases: [{name: a, create: " + tt.good + "}]",
				})
				return run(t, policy.Options{Paths: []string{dir}, CRDs: strings.HasPrefix(tt.manifest, crd), Bind: true})
			}
			report := test(false)
			warnings := warningsOf(report)
			isMissing := func(want string) bool { return !hasWarning(warnings, want) }
			if len(warnings) != len(tt.want) || slices.ContainsFunc(tt.want, isMissing) {
				t.Errorf("want only the warnings %q, got:\n%s", tt.want, text(report))
			}
			if corrected := test(true); hasFailed(corrected) || len(warningsOf(corrected)) > 0 {
				t.Errorf("with the correction:\n%s", text(corrected))
			}
		})
	}
}

// TestFixNamesKnownFault checks that only the errors of the two known faults get a fix that names
// them, and that the expression which the fix recommends works.
func TestFixNamesKnownFault(t *testing.T) {
	t.Parallel()
	patch := func(path, value string) string {
		return fmt.Sprintf(`{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '%s', value: %s}]"}}`,
			path, value)
	}
	const annotations, tolerations = "/metadata/annotations", "/spec/tolerations"
	const rebuilt, eachRebuilt = "<<|||.transformMap(k, v, v)>>", "<<|||.map(t, t.transformMap(k, v, v))>>"
	for name, tt := range map[string]struct{ mutation, fault string }{
		"map":       {patch(annotations, "object.metadata.labels"+rebuilt), "value-after-condition"},
		"namespace": {patch(annotations, "namespaceObject.metadata.labels"+rebuilt), "value-of-other-input"},
		"list":      {patch(tolerations, "object.spec.tolerations"+eachRebuilt), "value-after-condition"},
		"structs":   {patch(tolerations, "object.spec.tolerations.filter(t, true)"+eachRebuilt), "value-after-condition"},
		"sum":       {patch(tolerations, "[{'key': 'a'}] + object.spec.tolerations"+eachRebuilt), "value-after-condition"},
		"strings":   {patch("/spec/containers/0/args", "request.userInfo.groups<<|||.map(a, a)>>"), "value-of-other-input"},
		"quantity":  {patch(annotations, "{'a': <<quantity('1')|||'1'>>}"), ""},
		"apply": {`{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{spec: Object.spec{containers: ` +
			`<<object.spec.containers + |||>>[Object.spec.containers{name: 'b', image: 'b'}]}}"}}`, "value-after-condition"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test := func(isRight bool) reports.Report {
				return runCases(t, writeFiles(t, map[string]string{
					"policy.yaml": mutating + forPods + `  matchConditions: [{name: always, expression: "true"}]` +
						"\n  mutations: [" + version(tt.mutation, isRight) + "]",
					"test.yaml": "bind: true\ncases: [{name: a, create: " + pod("name: a, labels: {a: b}", "image: a") + "}]",
				}))
			}
			report := test(false)
			i := slices.IndexFunc(report.Findings, func(f reports.Finding) bool { return f.Rule == "policy.error" })
			if i < 0 {
				t.Fatalf("want the warning policy.error, got:\n%s", text(report))
			}
			fix := report.Findings[i].Fix
			if strings.Contains(fix, "known fault") != (tt.fault != "") || !strings.Contains(fix, tt.fault) {
				t.Errorf("got the fix %q, want one that names the known fault %q", fix, tt.fault)
			}
			if corrected := test(true); hasFailed(corrected) {
				t.Errorf("with the correction:\n%s", text(corrected))
			}
		})
	}
}

// hasFailed reports whether a run has a failure or an error. A table with one case may have gaps.
func hasFailed(r reports.Report) bool {
	return r.ExitStatus != 0 && r.Verdict != reports.VerdictPartial
}
