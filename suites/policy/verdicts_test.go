package policy_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

const staging = "{apiVersion: v1, kind: Namespace, metadata: {name: staging, labels: {env: test}}}"

// verdictManifests have a policy for each kind of binding. The key of a ConfigMap selects the one that it violates.
func verdictManifests() string {
	const template = `---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: ["*"], resources: [%[2]s]}]}
  validations: [{expression: "%[3]s", message: violates %[1]s}]
  %[4]s
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: %[5]s}
`
	return fmt.Sprintf(template, "warn", "configmaps", "!object.?data.warn.hasValue()", "", "[Warn]") +
		fmt.Sprintf(template, "audit", "configmaps", "!object.?data.audit.hasValue()", "", "[Audit]") +
		fmt.Sprintf(template, "both", "configmaps", "!object.?data.both.hasValue()", "", "[Warn, Audit]") +
		fmt.Sprintf(template, "lines", "configmaps", `!object.?data.lines.hasValue() ||\n object.a`, "", "[Warn]") +
		fmt.Sprintf(template, "env", "configmaps", "!has(namespaceObject.metadata.labels.env)", "", "[Deny]") +
		fmt.Sprintf(template, "user", "limitranges", "request.userInfo.groups == ['system:authenticated']",
			"", "[Deny]") +
		fmt.Sprintf(template, "exec", "pods/exec", "request.userInfo.username != 'guest'", "", "[Deny]") +
		fmt.Sprintf(template, "param", "serviceaccounts", "true", "paramKind: {apiVersion: v1, kind: Secret}",
			"[Deny], paramRef: {name: missing, parameterNotFoundAction: Deny}") +
		"---\n" + staging + "\n---\n" + mutating + forPods + `  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: "Object{spec: Object.spec{containers: [Object.spec.containers{name: 'proxy', image: 'p'}]}}"}
`
}

func TestVerdictsOfCases(t *testing.T) {
	t.Parallel()
	checkVerdicts(t, target.FakeAPI)
}

func TestVerdictsOfCasesOnEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	checkVerdicts(t, target.Envtest)
}

func checkVerdicts(t *testing.T, server string) {
	const (
		passes, fails, warns, hasNote = "", "case", "policy.violation", "case.steps"

		labeled        = ", namespace: {labels: {env: production}}"
		serviceAccount = "create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: a}}"
		exec           = "connect: {apiVersion: v1, kind: Pod, metadata: {name: a}}, subresource: exec, "
		audited        = "auditAnnotations: {validation.policy.admission.k8s.io/validation_failure: .*audit.*}"
	)
	in := func(namespace string) string {
		return "create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: " + namespace + "}}"
	}
	with := func(data string) string { return "create: " + configMap(data) }
	inPod := "setup: [" + pod("name: a", "image: a") + "], " + exec
	cases := []struct{ fields, want string }{
		{in("shop") + labeled + ", expect: allowed", fails},
		{in("shop") + ", expect: allowed", passes},
		{"create: {apiVersion: v1, kind: LimitRange, metadata: {name: a}}, expect: allowed", passes},
		{"get: {apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}, expect: allowed", passes},
		{"create: {apiVersion: v1, kind: ConfigMap, metadata: {name: kube-root-ca.crt}}, expect: allowed", passes},
		{in("staging") + labeled + ", expect: denied", hasNote},
		{in("default") + labeled + ", expect: denied", passes},
		{in("default") + ", expect: allowed", passes},
		{"create: {apiVersion: v1, kind: Namespace, metadata: {name: a}}" + labeled, hasNote},

		{with("warn: a") + ", expect: allowed", fails},
		{with("audit: a") + ", expect: {stored: true}", fails},
		{with("warn: a") + `, expect: {assert: ["object.kind != 'warnings'"]}`, fails},
		{with("warn: a") + `, expect: {assert: ["size(warnings) == 1"]}`, passes},
		{with("lines: a") + ", expect: allowed", map[string]string{target.FakeAPI: fails}[server]},
		{with("audit: a"), warns},
		{with("both: a") + ", expect: {warned: violates both}", passes},
		{with("both: a, warn: a") + ", expect: {warned: violates both}", warns},
		{with("audit: a") + ", expect: {" + audited + "}", passes},
		{"setup: [" + configMap("warn: a") + "], update: " + configMap("") + ", expect: allowed", passes},
		{"setup: [{apiVersion: v1, kind: Secret, metadata: {name: a, lables: {}}}], " + with(""), fails},
		{with("") + ", user: {name: 'system:apiserver'}, expect: allowed", passes},

		{serviceAccount + ", expect: denied", fails},
		{serviceAccount + ", expect: {denied: no params found}", passes},

		{inPod + "expect: allowed", passes},
		{inPod + "expect: denied", fails},
		{inPod + "user: {name: guest}, expect: allowed", fails},
		{inPod + "user: {name: nobody, allow: []}, expect: allowed", fails},
		{inPod + "options: {container: misspelled}, expect: allowed", fails},
		{exec + "expect: allowed", fails},

		{"create: " + pod("name: a", "image: a"), map[string]string{target.Envtest: hasNote}[server]},
	}
	table := "cases:\n"
	for i, c := range cases {
		table += fmt.Sprintf("- {name: case-%d, %s}\n", i, c.fields)
	}
	dir := writeFiles(t, map[string]string{"manifest.yaml": verdictManifests(), "test.yaml": table})
	report := run(t, policy.Options{Paths: []string{dir}, Bind: true, Target: target.Options{Name: server}})
	isAboutLines := func(f reports.Finding) bool { return strings.Contains(f.Message, "drops warnings") }
	if got := slices.ContainsFunc(report.Findings, isAboutLines); got != (server == target.Envtest) {
		t.Errorf("a note is about dropped warnings: %t", got)
	}
	for i, c := range cases {
		result, got := report.Cases[i], ""
		for _, f := range report.Findings {
			if f.Item.Name == result.ID && f.Rule != "policy.not-applied" {
				got += f.Rule
			}
		}
		if got != c.want || !result.Outcome.IsExecuted() {
			t.Errorf("%s: got %q, want %q: %s %v", c.fields, got, c.want, result.Outcome, result.Failures)
		}
	}
}

func TestFieldsWithoutEffect(t *testing.T) {
	t.Parallel()
	create := "create: " + configMap("")
	for want, fields := range map[string]string{
		"does not use ${value}":       create + ", set: {value: b}",
		`ignore "fieldvalidation"`:    create + ", options: {fieldvalidation: Ignore}",
		"want a part of the warning":  create + `, expect: {warned: ""}`,
		"want a key":                  create + ", expect: {auditAnnotations: {}}",
		"write expect: skipped":       create + ", expect: {calls: []}",
		"already has all permissions": create + ", user: {name: a, groups: ['system:masters'], allow: []}",
		"they add up":                 "steps: [{" + create + ", user: {name: a}}, {" + create + ", user: {name: a, allow: []}}]",
		"would replace the value": "namespace: {labels: {env: production}}, " +
			"setup: [{apiVersion: v1, kind: Namespace, metadata: {name: own, labels: {env: test}}}], " +
			"create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: own}}",
		"raw sends no request": "raw: " + configMap("") + ", expect: denied",
	} {
		table := "steps: [{create: " + configMap(`a: "${value}"`) + "}]\n" +
			"cases: [{name: right, set: {value: a}}, {name: wrong, " + fields + "}]"
		dir := writeFiles(t, map[string]string{"manifest.yaml": verdictManifests(), "test.yaml": table})
		_, err := policy.Test(t.Context(), policy.Options{Paths: []string{dir}, Bind: true})
		if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an input error with %q", fields, err, want)
		}
	}
}
