package source_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/source"
)

func TestRead(t *testing.T) {
	dir := t.TempDir()
	write := func(name, object string) {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path,
			[]byte(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "`+object+`"}}`),
			0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("all/b.yaml", "b")
	write("all/a/z.json", "a-z")
	write("all/c.yml", "c")
	write("all/README.md", "readme")
	write("named.txt", "named")
	write("all/crd/definition.yaml", "d")
	write("all/default/own.yaml", "own")
	write("all/e2e/other.yaml", "other")
	write("all/minimal/README.md", "readme")
	for name, text := range map[string]string{
		"crd": "resources: [definition.yaml]", "default": "{namePrefix: x-, resources: [../crd, own.yaml]}",
		"e2e": "resources: [../crd, other.yaml]", "minimal": "resources: [../crd]",
	} {
		path := filepath.Join(dir, "all", name, "kustomization.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("none/README.md", "readme")

	objects, err := source.Read(filepath.Join(dir, "named.txt"), filepath.Join(dir, "all"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, object := range objects {
		names = append(names, object.GetName())
	}
	if got, want := strings.Join(names, " "), "named a-z b c x-d x-own d other"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, path := range []string{"none", "missing.yaml"} {
		if _, err := source.Read(filepath.Join(dir, path)); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("Read(%s): %v, want an error that names it", path, err)
		}
	}
}

func TestReadKeepsVersionsOfAnObject(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"kustomization.yaml": "resources: [v1.yaml, v2.yaml]",
		"v1.yaml":            "{apiVersion: example.com/v1, kind: Widget, metadata: {name: sample}}",
		"v2.yaml":            "{apiVersion: example.com/v2, kind: Widget, metadata: {name: sample}}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if objects, err := source.Read(dir); len(objects) != 2 {
		t.Errorf("got %d objects and the error %v, want both versions", len(objects), err)
	}
}

// TestBrokenObjectInDirectory checks that an error in an object does not make it a file of another
// tool.
func TestBrokenObjectInDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("kind: Pod\nmetadata: {name: a}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := source.Read(dir); err == nil || !strings.Contains(err.Error(), "it has no apiVersion") {
		t.Errorf("got %v, want an error about the apiVersion", err)
	}
}
