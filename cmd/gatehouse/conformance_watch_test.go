package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestChangedFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"area/one.yaml", "area/t.wo.yaml", "behaviors.yaml", "area/deep/er.yaml"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for changed, want := range map[string]string{
		"":                             "",
		"area/one.yaml":                "area/one.yaml",
		"area/one.yaml area/t.wo.yaml": "area/one.yaml area/t.wo.yaml",
		"area/gone.yaml":               "",
		"behaviors.yaml":               "",
		"area/one.yaml behaviors.yaml": "",
		"area/deep/er.yaml":            "",
		"../elsewhere/one.yaml":        "",
	} {
		var names []string
		for _, name := range strings.Fields(changed) {
			names = append(names, filepath.Join(dir, name))
		}
		if got := strings.Join(changedFiles([]string{dir}, names), " "); got != want {
			t.Errorf("%q: got %q, want %q", changed, got, want)
		}
	}
	if got, want := focusOn([]string{"area/one.yaml", "area/t.wo.yaml"}), `^(area/one|area/t\.wo)/`; got != want {
		t.Errorf("focus %q, want %q", got, want)
	}
}

func TestFlagArguments(t *testing.T) {
	t.Parallel()
	command := conformanceCommand()
	args := []string{"--fixtures=a", "--fixtures=b", "--labels=must && !serial", "--procs=2"}
	if err := command.ParseFlags(append(args, "--watch")); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(args, flagArguments(command.Flags(), "watch")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
