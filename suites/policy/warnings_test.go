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

// In these manifests, <<wrong|||right>> marks a bug and its correction.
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

func hasWarning(warnings []reports.Finding, want string) bool {
	parts := strings.SplitN(want, " ", 3)
	return slices.ContainsFunc(warnings, func(w reports.Finding) bool {
		return filepath.Base(w.Position.File) == "manifest.yaml" && strconv.Itoa(w.Position.Line) == parts[0] &&
			w.Rule == parts[1] && strings.Contains(w.Message, parts[2])
	})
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
	report := run(t, policy.Options{Paths: []string{dir}})
	const want = "9 policy.error fails in the case empty, so the request passes unchecked: no such key: data"
	if covered, _ := reports.Covered(report.Coverage); covered > 0 || !hasWarning(warningsOf(report), want) ||
		report.ExitStatus != 0 {
		t.Errorf("want no coverage and the warning %q, got:\n%s", want, text(report))
	}
}

// TestPoliciesWithOneName checks that each of them has a warning with its own key.
func TestPoliciesWithOneName(t *testing.T) {
	t.Parallel()
	bug, files := bugs["misspelled field in a variable"], map[string]string{}
	for _, dir := range []string{"a/", "b/"} {
		files[dir+"manifest.yaml"] = strings.Replace(version(bug.manifest, false), `imutable)`, `imutable) && '`+dir+`' != ''`, 1)
		files[dir+"test.yaml"] = "cases: [{name: a, create: " + bug.good + "}]"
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
	report := run(t, policy.Options{Paths: []string{dir}, Bind: true})
	const want = "names the policy misspelled, which is not among the manifests, and p has no binding"
	if !hasWarning(report.Findings, "11 policy.binding "+want) {
		t.Errorf("want a warning, got:\n%s", text(report))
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
	bug := bugs["misspelled field in a variable"]
	dir := writeFiles(t, map[string]string{
		"manifest.yaml": version(bug.manifest, false),
		"test.yaml":     "cases: [{name: a, create: " + bug.good + "}]",
		"baseline":      "- key: policy.types p gone\n  origin: [gatehouse policy test, policy p]\n",
	})
	options := policy.Options{Paths: []string{dir}, Bind: true,
		Reporting: reports.Reporting{Strict: true, Baseline: filepath.Join(dir, "baseline")}}
	if got := text(run(t, options)); !strings.Contains(got, "no longer occurs: policy.types p gone") ||
		!strings.Contains(got, "\nfailed: ") {
		t.Errorf("with another warning in the baseline:\n%s", got)
	}
	options.WriteBaseline = true
	run(t, options)
	written, err := os.ReadFile(options.Baseline)
	const want = "key: gap expression p spec.validations[0].expression\n" +
		"  reason: the validation was never false, or the mutation never changed an object\n" +
		"  origin: [gatehouse policy test, 'expression p validations[0] in manifest.yaml']\n" +
		"- key: policy.types p spec.variables[0].expression imutable\n" +
		"  reason: 'the type check fails: undefined field ''imutable''; the expression: has(object.imutable)'\n" +
		"  origin: [gatehouse policy test, policy p in manifest.yaml]\n"
	keys := strings.TrimPrefix(strings.ReplaceAll(string(written), dir+"/", ""), "- ")
	if diff := cmp.Diff(want, keys); err != nil || diff != "" {
		t.Errorf("the baseline (-want +got): %v\n%s", err, diff)
	}
	options.WriteBaseline = false
	report := run(t, options)
	if report.ExitStatus != 0 || !strings.Contains(report.Summary, " 2 accepted by the baseline") {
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

func TestSkipped(t *testing.T) {
	t.Parallel()
	manifest := validating + forConfigMaps + `  matchConditions: [{name: a, expression: has(object.data)}]
  validations: [{expression: "true"}]`
	for entry, want := range map[string]string{
		configMap("") + ", expect: skipped":          "partial: 1 gap; checked 2 of 2 cases",
		configMap("") + ", expect: {skipped: p}":     "partial: 1 gap; checked 2 of 2 cases",
		configMap("") + ", expect: {skipped: other}": `no bound policy with the name "other"`,
		configMap("a: b") + ", expect: skipped":      "the policy p applies to the request",
		configMap(""):                                "NOTE policy.not-applied",
	} {
		table := "cases: [{name: a, create: " + entry + "}, {name: b, create: " + configMap("a: b") + "}]"
		dir := writeFiles(t, map[string]string{"manifest.yaml": manifest, "test.yaml": "bind: true\n" + table})
		got := text(runCases(t, dir))
		if !strings.Contains(got, want) || (strings.Contains(entry, "expect") && strings.Contains(got, "not-applied")) {
			t.Errorf("%s: want %q in:\n%s", entry, want, got)
		}
	}
}

func TestOrderOfMutatingPolicies(t *testing.T) {
	t.Parallel()
	setting := func(name, tier string) string {
		return strings.Replace(mutating, "name: p", "name: "+name, 1) + forConfigMaps + "  mutations: [{patchType: " +
			`ApplyConfiguration, applyConfiguration: {expression: "Object{data: {'tier': '` + tier + `'}}"}}]` + "\n"
	}
	const ifAbsent = "  matchConditions: [{name: absent, expression: '!has(object.data)'}]\n"
	for name, test := range map[string]struct {
		first, second string
		warns         bool
	}{
		"the last one wins":  {setting("a", "bronze"), setting("b", "gold"), true},
		"the first one wins": {setting("a", "gold") + ifAbsent, setting("b", "bronze") + ifAbsent, true},
		"a default":          {setting("a", "bronze") + ifAbsent, setting("b", "gold"), false},
	} {
		report := run(t, policy.Options{Paths: []string{writeFiles(t, map[string]string{
			"manifest.yaml": test.first + "---\n" + test.second,
			"test.yaml":     "{bind: true, cases: [{name: a, create: " + configMap("") + ", expect: {object: {data: {tier: gold}}}}]}",
		})}})
		if strings.Contains(text(report), "WARN policy.order") != test.warns || hasFailed(report) {
			t.Errorf("%s: got\n%s", name, text(report))
		}
	}
}

func TestPodsAreAsInACluster(t *testing.T) {
	t.Parallel()
	report := run(t, policy.Options{Paths: []string{writeFiles(t, map[string]string{
		"manifest.yaml": validating + forPods + `  validations:
  - {expression: "object.spec.serviceAccountName != 'default'", message: default account}
  - {expression: "object.spec.?volumes.orValue([]).exists(v, has(v.projected))", message: no token}`,
		"pod.yaml": strings.Replace(pod("name: a", "image: a"), "spec: {", "spec: {serviceAccountName: web, ", 1),
		"test.yaml": `bind: true
cases:
- {name: default, create: pod.yaml, merge: {spec: {serviceAccountName: null}}, expect: {denied: default account}}
- {name: token, create: pod.yaml, expect: {object: {spec: {volumes: null}}, stored: {spec: {volumes: null}}}}
- {name: update, setup: [pod.yaml], update: pod.yaml, subresource: status, expect: skipped}
- {name: patch, setup: [pod.yaml], patch: pod.yaml, merge: {spec: {containers: [{name: a, image: b}]}}}
- {name: apply, setup: [pod.yaml], patch: pod.yaml, apply: {apiVersion: v1, kind: Pod, metadata: {labels: {a: b}}}}
- name: immutable
  setup: [pod.yaml]
  patch: pod.yaml
  merge: {spec: {volumes: [{name: a}]}}
  expect: {error: {code: 422}}
- name: later-account
  setup: [pod.yaml, {apiVersion: v1, kind: ServiceAccount, metadata: {name: web}, imagePullSecrets: [{name: a}]}]
  update: pod.yaml
- name: account-without-token
  setup: [{apiVersion: v1, kind: ServiceAccount, metadata: {name: web}, automountServiceAccountToken: false}]
  create: pod.yaml
  expect: {denied: no token}`,
	})}})
	if report.Verdict != reports.VerdictPassed {
		t.Errorf("got\n%s", text(report))
	}
}

// The plugin ServiceAccount runs again after a mutation.
func TestSidecarGetsTheToken(t *testing.T) {
	t.Parallel()
	report := run(t, policy.Options{Paths: []string{writeFiles(t, map[string]string{
		"inject.yaml": mutating + forPods + `  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: "Object{spec: Object.spec{containers: [Object.spec.containers{name: 'side', image: 's'}]}}"`,
		"check.yaml": validating + forPods +
			`  validations: [{expression: "object.spec.containers.all(c, has(c.volumeMounts))"}]`,
		"pod.yaml": pod("name: a", "image: a"),
		"test.yaml": `bind: true
cases:
- {name: token, create: pod.yaml, expect: {object: {spec: {containers: [{volumeMounts: null}, {volumeMounts: null}]}}}}
- {name: no-token, create: pod.yaml, merge: {spec: {automountServiceAccountToken: false}}, expect: denied}`,
	})}})
	if report.Verdict != reports.VerdictPassed {
		t.Errorf("got\n%s", text(report))
	}
}
