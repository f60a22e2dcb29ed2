package tables

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const policyManifest = `# a comment
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: p}
spec:
  validations:
  - expression: object.data == {}
    messageExpression: >-
      'no ${data}'
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: ConfigMap, metadata: {name: params}, data: {on: "1"}}
- apiVersion: v1
  kind: Namespace
  metadata: {name: ns}
`

const policyTable = `title: A table
bind: false
steps:
- create: {apiVersion: v1, kind: Namespace, metadata: {name: fixed}}
  user: {name: alice}
cases:
- {name: one}
- {name: two}
`

// writeTree writes files into a temporary directory and makes it the working directory.
func writeTree(t *testing.T, files map[string]string) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
}

func TestLoad(t *testing.T) {
	const configMap = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "other"}}`
	all := map[string]string{
		"p/policy.yaml":                policyManifest,
		"p/test.yaml":                  policyTable,
		"p/kustomization.yaml":         "kind: Kustomization\nresources: [policy.yaml]\n",
		"tests/kustomization.yml":      "resources: [../p]\n",
		"tests/out/report.json":        `{"schemaVersion": 1, "verdict": "passed"}`,
		"p/testdata/x.yaml":            "broken: [",
		"p/empty.yaml":                 "---\n# nothing\n",
		"tests/a.yml":                  policyTable + "manifests: [../p, ../more/map.json]\n",
		"tests/none.yaml":              policyTable + "manifests: []\n",
		"more/map.json":                configMap,
		"more/apart.yaml":              configMap,
		"more/deep/apart.yaml":         configMap,
		"more/.github/workflow.yaml":   "on: push\n",
		"named/table-without-any.yaml": policyTable,
	}
	const ofPolicy = "Namespace ns, ConfigMap params, ValidatingAdmissionPolicy p"
	for _, tt := range []struct {
		name  string
		paths []string
		want  []string // cases with their manifests
		read  int      // number of manifests
	}{
		{"manifests beside the table", []string{"p"}, []string{"p/test/one: " + ofPolicy, "p/test/two: " + ofPolicy},
			3},
		{"a table by its file", []string{"./p/test.yaml"},
			[]string{"p/test/one: " + ofPolicy, "p/test/two: " + ofPolicy}, 3},
		{"a directory and a file in it", []string{"p", "p/test.yaml"},
			[]string{"p/test/one: " + ofPolicy, "p/test/two: " + ofPolicy}, 3},
		{
			"manifests that the table lists", []string{"tests"}, []string{
				"tests/a/one: Namespace ns, ConfigMap params, ConfigMap other, ValidatingAdmissionPolicy p",
				"tests/a/two: Namespace ns, ConfigMap params, ConfigMap other, ValidatingAdmissionPolicy p",
				"tests/none/one: ", "tests/none/two: ",
			}, 4,
		},
		{
			"manifests of the command line", []string{"more/map.json", "named"},
			[]string{"named/table-without-any/one: ConfigMap other", "named/table-without-any/two: ConfigMap other"}, 1,
		},
		{"manifests that no table uses", []string{"p", "more"},
			[]string{"p/test/one: " + ofPolicy, "p/test/two: " + ofPolicy}, 6},
	} {
		t.Run(tt.name, func(t *testing.T) {
			writeTree(t, all)
			tables, err := Load(Options{}, tt.paths...)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, c := range tables.Cases {
				var manifests []string
				for _, m := range c.Manifests {
					manifests = append(manifests, m.GetKind()+" "+m.GetName())
				}
				got = append(got, c.ID+": "+strings.Join(manifests, ", "))
				if !c.Serial {
					t.Errorf("%s is not serial", c.ID)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("cases (-want +got):\n%s", diff)
			}
			if len(tables.Manifests) != tt.read {
				t.Errorf("%d manifests were read, want %d", len(tables.Manifests), tt.read)
			}
		})
	}
}

func TestManifestPositions(t *testing.T) {
	writeTree(t, map[string]string{"p/policy.yaml": policyManifest, "p/test.yaml": policyTable})
	tables, err := Load(Options{}, "p")
	if err != nil {
		t.Fatal(err)
	}
	positions := map[string]string{}
	for _, m := range tables.Manifests {
		name := m.GetName()
		positions[name] = m.Position.String()
		for _, path := range []string{"metadata.name", "spec.validations[0].expression",
			"spec.validations[0].messageExpression"} {
			positions[name+" "+path] = m.LocateField(path).String()
		}
	}
	for path, want := range map[string]string{
		"p":                                "p/policy.yaml:2:1",
		"p metadata.name":                  "p/policy.yaml:4:18",
		"p spec.validations[0].expression": "p/policy.yaml:7:17",
		"p spec.validations[0].messageExpression": "p/policy.yaml:9",
		"params":                                "p/policy.yaml:14:3",
		"ns":                                    "p/policy.yaml:15:3",
		"ns metadata.name":                      "p/policy.yaml:17:20",
		"ns spec.validations[0].expression":     "p/policy.yaml:15:3",
		"params spec.validations[0].expression": "p/policy.yaml:14:3",
		"params metadata.name":                  "p/policy.yaml:14:54",
	} {
		if positions[path] != want {
			t.Errorf("position of %s: got %s, want %s", path, positions[path], want)
		}
	}
	if text := tables.Manifests[0].Object["spec"].(map[string]any)["validations"].([]any)[0].(map[string]any)["messageExpression"]; text != "'no ${data}'" {
		t.Errorf("a manifest's text is %v, want it unchanged", text)
	}
}

func TestLoadErrors(t *testing.T) {
	for _, tt := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"no table", map[string]string{"p/policy.yaml": policyManifest}, "p: found no tests: want a YAML file with cases, or objects in directories named allowed, denied, invalid, valid"},
		{"missing path", nil, "stat p: no such file or directory"},
		{"neither", map[string]string{"p/values.yaml": "\nsetup: []\n"}, "p/values.yaml:2:1: neither a table, which has cases, nor a Kubernetes object, which has apiVersion and kind"},
		{"no apiVersion", map[string]string{"p/a.yaml": "kind: ConfigMap\n"}, "p/a.yaml:1: document 1: not a Kubernetes object: it has no apiVersion"},
		{"a list", map[string]string{"p/a.yaml": "- a\n"}, "neither tables nor Kubernetes objects: p/a.yaml"},
		{"no YAML", map[string]string{"p/a.yaml": "apiVersion: v1\nkind: Pod\n---\na: [\n"}, "p/a.yaml:4: document 2: YAML syntax: a value is missing"},
		{"an item without a type", map[string]string{"p/a.yaml": "{apiVersion: v1, kind: List, items: [{}]}\n"}, "p/a.yaml:1: document 1: not a Kubernetes object: it has no kind"},
		{"behaviors", map[string]string{"p/test.yaml": policyTable + "behaviors: [x]\n"}, "p/test.yaml:9:12: behaviors: a table that tests policies cannot list behaviors; remove the field"},
		{"missing manifest", map[string]string{"p/test.yaml": policyTable + "manifests: [x.yaml]\n"}, "p/test.yaml:9:13: manifests: stat p/x.yaml: no such file or directory"},
		{"a table as a manifest", map[string]string{"p/test.yaml": policyTable + "manifests: [test.yaml]\n"}, "p/test.yaml:9:13: manifests: p/test.yaml is a table: list only files that contain Kubernetes objects"},
		{"a directory without manifests", map[string]string{"p/test.yaml": policyTable + "manifests: [.]\n"}, "p/test.yaml:9:13: manifests: the directory p contains no manifests"},
		{"no list", map[string]string{"p/test.yaml": policyTable + "manifests: x.yaml\n"}, `p/test.yaml:9:12: manifests: got the string "x.yaml", want a list of files and directories`},
		{"no path", map[string]string{"p/test.yaml": policyTable + "manifests: [1]\n"}, "p/test.yaml:9:13: manifests[0]: got 1, want the path of a file or directory"},
		{"a sample as a manifest", map[string]string{"p/pod.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: a}}",
			"p/test.yaml": "cases: [{name: a, create: {apiVersion: v1, kind: Pod, metadata: {name: a}}}]\n"},
			"p/pod.yaml:1:1: this Pod already exists when p/test.yaml:1:9 creates it, because all manifests are created before a case: name the file in the case, as in {create: pod.yaml}"},
		{"unknown field", map[string]string{"p/test.yaml": policyTable + "stepz: []\n"}, `p/test.yaml:9:1: unknown field "stepz"; did you mean "steps"?`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			writeTree(t, tt.files)
			_, err := Load(Options{}, "p")
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
		})
	}
}

// TestLoadAdds checks the bindings and namespaces that Load adds.
func TestLoadAdds(t *testing.T) {
	const policies = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: plain}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: params}
spec: {paramKind: {apiVersion: v1, kind: ConfigMap}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicy, metadata: {name: bound}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: b}, spec: {policyName: bound}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: one, namespace: config}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: two}}
`
	const table = "cases:\n- {name: a, create: {apiVersion: v1, kind: Secret, metadata: {name: s, namespace: prod}}}\n"
	writeTree(t, map[string]string{"p/policy.yaml": policies, "p/test.yaml": table, "bind/policy.yaml": policies,
		"bind/test.yaml": table + "bind: true\n"})
	_, err := Load(Options{}, "p")
	const want = `p/policy.yaml:1:1: the policy plain has no binding, so it has no effect: add a ValidatingAdmissionPolicyBinding, or let Gatehouse bind it with --bind or, in the table, bind: true
p/policy.yaml:3:1: the policy params has no binding, so it has no effect: add a ValidatingAdmissionPolicyBinding, or let Gatehouse bind it with --bind or, in the table, bind: true`
	if diff := cmp.Diff(want, fmt.Sprint(err)); diff != "" {
		t.Errorf("error (-want +got):\n%s", diff)
	}
	for _, dir := range []string{"p", "bind"} {
		tables, err := Load(Options{Bind: dir == "p"}, dir)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]any{}
		for _, m := range tables.Cases[0].Manifests {
			if name := m.GetName(); strings.HasSuffix(m.GetKind(), "Binding") {
				got[name] = m.Object["spec"]
			} else if m.GetKind() == "Namespace" {
				got[name] = m.Position.String()
			}
		}
		deny := []any{"Deny"}
		want := map[string]any{
			"prod": dir + "/test.yaml:2:3", "config": dir + "/test.yaml:2:3",
			"b":     map[string]any{"policyName": "bound"},
			"plain": map[string]any{"policyName": "plain", "validationActions": deny},
			"params-1": map[string]any{"policyName": "params", "validationActions": deny,
				"paramRef": map[string]any{"name": "one", "namespace": "config", "parameterNotFoundAction": "Deny"}},
			"params-2": map[string]any{"policyName": "params", "validationActions": deny,
				"paramRef": map[string]any{"name": "two", "parameterNotFoundAction": "Deny"}},
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: bindings and namespaces (-want +got):\n%s", dir, diff)
		}
	}
}

func TestMisspelledCases(t *testing.T) {
	for text, isTable := range map[string]bool{
		"tests: [{create: pods, expect: allowed}]":                  true,
		"Cases: [{create: a.yaml}]":                                 true,
		"casse: [{steps: [{delete: {kind: Pod}, expect: denied}]}]": true,
		"tests: [{create: a.yaml}]\nmanifests: [policy.yaml]":       true,
		"steps: [{create: {kind: Pod}}]\nrows: [{name: a}]":         true,

		"tests: [{object: {kind: Pod}, expect: deny}]":     false,
		"tests: [{it: renders, set: {a: b}, asserts: []}]": false,
		"tests: [{delete: /users/1, expect: 204}]":         false,
		"accounts: [{name: a, create: true}]":              false,
		"patches: [{patch: a.yaml}]":                       false,
	} {
		writeTree(t, map[string]string{"policy.yaml": policyManifest, "test.yaml": policyTable, "more.yaml": text})
		_, err := Load(Options{}, ".")
		if !isTable {
			if err != nil {
				t.Errorf("%s: %v", text, err)
			}
			continue
		}
		key, _, _ := strings.Cut(text, ":")
		want := fmt.Sprintf("more.yaml:1:1: %q looks like a list of cases", key)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
