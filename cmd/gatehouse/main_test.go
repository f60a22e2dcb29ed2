package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// testTimeout only ends a test that hangs.
const testTimeout = 5 * time.Minute

const (
	plainObject = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
	plainTable  = "cases: [{name: a, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]\n"
)

var plainPolicy = policyOf("CREATE", `validations: [{expression: "true"}]`, "Deny")

// policyOf returns a policy for ConfigMaps, whose spec ends with fields, and its binding.
func policyOf(operation, fields, action string) string {
	return `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: a}
spec:
  matchConstraints: {resourceRules: [{operations: [` + operation + `], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]}
  ` + fields + `
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: a}
spec: {policyName: a, validationActions: [` + action + `]}
`
}

func TestMain(m *testing.M) {
	switch filepath.Base(os.Args[0]) {
	case "gatehouse", "kube-apiserver", "etcd": // tests start this program by these names
		main()
	}
	if len(os.Args) > 1 && os.Args[1] == builderArgument {
		main()
	}
	os.Exit(m.Run())
}

func TestRun(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		args   []string
		status int
		stdout string
		stderr string
	}{
		"nothing":         {[]string{}, 0, "Main Commands:", ""},
		"help":            {[]string{"serve", "--help"}, 0, "--kubeconfig-out FILE", ""},
		"version flag":    {[]string{"--version"}, 0, "gatehouse  ", ""},
		"unknown command": {[]string{"serf"}, exitUsage, "", `gatehouse: unknown command "serf" for "gatehouse"`},
		"no subcommand":   {[]string{"policy"}, 0, "gatehouse policy test policies/", ""},
		"wrong subcommand": {[]string{"policy", "tst"}, exitUsage, "",
			`gatehouse: unknown command "gatehouse policy tst"; did you mean "test"?`},
		"unknown shell": {[]string{"completion", "bsh"}, exitUsage, "",
			`unknown command "gatehouse completion bsh"; did you mean "bash"?`},
		"completion":     {[]string{"completion", "bash"}, 0, "bash completion V2 for gatehouse", ""},
		"missing report": {[]string{"report", "absent"}, exitUsage, "", "open absent: no such file or directory"},
		"unknown flag":   {[]string{"--nope"}, exitUsage, "", "gatehouse: unknown flag: --nope"},
		"flag of another": {[]string{"policy", "test", "--load", "x"}, exitUsage, "",
			"Run 'gatehouse policy test --help' for usage."},
		"missing config": {[]string{"webhook", "--config", "none.yaml"}, exitUsage, "",
			"none.yaml: no such file or directory: write it with gatehouse webhook init"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			if status := run(t.Context(), test.args, &stdout, &stderr); status != test.status {
				t.Errorf("status %d, want %d", status, test.status)
			}
			if !strings.Contains(stdout.String(), test.stdout) || !strings.Contains(stderr.String(), test.stderr) {
				t.Errorf("stdout is %q, stderr is %q; want %q and %q", stdout.String(), stderr.String(), test.stdout,
					test.stderr)
			}
		})
	}
}

func skipIfShort(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: " + reason)
	}
}
