package policy_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/shapetest"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

// TestShapes checks that a mistake is found with a sample of each shape, and that its correction has no warning.
func TestShapes(t *testing.T) {
	t.Parallel()
	// In the expressions, SPEC is the spec of the pod, and APP is the JSON pointer of the container app.
	const others = " + SPEC.?ephemeralContainers.orValue([])).all(c, c.image != 'app:latest')"
	for _, tt := range []struct{ rule, name, operations, validation, patch string }{
		{rule: "error", name: "needs an environment", operations: "CREATE",
			validation: "SPEC.containers.all(c, c.name != 'app' || <<|||!has(c.env) || >>size(c.env) >= 0)"},
		{rule: "error", name: "needs labels", operations: "CREATE",
			patch: "<<|||!has(object.metadata.labels) ? [] : >>[JSONPatch{op: 'add', path: '/metadata/labels/e', value: 'f'}]"},
		{rule: "bypass", name: "ignores init containers", operations: "CREATE, UPDATE",
			validation: "(SPEC.containers<<||| + SPEC.?initContainers.orValue([])>>" + others},
		{rule: "bypass", name: "ignores updates", operations: "CREATE, UPDATE",
			validation: "<<oldObject != null || |||>>(SPEC.containers + SPEC.?initContainers.orValue([])" + others},
		{rule: "harmless-update", name: "denies all updates", operations: "CREATE, UPDATE",
			validation: "oldObject == null || <<object == oldObject|||object.spec == oldObject.spec>>"},
		{rule: "removable", name: "keeps finalizers", operations: "CREATE, UPDATE",
			validation: "!has(object.metadata.deletionTimestamp)<<||| || object.spec == oldObject.spec>>"},
		{rule: "idempotent", name: "adds a registry", operations: "CREATE",
			patch: "SPEC.containers.transformList(i, c, c.image<<.endsWith||| == >>('app:v1'), " +
				"JSONPatch{op: 'add', path: APP + '/image', value: 'cache/' + c.image})"},
		{rule: "preserves", name: "replaces the arguments", operations: "CREATE",
			patch: "SPEC.containers.transformList(i, c, c.name == 'app'<<||| && !has(c.args)>>, " +
				"JSONPatch{op: 'add', path: APP + '/args', value: ['--verbose']})"},
		{rule: "preserves", name: "replaces the finalizers", operations: "CREATE",
			patch: "<<|||has(object.metadata.finalizers) ? [] : >>" +
				"[JSONPatch{op: 'add', path: '/metadata/finalizers', value: ['example.com/a']}]"},
		{rule: "valid-result", name: "changes the name to that of another container", operations: "CREATE",
			patch: "SPEC.containers.transformList(i, c, c.name == 'app' && !has(c.env), " +
				"JSONPatch{op: 'add', path: APP + '/<<name|||workingDir>>', value: 'other'})"},
	} {
		for _, shape := range shapetest.All() {
			t.Run(tt.rule+" "+tt.name+", "+shape.Name, func(t *testing.T) {
				t.Parallel()
				rule := "    - " + shape.Rule(tt.operations) + "\n"
				manifest := validating + rule + `  validations: [{expression: "` + tt.validation + `"}]`
				if tt.patch != "" {
					manifest = mutating + rule +
						`  mutations: [{patchType: JSONPatch, jsonPatch: {expression: "` + tt.patch + `"}}]`
				}
				manifest = strings.NewReplacer("SPEC", "object."+strings.Join(shape.Spec, "."),
					"APP", "'/"+strings.Join(shape.Spec, "/")+"/containers/' + string(i)").Replace(manifest)
				test := func(isRight bool) reports.Report {
					return run(t, policy.Options{Bind: true, Paths: []string{writeFiles(t, map[string]string{
						"manifest.yaml": version(manifest, isRight),
						"test.yaml":     "cases: [{name: a, create: " + shape.Sample + "}]",
					})}})
				}
				hasRule := func(f reports.Finding) bool {
					return f.Rule == "policy."+tt.rule && f.Level == reports.LevelWarning
				}
				if wrong := test(false); !slices.ContainsFunc(wrong.Findings, hasRule) {
					t.Errorf("the mistake is not found:\n%s", text(wrong))
				}
				if right := test(true); right.ExitStatus != 0 || len(warningsOf(right)) > 0 {
					t.Errorf("with the correction:\n%s", text(right))
				}
			})
		}
	}
}
