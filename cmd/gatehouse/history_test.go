package main

import (
	"encoding/xml"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// junitTests runs a command, and returns the full names of its tests, and the names of those that fail.
func junitTests(t *testing.T, line string) (all, failed []string) {
	t.Helper()
	out := t.TempDir()
	_, output := runLine(t, append(strings.Fields(line), "--out", out)...)
	t.Log(output)
	var file struct {
		Suites []struct {
			Name  string `xml:"name,attr"`
			Tests []struct {
				Class   string    `xml:"classname,attr"`
				Name    string    `xml:"name,attr"`
				Failure *struct{} `xml:"failure"`
			} `xml:"testcase"`
		} `xml:"testsuite"`
	}
	check(t, xml.Unmarshal([]byte(readFile(t, filepath.Join(out, "junit.xml"))), &file))
	for _, suite := range file.Suites {
		for _, test := range suite.Tests {
			all = append(all, suite.Name+" | "+test.Class+" | "+test.Name)
			if test.Failure != nil {
				failed = append(failed, test.Name)
			}
		}
	}
	return all, failed
}

// TestHistory checks that the example of each command has the same tests in JUnit after it was broken.
func TestHistory(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	const (
		suites  = repositoryRoot + "/suites/"
		first   = suites + "policy/examples/first-test"
		webhook = "webhook --config DIR/gatehouse.yaml --tests DIR/test.yaml --samples DIR/large.yaml --inputs 1"
	)
	for _, tt := range []struct {
		name, example, line string
		// In file, the text right becomes wrong. Then a test fails whose name ends in want.
		file, right, wrong, want string
	}{
		{"conformance", writeFixtures(t, "- {name: a, set: {want: 'y'}}"), "conformance --builtin DIR",
			"demo-objects/read.yaml", "'y'", "z", "read/a"},
		{"a rejected sample", suites + "webhook/example", webhook,
			"webhook.py", `!= "large"`, `!= "huge"`, "sample apps/v1 Deployment shop"},
		{"an invalid response", suites + "webhook/example", webhook,
			"webhook.py", `request["uid"]`, `"x"`, "contract.answers replicas.example.com (validating)"},
		{"a warning", first, "policy test --strict DIR", "policy.yaml", "[deployments", "[deployments, job",
			"policy.resources team-label"},
		{"an invalid policy", first, "policy test DIR", "policy.yaml", "&&", "&", "input.valid"},
		{"a CRD", suites + "policy/crd-example", "crd test DIR", "crd.yaml", ">= oldSelf", "<= oldSelf", "test/smaller"},
		{"preflight", preflightExample, "preflight DIR/shop.yaml --focus Deployment",
			"shop.yaml", "replicas: 2", "replicas: -1", "object Deployment default/web"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath("python3"); err != nil && tt.line == webhook {
				t.Skip(err)
			}
			dir := t.TempDir()
			check(t, os.CopyFS(dir, os.DirFS(tt.example)))
			line, file := strings.ReplaceAll(tt.line, "DIR", dir), filepath.Join(dir, tt.file)
			if tt.line == webhook { // the example has a bug on purpose
				writeFile(t, dir, tt.file, strings.Replace(readFile(t, file), `["labels"]`, `.get("labels", {})`, 1))
			}
			before, failed := junitTests(t, line)
			if len(failed) > 0 {
				t.Errorf("these tests of the correct example fail: %q", failed)
			}
			check(t, os.WriteFile(file, []byte(strings.ReplaceAll(readFile(t, file), tt.right, tt.wrong)), 0o600))
			after, failed := junitTests(t, line)
			if diff := cmp.Diff(before, after); diff != "" {
				t.Errorf("the tests differ (-correct +broken):\n%s", diff)
			}
			if !slices.ContainsFunc(failed, func(name string) bool { return strings.HasSuffix(name, tt.want) }) {
				t.Errorf("the tests %q fail, want %q", failed, tt.want)
			}
		})
	}
}
