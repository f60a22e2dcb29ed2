package tables

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

const (
	goodObject = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: good}\ndata: {a: \"${b}\"}\n"
	badObject  = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: bad}\n"
)

// TestShortForms compares the steps of cases in short forms with their full forms.
func TestShortForms(t *testing.T) {
	files := map[string]string{
		"p/good.yaml":       goodObject,
		"p/several.yaml":    goodObject + "---\n" + badObject,
		"p/bad/x/one.yaml":  badObject,
		"p/bad/two.json":    `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "two"}}`,
		"p/bad/_ignored.md": "no object",
	}
	const good = `{"apiVersion":"v1","data":{"a":"${b}"},"kind":"ConfigMap","metadata":{"name":"good"}}`
	const bad = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"bad"}}`
	const two = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"two"}}`
	for _, tt := range []struct {
		name, table string
		want        []string // position, id and steps of each case
	}{
		{"one request", "cases:\n- {create: good.yaml, expect: allowed}\n", []string{
			`p/t.yaml:2:3 p/t/good [{"create":` + good + `,"expect":{}}]`,
		}},
		{"words", "cases:\n- {create: good.yaml, expect: denied}\n- {name: i, create: good.yaml, expect: invalid}\n" +
			"- {name: d, create: good.yaml, expect: {denied: bad}}\n", []string{
			`p/t.yaml:2:3 p/t/good [{"create":` + good + `,"expect":{"denied":""}}]`,
			`p/t.yaml:3:3 p/t/i [{"create":` + good + `,"expect":{"invalid":""}}]`,
			`p/t.yaml:4:3 p/t/d [{"create":` + good + `,"expect":{"denied":"bad"}}]`,
		}},
		{"raw from the top", "cases:\n- {name: a, raw: //p/good.yaml, merge: {data: null}}\n", []string{
			`p/t.yaml:2:3 p/t/a [{"raw":{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"good"}},"expect":{}}]`,
		}},
		{"one of several objects", "cases:\n- {create: several.yaml#bad}\n", []string{
			`p/t.yaml:2:3 p/t/several-configmap-bad [{"create":` + bad + `,"expect":{}}]`,
		}},
		{"all of several objects", "cases:\n- {create: several.yaml, expect: denied}\n", []string{
			`p/several.yaml:1:1 p/t/several-configmap-good [{"create":` + good + `,"expect":{"denied":""}}]`,
			`p/several.yaml:6:1 p/t/several-configmap-bad [{"create":` + bad + `,"expect":{"denied":""}}]`,
		}},
		{"a directory", "cases:\n- {create: bad, expect: denied}\n", []string{
			`p/bad/two.json:1:1 p/t/two [{"create":` + two + `,"expect":{"denied":""}}]`,
			`p/bad/x/one.yaml:1:1 p/t/x-one [{"create":` + bad + `,"expect":{"denied":""}}]`,
		}},
		{"fields of the last step", `
steps:
- create: good.yaml
- patch: good.yaml
  merge: ${change}
cases:
- {name: a, set: {change: {data: {a: b}}}}
- {name: b, set: {change: {data: {a: c}}}, user: {name: alice}, expect: denied}
- {name: c, delete: good.yaml}
`, []string{
			`p/t.yaml:7:3 p/t/a [{"create":` + good + `,"expect":{}} {"patch":{"apiVersion":"v1","kind":"ConfigMap",` +
				`"metadata":{"name":"good"}},"merge":{"data":{"a":"b"}},"expect":{}}]`,
			`p/t.yaml:8:3 p/t/b [{"create":` + good + `,"expect":{}} {"patch":{"apiVersion":"v1","kind":"ConfigMap",` +
				`"metadata":{"name":"good"}},"merge":{"data":{"a":"c"}},"user":{"name":"alice"},"expect":{"denied":""}}]`,
			`p/t.yaml:9:3 p/t/c [{"delete":{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"good"}},"expect":{}}]`,
		}},
		{"files from sets", "steps:\n- create: ${file}\n  expect: {stored: \"${file}\"}\ncases:\n" +
			"- {name: a, set: {file: bad/two.json}}\n", []string{
			`p/t.yaml:5:3 p/t/a [{"create":` + two + `,"expect":{"stored":` + two + `}}]`,
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files["p/t.yaml"] = tt.table + "manifests: []\n"
			writeTree(t, files)
			tables, err := Load(Options{}, "p/t.yaml")
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, c := range tables.Cases {
				var steps []string
				for i := range c.Steps {
					step, err := c.ResolveStep(i, format.Vars{})
					if err != nil {
						t.Fatal(err)
					}
					encoded, err := json.Marshal(step)
					if err != nil {
						t.Fatal(err)
					}
					steps = append(steps, string(encoded))
				}
				got = append(got, c.Position.String()+" "+c.ID+" ["+strings.Join(steps, " ")+"]")
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("cases (-want +got):\n%s", diff)
			}
		})
	}
}

func TestShortFormErrors(t *testing.T) {
	for _, tt := range []struct{ name, table, want string }{
		{"missing file", "cases:\n- {create: bda.yaml}\n",
			"p/t.yaml:2:12: stat p/bda.yaml: no such file or directory; want an object, or the path of a file with one"},
		{"several objects in a step", "cases:\n- {name: a, steps: [{create: several.yaml}]}\n",
			"p/t.yaml:2:30: several.yaml contains 2 objects; name one of them, as in several.yaml#good"},
		{"unknown object", "cases:\n- {create: several.yaml#godo}\n",
			"p/t.yaml:2:12: several.yaml#godo: the file has no object with this name"},
		{"unknown word", "cases:\n- {create: good.yaml, expect: deny}\n",
			`p/t.yaml:2:31: expect: got the string "deny", want allowed, denied, invalid, skipped, answered, or a mapping such as {denied: TEXT}`},
		{"misspelled verb", "cases:\n- {name: a, creat: good.yaml}\n",
			`p/t.yaml:2:13: unknown field "creat"; did you mean "create"?`},
		{"steps and a field of a step", "cases:\n- {name: a, steps: [{create: good.yaml}], expect: denied}\n",
			"p/t.yaml:2:43: expect: this case has a list of steps; move the field into a step"},
		{"two requests", "cases:\n- {create: good.yaml, delete: good.yaml}\n", "a step must have exactly one verb"},
		{"no name", "cases:\n- {create: {apiVersion: v1, kind: ConfigMap}}\n", "p/t.yaml:2:3: the case has no name"},
		{"two outcomes", "cases:\n- {create: good.yaml, expect: {denied: a, invalid: b}}\n",
			"expect: use only one of denied, invalid and error"},
		{"unquoted reference", "set: {a: b}\ncases:\n- {create: good.yaml, set: {a: b}, user: {name: ${a}}}\n",
			"p/t.yaml:3:49: inside {...} and [...], a reference must be in quotes"},
		{"unquoted reference in the first line", "cases: [{create: good.yaml, set: {a: ${a}}}]\n",
			"p/t.yaml:1:38: inside {...} and [...], a reference must be in quotes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			writeTree(t, map[string]string{"p/t.yaml": tt.table, "p/good.yaml": goodObject,
				"p/several.yaml": goodObject + "---\n" + badObject})
			_, err := Load(Options{}, "p")
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
		})
	}
}

// TestFolders checks the cases for objects in directories with certain names.
func TestFolders(t *testing.T) {
	const crd = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: crd}}"
	files := map[string]string{
		"crds/crd.yaml": crd, "crds/valid/good.yaml": goodObject, "crds/invalid/a/bad.yaml": badObject,
		"crds/invalid/a/valid/good.yaml": goodObject, "crds/used/invalid/good.yaml": goodObject,
		"crds/used/test.yaml":        "cases: [{setup: [invalid/old.yaml], create: invalid/good.yaml, expect: denied}]",
		"crds/used/invalid/old.yaml": badObject,
		"crds/other/good.yaml":       goodObject,
	}
	for _, tt := range []struct {
		path string
		want []string
	}{
		{"crds", []string{"crds/used/test/good denied []", "crds/invalid/a-bad invalid [crd]",
			"crds/invalid/a-valid-good invalid [crd]", "crds/used/invalid/good invalid []",
			"crds/used/invalid/old invalid []", "crds/valid/good allowed [crd]"}},
		{"crds/valid", []string{"crds/valid/good allowed [crd]"}},
		{"crds/invalid/a/valid", []string{"crds/invalid/a/valid/good allowed [bad]"}},
	} {
		writeTree(t, files)
		tables, err := Load(Options{}, tt.path)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range tables.Cases {
			step, err := c.ResolveStep(0, format.Vars{})
			if err != nil {
				t.Fatal(err)
			}
			expect := map[bool]string{step.Expect.Denied != nil: "denied", step.Expect.Invalid != nil: "invalid",
				!step.Expect.Fails(): "allowed"}[true]
			manifests := []string{}
			for _, m := range c.Manifests {
				manifests = append(manifests, m.GetName())
			}
			got = append(got, fmt.Sprint(c.ID, " ", expect, " ", manifests))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.path, diff)
		}
	}
}

// TestCRDsElsewhere checks that tests of custom resources use CRDs from anywhere in the
// given paths, but only if there are none beside the tests.
func TestCRDsElsewhere(t *testing.T) {
	crd := func(name string) string {
		return "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: " + name + "}}"
	}
	const object = "{apiVersion: example.com/v1, kind: Box, metadata: {name: good}}"
	writeTree(t, map[string]string{
		"p/bases/crd.yaml": crd("base"), "p/tests/valid/good.yaml": object,
		"p/other/crd.yaml": crd("other"), "p/other/valid/good.yaml": object,
	})
	tables, err := Load(Options{CRDs: true}, "p")
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][]string{}
	for _, c := range tables.Cases {
		for _, m := range c.Manifests {
			got[c.ID] = append(got[c.ID], m.GetName())
		}
	}
	want := map[string][]string{"p/tests/valid/good": {"base", "other"}, "p/other/valid/good": {"other"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("CRDs by case (-want +got):\n%s", diff)
	}

	// The others are not tested, so they do not count for the coverage.
	named := Options{CRDs: true, Manifests: []string{"p/bases"}}
	if tables, err = Load(named, "p"); err != nil {
		t.Fatal(err)
	}
	if len(tables.Manifests) != 1 || tables.Manifests[0].GetName() != "base" {
		t.Errorf("%d CRDs are tested, want only the named one", len(tables.Manifests))
	}
}
