package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// doublingPolicy returns a policy with a validation, for which variables.all has 2^40 items.
func doublingPolicy(validation string) string {
	const doublings = 40
	text := "variables:\n  - {name: v0, expression: \"['a']\"}\n"
	for i := range doublings {
		text += fmt.Sprintf("  - {name: v%d, expression: variables.v%d + variables.v%[2]d}\n", i+1, i)
	}
	text += fmt.Sprintf("  - {name: all, expression: variables.v%d}\n", doublings)
	text += fmt.Sprintf("  validations: [{expression: %q}]", validation)
	return policyOf("CREATE", text, "Deny")
}

// doublingKustomizations returns files in which the directory 0 stands for 2^30 objects.
func doublingKustomizations() map[string]string {
	const levels = 30
	files := map[string]string{"a.yaml": plainObject}
	files[fmt.Sprint(levels, "/kustomization.yaml")] = "resources: [../a.yaml]"
	for i := range levels {
		files[fmt.Sprint(i, "/kustomization.yaml")] = "resources: [a, b]"
		for _, name := range []string{"a", "b"} {
			files[fmt.Sprint(i, "/", name, "/kustomization.yaml")] =
				fmt.Sprintf("{resources: [../../%d], namePrefix: %s}", i+1, name)
		}
	}
	return files
}

func TestLimitsOfRuns(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	t.Parallel()
	const cpu, memory = ": the run exceeded its limit of CPU time (--max-cpu-time 1s)",
		": the run exceeded its limit of memory (--max-memory "
	c := newCheckout(t, doublingKustomizations())
	c.write(t, map[string]string{
		"slow/policy.yaml": doublingPolicy("'b' in variables.all"), "slow/test.yaml": plainTable,
		"new/policy.yaml": doublingPolicy("'b' in variables.all"),
		"large.yaml":      doublingPolicy("object.data.a.replace('a', object.data.a) == ''"),
		"b.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {a: " +
			strings.Repeat("a", 1e5) + "}}",
	})
	for line, want := range map[string]string{
		"preflight --max-cpu-time 1s slow/policy.yaml a.yaml": "ConfigMap default/a (a.yaml:1)" + cpu,
		"preflight --max-cpu-time 1s 0":                       "0/kustomization.yaml" + cpu,
		"preflight --max-memory 400Mi large.yaml b.yaml":      "ConfigMap default/b (b.yaml:1)" + memory + "400Mi)",
		"policy test --max-cpu-time 1s slow":                  "the case slow/test/a" + cpu,
	} {
		c.expect(t, line+" --out out", exitEnvironment, want)
		report, err := output.Read(filepath.Join(c.dir, "out"))
		check(t, err)
		expectTexts(t, "report.json", report.Report.Summary, "error: ", want)
		expectTexts(t, "junit.xml", readFile(t, filepath.Join(c.dir, "out/junit.xml")), want, "</testsuites>")
	}
	c.expect(t, "crd test --max-cpu-time 0 new", exitUsage, "want a positive duration")
	c.expect(t, "crd test --max-memory 500m new", exitUsage, "such as 500Mi")
}

func TestWorkerGetsOpenFiles(t *testing.T) {
	t.Parallel()
	reader, writer, err := os.Pipe()
	check(t, err)
	defer reader.Close()
	_, err = writer.WriteString(plainPolicy)
	check(t, errors.Join(err, writer.Close()))
	command := newCheckout(t, nil).command(t, "preflight - /dev/fd/3")
	command.Stdin, command.ExtraFiles = strings.NewReader(plainObject), []*os.File{reader}
	printed, _ := command.CombinedOutput() // the text says it, too
	expectTexts(t, "the output", string(printed), "passed: ", "3 of 3 objects")
}

// TestSmallFilesEnd has inputs that have needed minutes or more. The limit is far above what they need now.
func TestSmallFilesEnd(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	t.Parallel()
	c := newCheckout(t, map[string]string{
		"doubling.yaml":                      doublingPolicy("size(variables.all) == 0") + "---\n" + plainObject,
		"broken.yaml":                        strings.Repeat("---\na: b: c\n", 20_000),
		strings.Repeat("d/", 400) + "a.yaml": plainObject,
	})
	const limit = " --max-cpu-time 20s"
	c.expect(t, "preflight --explain doubling.yaml"+limit, exitNotConformant)
	c.expect(t, "preflight --out out broken.yaml"+limit, exitNotConformant, "20000 failures")
	c.expect(t, "preflight d"+limit, exitEnvironment, "deeper than the limit of 64 levels")
}

// TestLimitsOfWebhookRuns has a webhook whose program needs more memory than the limit.
func TestLimitsOfWebhookRuns(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	c := newCheckout(t, map[string]string{
		"large.py":     "ballast = b'a' * 900_000_000\nimport webhook",
		"patient.yaml": fmt.Sprintf("run: {command: [python3, large.py], ready: {timeout: %s}}", testTimeout),
	})
	check(t, os.CopyFS(c.dir, os.DirFS("../../suites/webhook/example")))
	const flags = " --manifests manifests.yaml --samples large.yaml "
	c.expect(t, "webhook --max-memory 800Mi --inputs 0"+flags+"--config patient.yaml", exitPartial)

	const exceeded = "the run exceeded its limit of CPU time (--max-cpu-time 200ms): raise the limit, or lower --inputs"
	c.expect(t, "webhook init --max-cpu-time 200ms"+flags+"-- python3 webhook.py", exitEnvironment, exceeded)
	c.expect(t, "webhook --max-cpu-time 200ms --out out"+flags+"-- python3 webhook.py", exitEnvironment, exceeded)
	expectTexts(t, "junit.xml", readFile(t, filepath.Join(c.dir, "out/junit.xml")), exceeded, "</testsuites>")
	c.expect(t, "webhook --max-memory 20Mi --out out"+flags+"-- python3 webhook.py", exitEnvironment, "--max-memory 20Mi")
	expectTexts(t, "junit.xml", readFile(t, filepath.Join(c.dir, "out/junit.xml")), "limit of memory", "</testsuites>")
}
