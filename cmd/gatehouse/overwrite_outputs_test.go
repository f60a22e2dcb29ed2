package main

import (
	"bytes"
	"os"
	"testing"

	"github.com/onsi/gomega"
)

// expectKeepsFile checks that a flag of preflight keeps the user's file with this name, but replaces
// the one that an earlier run has written. The value of the flag is the file's directory.
func expectKeepsFile(t *testing.T, flag, name string) {
	t.Helper()
	const content = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n"
	g, dir := gomega.NewWithT(t), t.TempDir()
	args := []string{"preflight", writeFile(t, t.TempDir(), "input.yaml", content), flag, dir}
	path := writeFile(t, dir, name, content)
	var output bytes.Buffer
	g.Expect(run(t.Context(), args, &output, &output)).To(gomega.Equal(exitUsage), output.String())
	g.Expect(output.String()).To(gomega.ContainSubstring(path + " exists"))
	g.Expect(os.ReadFile(path)).To(gomega.BeEquivalentTo(content))

	g.Expect(os.Remove(path)).To(gomega.Succeed())
	for range 2 {
		g.Expect(run(t.Context(), args, &output, &output)).To(gomega.BeZero(), output.String())
		g.Expect(path).To(gomega.BeARegularFile())
	}
}

func TestPreflightWriteKeepsOtherFiles(t *testing.T) { expectKeepsFile(t, "--write", "pods.yaml") }
