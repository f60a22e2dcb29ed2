//go:build unix

package casetext_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
)

// TestPipeIsNotReadAgain hangs if ReadFiles opens a pipe whose writer is gone.
func TestPipeIsNotReadAgain(t *testing.T) {
	dir := t.TempDir()
	pipe, file := filepath.Join(dir, "pipe.yaml"), filepath.Join(dir, "web.yaml")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("{apiVersion: v1, kind: Pod, metadata: {name: web}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := casetext.ReadFiles(nil, dir, []string{pipe, file}); len(got) != 1 || got[0].Reference != "web.yaml" {
		t.Errorf("got %v, want only web.yaml", got)
	}
}
