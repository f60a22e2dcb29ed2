package sample_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

func TestCustom(t *testing.T) {
	for _, test := range []struct{ name, schema, want string }{
		{"no schema", ``, ``},
		{"optional fields", `{properties: {spec: {type: object, properties: {a: {type: string}}}}}`, `spec: {}`},
		{
			"required fields",
			`{properties: {spec: {type: object, required: [a, b, c, d], properties: {a: {type: string}, b: {type: integer, minimum: 3}, c: {type: boolean}, d: {type: number, maximum: 0.5}}}}}`,
			`spec: {a: gatehouse, b: 3, c: true, d: 0.5}`},
		{"enumerations and defaults",
			`{required: [spec], properties: {spec: {type: object, required: [a, b], properties: {a: {type: string, enum: [red, blue]}, b: {type: integer, default: 7}}}}}`,
			`spec: {a: red, b: 7}`},
		{"lists with a minimum length",
			`{properties: {spec: {type: object, required: [a, b], properties: {a: {type: array, minItems: 2, items: {type: string}}, b: {type: array, items: {type: string}}}}}}`,
			`spec: {a: [gatehouse, gatehouse], b: []}`},
		{"formats and lengths",
			`{properties: {spec: {type: object, required: [a, b, c], properties: {a: {type: string, format: date-time}, b: {type: string, minLength: 12}, c: {type: string, maxLength: 4}}}}}`,
			`spec: {a: "2027-01-31T12:00:00Z", b: gatehousexxx, c: gate}`},
		{"patterns",
			`{properties: {spec: {type: object, required: [a, b, c], properties: {a: {type: string, pattern: "^(eth|IB)$"}, b: {type: string, pattern: "^[0-9]+(ms|s)$"}, c: {type: string, pattern: "^[a-z]+$"}}}}}`,
			`spec: {a: eth, b: 0ms, c: gatehouse}`},
		{
			"alternatives",
			`{properties: {spec: {type: object, oneOf: [{required: [a]}, {required: [b]}], properties: {a: {type: string}, b: {type: string}}}}}`,
			`spec: {a: gatehouse}`},
		{"integers or strings",
			`{properties: {spec: {type: object, required: [a], properties: {a: {x-kubernetes-int-or-string: true}}}}}`,
			`spec: {a: 1}`},
		{"status", `{required: [status], properties: {status: {type: object}}}`, ``},
	} {
		t.Run(test.name, func(t *testing.T) {
			version := apiextensionsv1.CustomResourceDefinitionVersion{Name: "v1", Served: true}
			if test.schema != "" {
				version.Schema = &apiextensionsv1.CustomResourceValidation{}
				if err := yaml.UnmarshalStrict([]byte(test.schema), &version.Schema.OpenAPIV3Schema); err != nil {
					t.Fatal(err)
				}
			}
			crd := &apiextensionsv1.CustomResourceDefinition{}
			crd.Spec.Group, crd.Spec.Names.Kind = "example.com", "Widget"
			got := sample.Custom(crd, version).Object
			want := map[string]any{}
			if err := yaml.Unmarshal([]byte(test.want), &want); err != nil {
				t.Fatal(err)
			}
			want["apiVersion"], want["kind"] = "example.com/v1", "Widget"
			gotText, _ := yaml.Marshal(got)
			wantText, _ := yaml.Marshal(want)
			if diff := cmp.Diff(string(wantText), string(gotText)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestVariations(t *testing.T) {
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(`
apiVersion: example.com/v1
kind: Widget
metadata: {name: a, labels: {b: c}}
spec:
  ports: [{name: web, protocol: TCP}, {name: dns, protocol: UDP}]
  size: 3
status: {ready: true}
`), &object.Object); err != nil {
		t.Fatal(err)
	}
	before := object.DeepCopy()
	var titles []string
	for _, v := range sample.Variations(object, 8) {
		titles = append(titles, v.Title)
		if cmp.Equal(v.Object, before) {
			t.Errorf("%s: the object has no difference", v.Title)
		}
	}
	want := []string{
		"without spec", "without metadata.labels", "without spec.ports", "with one more item in spec.ports",
		"with one item less in spec.ports", "without spec.size", "without spec.ports[0].name",
		"without spec.ports[0].protocol",
	}
	if diff := cmp.Diff(want, titles); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(before, object); diff != "" {
		t.Errorf("the object changed (-want +got):\n%s", diff)
	}
}

func TestExtensions(t *testing.T) {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := yaml.UnmarshalStrict([]byte(`
spec:
  group: example.com
  names: {kind: Widget}
  versions:
  - name: v1
    schema:
      openAPIV3Schema:
        properties:
          spec:
            properties:
              color: {type: string, enum: [red, blue]}
              link: {type: string, pattern: "^(eth|IB)$"}
              size: {type: integer}
              paint: {type: object, properties: {glossy: {type: boolean}, thick: {type: boolean}}}
              arguments: {type: object, x-kubernetes-preserve-unknown-fields: true}
`), crd); err != nil {
		t.Fatal(err)
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1", "kind": "Widget", "metadata": map[string]any{"name": "a"},
		"spec": map[string]any{"color": "red", "template": map[string]any{"spec": map[string]any{}}}}}
	before := object.DeepCopy()
	var titles []string
	for _, v := range sample.Extensions(object, []*apiextensionsv1.CustomResourceDefinition{crd}, 20) {
		titles = append(titles, v.Title)
	}
	want := []string{"with spec.template.metadata.name", "with spec.arguments", `with the value "blue" in spec.color`, `with the value "eth" in spec.link`,
		`with the value "IB" in spec.link`, "with spec.paint", "with spec.size", "with only spec.paint.glossy",
		"with only spec.paint.thick"}
	if diff := cmp.Diff(want, titles); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(before, object); diff != "" {
		t.Errorf("the object changed (-want +got):\n%s", diff)
	}
}

func TestAddServiceAccount(t *testing.T) {
	pod := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(`
apiVersion: v1
kind: Pod
spec: {containers: [{name: a}, {name: b, volumeMounts: [{name: own, mountPath: /own}]}]}
`), &pod.Object); err != nil {
		t.Fatal(err)
	}
	sample.AddServiceAccount(pod)
	once := pod.DeepCopy()
	sample.AddServiceAccount(pod)
	if diff := cmp.Diff(once, pod); diff != "" {
		t.Errorf("the second time (-want +got):\n%s", diff)
	}
	var typed corev1.Pod
	if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(pod.Object, &typed, true); err != nil {
		t.Fatal(err)
	}
	spec := typed.Spec
	if spec.ServiceAccountName != "default" || len(spec.Volumes) != 1 || len(spec.Containers[1].VolumeMounts) != 2 ||
		spec.Containers[0].VolumeMounts[0].Name != spec.Volumes[0].Name {
		t.Errorf("got %+v", spec)
	}

	if err := unstructured.SetNestedField(pod.Object, false, "spec", "automountServiceAccountToken"); err != nil {
		t.Fatal(err)
	}
	sample.AddServiceAccount(pod)
	want := map[string]any{"serviceAccountName": "default", "automountServiceAccountToken": false, "containers": []any{
		map[string]any{"name": "a"},
		map[string]any{"name": "b", "volumeMounts": []any{map[string]any{"name": "own", "mountPath": "/own"}}},
	}}
	if diff := cmp.Diff(want, pod.Object["spec"]); diff != "" {
		t.Errorf("without a token (-want +got):\n%s", diff)
	}
}

// TestForms checks that each entry of forms.yaml changes the object of its kind in builtin.yaml.
func TestForms(t *testing.T) {
	titles := map[string]bool{}
	for _, object := range sample.Builtin() {
		before := object.DeepCopy()
		for _, v := range sample.Forms(object) {
			titles[object.GetKind()+" "+v.Title] = true
			if cmp.Equal(v.Object, before) {
				t.Errorf("%s %s: the object has no difference", object.GetKind(), v.Title)
			}
		}
		if diff := cmp.Diff(before, object); diff != "" {
			t.Errorf("%s: the object changed (-want +got):\n%s", object.GetKind(), diff)
		}
	}
	for _, want := range []string{"Service of type ExternalName", "Pod with an extended resource"} {
		if !titles[want] {
			t.Errorf("%s is missing", want)
		}
	}
	custom := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Service"}}
	if forms := sample.Forms(custom); forms != nil {
		t.Errorf("forms of a custom resource: %v", forms)
	}
}

// widget returns a custom resource with a spec, and its definition with a schema. Both are in YAML.
func widget(
	t *testing.T, spec, schema string,
) (*unstructured.Unstructured, []*apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	object, crd := &unstructured.Unstructured{}, &apiextensionsv1.CustomResourceDefinition{}
	if err := yaml.Unmarshal([]byte("{apiVersion: example.com/v1, kind: Widget, spec: "+spec+"}"), object); err != nil {
		t.Fatal(err)
	}
	if err := yaml.UnmarshalStrict([]byte("spec: {group: example.com, names: {kind: Widget}, "+
		"versions: [{name: v1, schema: {openAPIV3Schema: "+schema+"}}]}"), crd); err != nil {
		t.Fatal(err)
	}
	return object, []*apiextensionsv1.CustomResourceDefinition{crd}
}

func TestEdgeCases(t *testing.T) {
	object, definitions := widget(t, `{disks: [{size: 1Gi}], zones: 3}`, `{properties: {spec: {properties: {
  backups: {type: array, items: {properties: {s3: {required: [id], properties: {id: {type: integer}}}}}}}}}}`)
	specs := map[string]string{}
	for _, v := range sample.EdgeCases(object, definitions) {
		spec, _ := json.Marshal(v.Object.Object["spec"])
		specs[v.Title] = string(spec)
	}
	const unchanged = `"disks":[{"size":"1Gi"}],"zones":3}`
	for title, want := range map[string]string{
		`without spec.disks[0].size`:                       `{"disks":[{}],"zones":3}`,
		`with the value "gatehouse" in spec.disks[0].size`: `{"disks":[{"size":"gatehouse"}],"zones":3}`,
		`with the value [] in spec.disks`:                  `{"disks":[],"zones":3}`,
		`without disks, but with spec.backups[0]`:          `{"backups":[{}],"zones":3}`,
		`with the value 0 in spec.zones`:                   `{"disks":[{"size":"1Gi"}],"zones":0}`,
		`with no optional fields in spec.backups[0]`:       `{"backups":[{}],` + unchanged,
		`with no optional fields in spec.backups[0].s3`:    `{"backups":[{"s3":{"id":1}}],` + unchanged,
	} {
		if specs[title] != want {
			t.Errorf("%s: got %s, want %s", title, specs[title], want)
		}
	}
}

func TestStatusConditions(t *testing.T) {
	for schema, name := range map[string]string{
		`items: {properties: {type: {enum: [Done, Bound]}}}`:       "Bound",
		`items: {properties: {type: {enum: [Done, Failed]}}}`:      "Done",
		`items: {properties: {type: {enum: [Failed, Ready]}}}`:     "Ready",
		`items: {properties: {type: {type: string}}}, maxItems: 2`: "Ready",
	} {
		got := sample.Status(widget(t, `{}`,
			`{x-kubernetes-validations: [{rule: "self.status.conditions.exists(c, c.type == 'Bound')"}], `+
				`properties: {status: {properties: {conditions: {type: array, `+schema+`}}}}}`))
		want := map[string]any{"conditions": []any{map[string]any{"type": name, "status": "True"}}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", schema, diff)
		}
	}
}

func TestEdgeCasesOutsideOfSpec(t *testing.T) {
	object, definitions := widget(t, `{}`, `{properties: {rules: {items: {properties: {port: {type: integer}}}}}}`)
	object.Object["rules"] = []any{map[string]any{"host": "a"}}
	cases := sample.EdgeCases(object, definitions)
	for _, want := range []string{
		"with one more item in rules", "without rules[0].host", "with rules[0].port",
		`with the value "gatehouse" in rules[0].host`,
	} {
		if !slices.ContainsFunc(cases, func(v sample.Variation) bool { return v.Title == want }) {
			t.Errorf("%q is missing", want)
		}
	}
}

func TestStatusWithOnlyConditions(t *testing.T) {
	object, _ := widget(t, `{}`, `{}`)
	object.Object["status"] = map[string]any{"conditions": []any{}, "phase": "Done", "url": "a"}
	got := sample.StatusVariations(object, 1)[0].Object.Object["status"]
	if diff := cmp.Diff(map[string]any{"conditions": []any{}}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestUserItems(t *testing.T) {
	for _, test := range []struct{ name, spec, patched, want string }{
		{"no change", `{a: [{name: a}]}`, `{a: [{name: a}]}`, ``},
		{"a new map", `{}`, `{a: {labels: {b: c}}}`, `{a: {labels: {gatehouseuser: "yes"}}}`},
		{"other keys", `{}`, `{a: [{name: a, port: 1, path: /a}]}`, `{a: [{name: gatehouseuser, port: 1001, path: /a2}]}`},
		{"a nested name", `{}`, `{a: [{ref: {name: a}}]}`, `{a: [{ref: {name: gatehouseuser}}]}`},
		{"one item of each type", `{}`, `{a: [{name: a, type: b}]}`, ``},
	} {
		parse := func(spec string) (object map[string]any) {
			if err := utilyaml.Unmarshal([]byte("spec: "+spec), &object); err != nil {
				t.Fatal(err)
			}
			return object
		}
		var got any
		for _, v := range sample.UserItems(parse(test.spec), parse(test.patched), 1) {
			got = v.Object.Object["spec"]
		}
		if want := parse(test.want)["spec"]; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", test.name, got, want)
		}
	}
}

func TestCustomLimitsSize(t *testing.T) {
	var schema apiextensionsv1.JSONSchemaProps
	if err := yaml.Unmarshal([]byte(`{required: [a, b, c], properties: {
  a: {type: string, minLength: 2000000},
  b: {type: array, minItems: 500, items: {type: array, minItems: 500, items: {type: string}}},
  c: {type: object, minProperties: 200000, additionalProperties: {type: string}}}}`), &schema); err != nil {
		t.Fatal(err)
	}
	object := sample.Custom(&apiextensionsv1.CustomResourceDefinition{}, apiextensionsv1.CustomResourceDefinitionVersion{
		Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &schema},
	})
	if encoded, err := json.Marshal(object); err != nil || len(encoded) > 1<<20 {
		t.Errorf("the object has %d bytes, error %v", len(encoded), err)
	}
}
