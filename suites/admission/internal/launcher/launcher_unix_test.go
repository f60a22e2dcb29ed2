//go:build unix

package launcher

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunWithLongTempDir(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	if err := os.Mkdir(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", long)
	findSocket := exec.Command("sh", "-c", `test -S "$`+linkVariable+`"`)
	if _, err := Run(findSocket, os.Stderr, nil); err != nil {
		t.Error(err)
	}
}
