package generate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func titles(all []Edits) []string {
	texts := make([]string, len(all))
	for i, edits := range all {
		texts[i] = edits.String()
	}
	return texts
}

func TestApply(t *testing.T) {
	const original = `{a: {b: 1}, list: [x, {z: 2}]}`
	for _, test := range []struct{ edit, title, want string }{
		{`{op: remove, path: [a, b]}`, "without a.b", `{a: {}, list: [x, {z: 2}]}`},
		{`{op: remove, path: [list, "0"]}`, "without list[0]", `{a: {b: 1}, list: [{z: 2}]}`},
		{`{op: remove, path: [c, d]}`, "without c.d", original},
		{`{op: set, path: [c, d/e], value: 3}`, "with c[d/e]: 3", `{a: {b: 1}, c: {d/e: 3}, list: [x, {z: 2}]}`},
		{`{op: set, path: [list, "1", z]}`, "with list[1].z: null", `{a: {b: 1}, list: [x, {z: null}]}`},
		{`{op: set, path: [list, "2", z], value: 3}`, "with list[2].z: 3", original},
		{`{op: append, path: [a, c], value: v}`, `with "v" in a.c`, `{a: {b: 1, c: [v]}, list: [x, {z: 2}]}`},
		{`{op: prepend, path: [list], value: v}`, `with "v" in list`, `{a: {b: 1}, list: [v, x, {z: 2}]}`},
	} {
		object, edits := parse[Object](t, original), Edits{parse[Edit](t, test.edit)}
		if diff := cmp.Diff(parse[Object](t, test.want), edits.Apply(object)); diff != "" ||
			edits.String() != test.title {
			t.Errorf("%s: got the title %q and (-want +got):\n%s", test.edit, edits, diff)
		}
		if diff := cmp.Diff(parse[Object](t, original), object); diff != "" {
			t.Errorf("%s changes its argument:\n%s", test.edit, diff)
		}
	}
}

func TestDiff(t *testing.T) {
	schema := parse[*Schema](t, `properties: {set: {x-kubernetes-list-type: set},
  ports: {x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [port]},
  memory: {oneOf: [{type: string}, {type: number}]}}`)
	for _, test := range []struct{ from, to, want string }{
		{`{ports: [{port: 1}, {port: 2}], set: [1, 2]}`, `{ports: [{port: 2}, {port: 1}], set: [2, 1]}`, "[]"},
		{`{args: [rm, x]}`, `{args: [x, rm]}`, `[args changes from ["rm","x"] to ["x","rm"]]`},
		{`{memory: 64Mi, b: 1h}`, `{memory: 64.0Mi, b: 1h0m0s}`, "[]"},
		{`{c: "2027-01-31T13:00:00+01:00"}`, `{c: "2027-01-31T12:00:00Z"}`, "[]"},
		{`{version: "1.10"}`, `{version: "1.1"}`, `[version changes from "1.10" to "1.1"]`},
		{`{a: [{name: x, v: 1}]}`, `{a: [{name: w}, {name: x, v: 2}]}`, `[a[0].v changes from 1 to 2 a[1] is added: {"name":"w"}]`},
		{`{a: [{name: x}]}`, `{a: [{name: z}]}`, `[a[0] is removed: {"name":"x"} a[1] is added: {"name":"z"}]`},
		{`{a: [p, q], b: false}`, `{a: [r]}`, `[a[0] changes from "p" to "r" a[1] is removed: "q" b is removed: false]`},
	} {
		got := fmt.Sprint(Diff(schema, parse[Object](t, test.from), parse[Object](t, test.to)))
		if got != test.want {
			t.Errorf("from %s to %s: got %s, want %s", test.from, test.to, got, test.want)
		}
	}
}

func TestMergePatch(t *testing.T) {
	got := MergePatch(parse[Object](t, `{a: {b: 1, c: 2}, d: [1], e: 1}`), parse[Object](t, `{a: {b: 1, f: 3}, d: [2], e: 1}`))
	if diff := cmp.Diff(parse[Object](t, `{a: {c: null, f: 3}, d: [2]}`), got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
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
		`with spec.mode: "Slow"`, "with spec.lid: {}", `with spec.lid: {"weight":0}`,
		`with status: {"conditions":[{"status":"True","type":"Reserved"}]}`,
		`without metadata.name, with metadata.generateName: "gatehouse-"`,
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no variation %s in\n%s", want, strings.Join(got, "\n"))
		}
	}
	if slices.Index(got, "with spec.lid: {}") > slices.Index(got, `with spec.lid: {"weight":0}`) {
		t.Error("the smaller variation does not come first")
	}
	if again := titles(Variations(custom(schema), schema)); !slices.Equal(got, again) {
		t.Error("the variations are not deterministic")
	}
}

func TestInMutatedFields(t *testing.T) {
	got := titles(InMutatedFields(nil, parse[Object](t, `{spec: {}}`),
		parse[Object](t, `{spec: {env: [{name: MODE, value: fast}], policy: {a: 1, b: 2}}}`)))
	want := []string{
		`with {"name":"user-MODE","value":"fast"} in spec.env`, `with {"name":"MODE","value":"gatehouse"} in spec.env`,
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

func TestWithToken(t *testing.T) {
	pod := WithToken(parse[Object](t, `{spec: {containers: [{name: a}]}}`))
	if (Path{"spec", "containers", "0", "volumeMounts", "0", "name"}).Get(pod) !=
		(Path{"spec", "volumes", "0", "name"}).Get(pod) ||
		pod["spec"].(Object)["volumes"] == nil {
		t.Errorf("the pod has no token: %v", pod)
	}
	if diff := cmp.Diff(pod, WithToken(pod)); diff != "" {
		t.Errorf("a second call changes the pod:\n%s", diff)
	}
	if pod := WithToken(parse[Object](t, `{spec: {automountServiceAccountToken: false}}`)); pod["spec"].(Object)["volumes"] != nil {
		t.Errorf("a pod that wants no token has one: %v", pod)
	}
}
