package hack_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestBuild runs the script build with a go command that prints what a build does.
func TestBuild(t *testing.T) {
	const ours = "echo github.com/gatehouse-dev/gatehouse/reports"
	for name, test := range map[string]struct {
		build  string
		status int
		want   []string // nothing is printed if it is empty
	}{
		"first":      {build: "seq -f k8s.io/%g 40", want: []string{"first build", "about 40 packages", "compiled 20 of 40"}},
		"later":      {build: ours + ";" + ours, want: []string{"Compiling the packages of Gatehouse"}},
		"up to date": {build: "true"},
		"error":      {build: ours + "; echo 'a.go:1: undefined: b'; exit 7", status: 7, want: []string{"a.go:1: undefined: b"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			script := "#!/bin/sh\ncase $1 in\nlist) seq 39 ;;\nbuild) " + test.build + " ;;\nesac\n"
			if err := os.WriteFile(filepath.Join(dir, "go"), []byte(script), 0o700); err != nil {
				t.Fatal(err)
			}
			command := exec.CommandContext(t.Context(), "./build", filepath.Join(dir, "gatehouse"))
			command.Env = append(os.Environ(), "PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
			output, _ := command.CombinedOutput() // the status says it, too
			status := command.ProcessState.ExitCode()
			if status != test.status || (test.want == nil && len(output) > 0) {
				t.Errorf("exit status %d, want %d; the output:\n%s", status, test.status, output)
			}
			for _, text := range test.want {
				if strings.Count(string(output), text) != 1 {
					t.Errorf("the output does not contain %q once:\n%s", text, output)
				}
			}
		})
	}
}
