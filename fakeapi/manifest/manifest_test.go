package manifest_test

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestParse(t *testing.T) {
	const text = `# a comment
---
# about the first
apiVersion: v1
kind: ConfigMap
metadata: {name: a}
data:
  text: |
    ---not a separator
---
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Secret, metadata: {name: b}}
- {apiVersion: v1, kind: Secret, metadata: {name: c}}
--- # the last
apiVersion: v1
kind: Namespace
metadata: {name: d}
`
	objects, err := manifest.Parse("f.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, object := range objects {
		got = append(got, object.Where()+" "+object.GetKind()+" "+object.GetName())
	}
	want := []string{
		"f.yaml:4: document 1 ConfigMap a",
		"f.yaml:15: document 2 Secret b",
		"f.yaml:16: document 2 Secret c",
		"f.yaml:18: document 3 Namespace d",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Integers keep their type and value, even if a float64 cannot represent them.
func TestParseKeepsIntegers(t *testing.T) {
	for _, text := range []string{
		"apiVersion: v1\nkind: A\nspec: {large: 9007199254740993, fraction: 0.5}\n",
		`{"apiVersion": "v1", "kind": "A", "spec": {"large": 9007199254740993, "fraction": 0.5}}`,
	} {
		objects, err := manifest.Parse("f.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]any{"large": int64(9007199254740993), "fraction": 0.5}
		if got := objects[0].Object["spec"]; !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	const first = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\n"
	tests := map[string]struct {
		file string // f.yaml when empty
		text string
		want []string // parts of the error
	}{
		"syntax": {"", first + "apiVersion: v1\nkind: [\n", []string{"f.yaml:6: document 2: YAML syntax"}},
		"duplicate key": {"", first + "apiVersion: v1\nkind: A\nkind: B\n",
			[]string{"f.yaml:7: document 2: ", "a key is repeated"}},
		"duplicate key in JSON": {"", "{\n\"apiVersion\": \"v1\",\n\"kind\": \"A\",\n\"kind\": \"B\"}",
			[]string{"f.yaml:4: document 1: ", "a key is repeated"}},
		"no kind": {"", "\n\napiVersion: v1\n",
			[]string{"f.yaml:3: document 1: not a Kubernetes object: it has no kind"}},
		"no apiVersion": {"", "kind: Pod\n",
			[]string{"f.yaml:1: document 1: not a Kubernetes object: it has no apiVersion"}},
		"two problems": {"", "kind: Pod\n---\napiVersion: v1\n", []string{"f.yaml:1: document 1", "f.yaml:3: document 2"}},
		"item without kind": {"", "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1}\n",
			[]string{"f.yaml:1: document 1: the item at line 4: not a Kubernetes object: it has no kind"}},
		"a template": {"", "apiVersion: v1\nkind: {{ .Values.kind }}\n", []string{"f.yaml:1: ", `"helm template"`}},
		"a chart":    {"shop/Chart.yaml", "apiVersion: v2\nname: shop\n", []string{`"helm template shop"`}},
		"a scalar":   {"", "hello\n", []string{"f.yaml:1: document 1: "}},
		"a kustomization": {"config/kustomization.yaml", "resources: [a.yaml]\n",
			[]string{"config/kustomization.yaml:1: document 1: this is a kustomization", "kustomize build config"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := manifest.Parse(cmp.Or(test.file, "f.yaml"), []byte(test.text))
			if err == nil {
				t.Fatal("no error")
			}
			for _, want := range test.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q does not say %q", err, want)
				}
			}
		})
	}
}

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

	objects, err := manifest.Read(filepath.Join(dir, "named.txt"), filepath.Join(dir, "all"))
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
		if _, err := manifest.Read(filepath.Join(dir, path)); err == nil || !strings.Contains(err.Error(), path) {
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
	if objects, err := manifest.Read(dir); len(objects) != 2 {
		t.Errorf("got %d objects and the error %v, want both versions", len(objects), err)
	}
}

// TestBrokenObjectInDirectory checks that a mistake in an object does not make it a file of another tool.
func TestBrokenObjectInDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("kind: Pod\nmetadata: {name: a}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := manifest.Read(dir); err == nil || !strings.Contains(err.Error(), "it has no apiVersion") {
		t.Errorf("got %v, want an error about the apiVersion", err)
	}
}
