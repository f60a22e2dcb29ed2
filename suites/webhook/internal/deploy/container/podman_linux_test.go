package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// strictPodman is a remote podman with the limits of two releases. Like 5.8.7 for an image of Debian,
// it rejects an archive with an entry below var/run. Like 5.7, it rejects empty detach keys.
const strictPodman = `#!/bin/sh
case "$*" in
info*) echo '{"host": {"serviceIsRemote": true}}' ;;
cp*)
  tar -tf - >"$0.entries"
  if grep -q ^var/run/ "$0.entries"; then echo path escapes from parent; exit 1; fi ;;
start*"--detach-keys= "*) echo invalid detach keys >&2 ;;
start*) echo started with $(cat "$0.entries") >&2 ;;
esac
`

func TestStartWithStrictPodman(t *testing.T) {
	program := filepath.Join(t.TempDir(), "podman")
	if err := os.WriteFile(program, []byte(strictPodman), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv(EngineVariable, program)
	engine, err := FindEngine(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = engine.Start(t.Context(), Options{Image: &Image{}, Dirs: []string{"/var/run/secrets", "/var/running"}})
	const want = "started with etc/resolv.conf run/secrets/ var/running/ .gatehouse-agent"
	if err == nil || !strings.Contains(err.Error(), want) { // no agent answers, so the error has the output
		t.Errorf("got %v, want %q", err, want)
	}
}
