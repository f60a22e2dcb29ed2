package manifest_test

import (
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
		text string
		want []string // parts of the error
	}{
		"syntax":             {first + "apiVersion: v1\nkind: [\n", []string{"f.yaml:6: document 2: YAML syntax"}},
		"a label":            {"apiVersion: v1\nkind: A\nmetadata:\n  labels: {a: 1}\n", []string{"f.yaml:4: ", "labels.a: a value has the type number"}},
		"text after the end": {first + "apiVersion: v1\nkind: A\n...\nkind: B\n", []string{"f.yaml:5: ", "would drop it"}},
		"two values":         {"# a\n{apiVersion: v1, kind: A}\n{apiVersion: v1, kind: B}", []string{"would drop it"}},
		"less indentation":   {"  apiVersion: v1\n  kind: A\ndata: {}", []string{"would drop it"}},
		"no kind": {"\n\napiVersion: v1\n",
			[]string{"f.yaml:3: document 1: not a Kubernetes object: it has no kind"}},
		"no apiVersion": {"kind: Pod\n",
			[]string{"f.yaml:1: document 1: not a Kubernetes object: it has no apiVersion"}},
		"two problems": {"kind: Pod\n---\napiVersion: v1\n", []string{"f.yaml:1: document 1", "f.yaml:3: document 2"}},
		"item without kind": {"apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1}\n",
			[]string{"f.yaml:4: document 1: not a Kubernetes object: it has no kind"}},
		"a template": {"apiVersion: v1\nkind: {{ .Values.kind }}\n", []string{"f.yaml:1: ", "render the template"}},
		"a scalar":   {"hello\n", []string{"f.yaml:1: document 1: "}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := manifest.Parse("f.yaml", []byte(test.text))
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
