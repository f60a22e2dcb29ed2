package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestCRDTest(t *testing.T) {
	t.Parallel()
	const example = "../../suites/policy/crd-example"
	for name, tt := range map[string]struct {
		args   []string
		status int
		stdout string
		stderr string
	}{
		"coverage": {[]string{example, "--coverage-min", "100", "--all"}, 0,
			"    29         3      2      1      0   <0.1%  spec.size rule[0]: self >= oldSelf\n", ""},
		"CRDs elsewhere": {[]string{example + "/invalid", "--crds", example + "/crd.yaml", "--all"}, exitPartial,
			"invalid: volumes.storage.example.com spec rule[0] (crd.yaml:22)", ""},
		"no arguments": {nil, exitUsage, "", "want at least one directory or file with custom resources or tables"},
		"no tests":     {[]string{example + "/crd.yaml"}, exitUsage, "", "found no tests"},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			status := run(t.Context(), append([]string{"crd", "test"}, tt.args...), &stdout, &stderr)
			if status != tt.status || !strings.Contains(stdout.String(), tt.stdout) ||
				!strings.Contains(stderr.String(), tt.stderr) {
				t.Errorf("status %d, stdout is %s, stderr is %s; want %d, %q and %q", status, stdout.String(),
					stderr.String(), tt.status, tt.stdout, tt.stderr)
			}
		})
	}
}
