package generate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func titles(all []edit.Edits) []string {
	texts := make([]string, len(all))
	for i, edits := range all {
		texts[i] = edits.String()
	}
	return texts
}

const widgetSchema = `
type: object
x-kubernetes-validations: [{rule: "self.status.conditions.exists(c, c.type == 'Reserved')"}]
properties:
  spec:
    type: object
    required: [image, size, code, tags]
    properties:
      image: {type: string}
      size: {type: integer, minimum: 2, maximum: 9}
      code: {type: string, pattern: '^[A-Z]{3}-[0-9]$'}
      tags: {type: array, minItems: 1, items: {type: string, minLength: 12}}
      mode: {type: string, enum: [Fast, Slow]}
      lid: {type: object, properties: {weight: {type: integer}}}
  status:
    type: object
    properties:
      conditions: {type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}
`

func custom(schema *Schema) Object {
	return Custom(&apiextensionsv1.CustomResourceDefinition{}, apiextensionsv1.CustomResourceDefinitionVersion{
		Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: schema},
	}).Object
}

func TestCustom(t *testing.T) {
	want := parse[Object](t, `{image: "registry.example/gatehouse/other:v1", size: 2, code: AAA-0, tags: [gatehousexxx]}`)
	if diff := cmp.Diff(want, custom(parse[*Schema](t, widgetSchema))["spec"]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	huge := custom(parse[*Schema](t, `{properties: {spec: {type: array, minItems: 1000000000, items: {type: string, minLength: 1000000000}}}}`))
	if size := len(fmt.Sprint(huge)); size > 1<<20 {
		t.Errorf("a schema makes an object of %d bytes", size)
	}
}

func TestVariations(t *testing.T) {
	schema := parse[*Schema](t, widgetSchema)
	got := titles(Variations(custom(schema), schema))
	for _, want := range []string{
		"without spec.size", "with spec.size: 0", "with spec.size: 9", `with spec.image: "busybox"`, "with spec.tags: []",
		`with status: {"conditions":[{"status":"True","type":"Reserved"}]}`,
		`without metadata.name, with metadata.generateName: "gatehouse-"`,
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no variation %s in\n%s", want, strings.Join(got, "\n"))
		}
	}
	if again := titles(Variations(custom(schema), schema)); !slices.Equal(got, again) {
		t.Error("the variations are not deterministic")
	}
}

func TestVariationsOfAPod(t *testing.T) {
	got := titles(Variations(parse[Object](t, `
spec:
  initContainers: [{image: "registry.example:5000/init@sha256:0a", volumeMounts: [{name: a}]}]
  containers:
  - {image: "registry.example:5000/web:v1"}
  - {image: "registry.example:5000/logs", volumeMounts: [{name: a}]}
  volumes: [{name: a}]`), nil))
	for _, want := range []string{
		"with spec.automountServiceAccountToken: false, without spec.volumes, " +
			"without spec.containers[1].volumeMounts, without spec.initContainers[0].volumeMounts",
		`with spec.containers[0].image: "registry.example:5000/web"`,
		`with spec.initContainers[0].image: "registry.example:5000/init"`,
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no variation %s in\n%s", want, strings.Join(got, "\n"))
		}
	}
	if cutAtPort := `with spec.containers[1].image: "registry.example"`; slices.Contains(got, cutAtPort) {
		t.Errorf("got the variation %s", cutAtPort)
	}
}

func TestProjectedVolumeHasItsSources(t *testing.T) {
	schema := parse[*Schema](t, `
properties:
  spec:
    properties:
      projected: &projected {properties: {defaultMode: {type: integer}, sources: {type: array, items: {type: string}}}}
      other: *projected`)
	objects := []Object{parse[Object](t, "spec: {}"), parse[Object](t, "spec: {projected: {sources: [a]}, other: {sources: [a]}}")}
	var made []Object
	for _, object := range objects {
		for _, edits := range Variations(object, schema) {
			made = append(made, edits.Apply(object))
		}
		for _, added := range slices.Concat(Additions(object, schema)...) {
			made = append(made, edit.Edits{added.Edit}.Apply(object))
		}
	}
	for field, want := range map[string]bool{"projected": false, "other": true} {
		lacksSources := func(o Object) bool {
			return edit.Get(o, "spec", field) != nil && edit.Get(o, "spec", field, "sources") == nil
		}
		if got := slices.ContainsFunc(made, lacksSources); got != want {
			t.Errorf("some input has %s without sources: %t, want %t", field, got, want)
		}
	}
}

func TestAdditions(t *testing.T) {
	schema := parse[*Schema](t, widgetSchema)
	var got []Object
	for _, batch := range Additions(custom(schema), schema) {
		var edits edit.Edits
		for _, added := range batch {
			edits = append(edits, added.Edit)
		}
		got = append(got, edits.Apply(Object{}))
	}
	want := parse[[]Object](t, `
- spec: {lid: {}, mode: Fast}
- status: {}
- spec: {lid: {weight: 1}}
- status: {conditions: [{}]}
- spec: {lid: {weight: 0}, mode: Slow}
- status: {conditions: [{status: "", type: ""}]}
- status: {conditions: [{status: gatehouse1, type: gatehouse2}]}
- spec: {lid: {weight: -1}}
- spec: {lid: {weight: 100}}`)
	if diff := cmp.Diff(fmt.Sprint(want), fmt.Sprint(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDottedNames(t *testing.T) {
	schema := parse[*Schema](t, `
properties:
  spec:
    properties:
      color: &text {type: string}
      secretName: *text
      configMaps: {type: array, items: *text}
      issuerRef: {properties: {name: *text, kind: *text}}
      sidecar: {required: [name], properties: {name: *text, a: *text, b: *text, c: *text, d: *text}}`)
	var got []string
	for _, added := range DottedNames(parse[Object](t, "spec: {secretName: login}"), schema) {
		got = append(got, added.String())
	}
	want := []string{
		`with spec.configMaps[0]: "gatehouse-1.example.com"`, `with spec.issuerRef.name: "gatehouse-2.example.com"`,
		`with spec.secretName: "gatehouse-3.example.com"`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestInMutatedFields(t *testing.T) {
	got := titles(InMutatedFields(nil, parse[Object](t, `{spec: {}}`),
		parse[Object](t, `{spec: {env: [{name: MODE, value: fast}], policy: {a: 1, b: 2}}}`)))
	want := []string{
		`with {"name":"user-MODE","value":"fast"} in spec.env`, `with {"name":"MODE","value":"gatehouse-value"} in spec.env`,
		`with spec.policy: {"b":2}`, `with spec.policy: {"a":1}`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestValuesOf(t *testing.T) {
	got := titles(ValuesOf(parse[Object](t, `{metadata: {name: a}, spec: {b: 1, c: 1}}`),
		parse[Object](t, `{metadata: {name: z, labels: {d: e}}, spec: {b: 1}}`)))
	want := []string{`with metadata.labels.d: "e"`, "without spec.c", `with metadata.labels.d: "e", without spec.c`}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestEverydayValues(t *testing.T) {
	const quantity = "{oneOf: [{type: string}, {type: number}]}"
	for _, test := range []struct {
		value        any
		schema, want string
	}{
		{int64(3), "{type: integer}", "[100]"},
		{int64(8080), "{type: integer}", "[40400]"},
		{0.5, "{type: number, maximum: 9}", "[9]"},
		{150.5, "{type: number}", "[753]"},
		{int64(8), "{type: integer, multipleOf: 8}", "[104]"},
		{int64(1), "{type: integer, maximum: 100, exclusiveMaximum: true}", "[99]"},
		{"64Mi", quantity, "[6400Mi 4Gi 2G]"},
		{"100m", quantity, "[10 4]"},
		{int64(2), "{x-kubernetes-int-or-string: true, pattern: KMGTPE}", "[200 1500m]"},
		{"1Gi", "{type: string}", "[100Gi 1536Mi 2G]"},
		{"5m", "{type: string}", "[]"},
		{int64(80), "{oneOf: [{type: integer}, {type: string}]}", "[100 25% gatehouse]"},
	} {
		if got := fmt.Sprint(everyday(test.value, new(parse[Schema](t, test.schema)))); got != test.want {
			t.Errorf("%v in %s: got %s, want %s", test.value, test.schema, got, test.want)
		}
	}
}
