// Package release tests what users of a release need.
package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestModule uses Gatehouse in a new module, with the commands and the code in the guide of fakeapi.
func TestModule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it builds a module of its own")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, os.DirFS("testdata/module")),
		os.CopyFS(filepath.Join(dir, "policies"), os.DirFS("../../suites/policy/examples/first-test"))); err != nil {
		t.Fatal(err)
	}
	guide, err := os.ReadFile("../../fakeapi/README.md")
	if err != nil {
		t.Fatal(err)
	}
	var blocks []any
	for _, match := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(guide, -1) {
		blocks = append(blocks, match[1])
	}
	code := fmt.Appendf(nil, readFile(t, "testdata/guide_test.go.tmpl"), blocks...) // one block more does not compile
	if err := os.WriteFile(filepath.Join(dir, "guide_test.go"), code, 0o600); err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?m)^\$ (go mod .*)$`).FindAllSubmatch(guide, -1)
	lines := []string{"go mod init example.com/operator"}
	for _, match := range recipe {
		lines = append(lines, string(match[1]))
	}
	for _, line := range append(lines, `"$CHECKOUT/hack/go" test ./...`) {
		command := exec.CommandContext(t.Context(), "sh", "-c", line)
		command.Dir, command.Env = dir, append(os.Environ(), "CHECKOUT="+root)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
}
