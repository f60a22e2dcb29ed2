package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestErrorNamesTheFix(t *testing.T) {
	const example = "../../suites/webhook/example/"
	junit := writeFile(t, t.TempDir(), "junit.xml", "<testsuites/>")
	for line, want := range map[string]string{
		"webhook --manifests @manifests.yaml --image nginx:1":                 "--image takes no name",
		"webhook --manifests @manifests.yaml --image=nginx:1":                 "--image takes no name",
		"webhook --manifests @manifests.yaml @large.yaml -- server":           "repeat the flag for each path",
		"webhook --manifests @test.yaml --tests @manifests.yaml -- server":    "name tables in --tests",
		"webhook --manifests @manifests.yaml --output reports -- server":      "--out names the directory",
		"webhook --manifests @manifests.yaml --inputs=-1 -- server --out=out": "warning: --out goes to the program",
		"report --from JUNIT": "name the report.json of the run",
	} {
		var stdout, stderr bytes.Buffer
		args := strings.Fields(line)
		for i, word := range args { // the paths can have spaces
			args[i] = strings.NewReplacer("@", example, "JUNIT", junit).Replace(word)
		}
		status := run(t.Context(), args, &stdout, &stderr)
		if status != exitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: got the status %d, want %d and %q:\n%s%s", line, status, exitUsage, want, &stdout, &stderr)
		}
	}
}

func TestDryRunListsTheCases(t *testing.T) {
	got := runCommand(t, "conformance", "--target=kubeconfig", "--dry-run", "--focus", deniedCase)
	if !strings.HasPrefix(got, strings.Trim(deniedCase, "^$")+" ") || strings.Count(got, "\n") != 1 {
		t.Errorf("got %q, want a line for one case", got)
	}
}

func TestBehaviorsFindsWhatNoCaseRequires(t *testing.T) {
	expectTexts(t, "the output", runCommand(t, "behaviors", "concatenation"), "Probable defects", "as plain lists")
	var stdout, stderr bytes.Buffer
	if status := run(t.Context(), []string{"behaviors", "access-authn-authz"}, &stdout, &stderr); status != exitUsage {
		t.Errorf("a part of a URL finds behaviors:\n%.500s", &stdout)
	}
}
