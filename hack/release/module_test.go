// Package release tests what users of a release need.
package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// TestModule uses Gatehouse in a new module inside a project, with the commands and the code in
// the guide of fakeapi.
func TestModule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it builds a module of its own")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	project := t.TempDir()
	dir := filepath.Join(project, "test", "contract")
	if err := errors.Join(os.CopyFS(project, fstest.MapFS{
		"go.mod":                      {Data: []byte("module example.com/operator/v2\n")},
		"internal/webhook/webhook.go": {Data: []byte(internalWebhook)},
	}), os.CopyFS(dir, os.DirFS("testdata/module")),
		os.CopyFS(filepath.Join(dir, "policies"), os.DirFS("../../suites/policy/examples/first-test"))); err != nil {
		t.Fatal(err)
	}
	guide := readFile(t, "../../docs/fakeapi.md")
	var blocks []any
	for _, match := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(guide, -1) {
		blocks = append(blocks, match[1])
	}
	code := fmt.Appendf(nil, readFile(t, "testdata/guide_test.go.tmpl"), blocks...) // one block more does not compile
	if err := os.WriteFile(filepath.Join(dir, "guide_test.go"), code, 0o600); err != nil {
		t.Fatal(err)
	}
	script := []string{"set -e"}
	script = append(script, regexp.MustCompile(`(?m)^(go mod|PROJECT=).*`).FindAllString(guide, -1)...)
	script = append(script, `"$CHECKOUT/hack/go" test ./...`) // it has the settings of this test's build
	command := exec.CommandContext(t.Context(), "sh", "-xc", strings.Join(script, "\n"))
	command.Dir, command.Env = dir, append(os.Environ(), "CHECKOUT="+root)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// internalWebhook is a package of the project, in the place where kubebuilder puts webhooks.
const internalWebhook = `package webhook

import "net/http"

func Handler() http.Handler { return http.NotFoundHandler() }
`
