package crdrules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

const definition = `
spec:
  versions:
  - name: v1
    schema:
      openAPIV3Schema:
        type: object
        x-kubernetes-validations:
        - rule: self.metadata.name.startsWith('a') // a comment
        properties:
          spec:
            type: object
            properties:
              min: {type: integer}
              max: {type: integer}
              size:
                type: integer
                x-kubernetes-validations:
                - {rule: self >= oldSelf, messageExpression: "'not ' + string(self)"}
                - {rule: "!oldSelf.hasValue() || self < 100", optionalOldSelf: true}
              "dotted.name": {type: string, x-kubernetes-validations: [{rule: self != 'bad'}]}
              labels:
                type: object
                additionalProperties: {type: string, x-kubernetes-validations: [{rule: self != 'bad'}]}
              ports:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name]
                  properties: {name: {type: string}, number: {type: integer}}
                  x-kubernetes-validations: [{rule: self.number == oldSelf.number, messageExpression: self.name.substring(9)}]
            allOf:
            - x-kubernetes-validations: [{rule: self.min <= self.max}]
  - name: v2
`

func decode(t *testing.T, text string) map[string]any {
	t.Helper()
	var object map[string]any
	if err := yaml.Unmarshal([]byte(text), &object); err != nil {
		t.Fatal(err)
	}
	return integers(object).(map[string]any)
}

// integers converts numbers to int64, as the API server decodes them.
func integers(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			value[key] = integers(field)
		}
	case []any:
		for i, item := range value {
			value[i] = integers(item)
		}
	case float64:
		return int64(value)
	}
	return value
}

func TestEvaluate(t *testing.T) {
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal([]byte(definition), &crd); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		version, object, old string
		want                 []string // field, path below the schema, result and parts
	}{
		"no schema": {version: "v2", object: "spec: {size: 1}"},
		"created": {version: "v1", object: "{metadata: {name: b}, spec: {size: 1, min: 2, max: 1}}", want: []string{
			`.x-kubernetes-validations[0].rule false: self.metadata.name.startsWith("a"): "b".startsWith("a") is false`,
			`spec .properties.spec.allOf[0].x-kubernetes-validations[0].rule false: self.min <= self.max: 2 <= 1 is false`,
			`spec.size .properties.spec.properties.size.x-kubernetes-validations[1].rule true`,
		}},
		"an error": {version: "v1", object: "{metadata: {name: a}, spec: {min: 2}}", want: []string{
			`.x-kubernetes-validations[0].rule true`,
			`spec .properties.spec.allOf[0].x-kubernetes-validations[0].rule error no such key: max: self.min <= self.max: 2 <= self.max failed: no such key: max`,
		}},
		"keys with dots": {version: "v1",
			object: `{metadata: {name: a}, spec: {min: 1, max: 1, dotted.name: bad, labels: {a.b: bad, a: good}}}`,
			want: []string{
				`.x-kubernetes-validations[0].rule true`,
				`spec .properties.spec.allOf[0].x-kubernetes-validations[0].rule true`,
				`spec.dotted.name .properties.spec.properties["dotted.name"].x-kubernetes-validations[0].rule false: self != "bad": "bad" != "bad" is false`,
				`spec.labels[a.b] .properties.spec.properties.labels.additionalProperties.x-kubernetes-validations[0].rule false: self != "bad": "bad" != "bad" is false`,
				`spec.labels[a] .properties.spec.properties.labels.additionalProperties.x-kubernetes-validations[0].rule true`,
			}},
		"updated": {version: "v1",
			object: "{metadata: {name: a}, spec: {min: 1, max: 1, size: 1, ports: [{name: new, number: 1}, {name: old, number: 2}]}}",
			old:    "{metadata: {name: a}, spec: {min: 1, max: 1, size: 2, ports: [{name: old, number: 1}]}}",
			want: []string{
				`.x-kubernetes-validations[0].rule true`,
				`spec .properties.spec.allOf[0].x-kubernetes-validations[0].rule true`,
				`spec.ports[1] .properties.spec.properties.ports.items.x-kubernetes-validations[0].messageExpression error`,
				`spec.ports[1] .properties.spec.properties.ports.items.x-kubernetes-validations[0].rule false: self.number == oldSelf.number: 2 == 1 is false`,
				`spec.size .properties.spec.properties.size.x-kubernetes-validations[0].messageExpression value`,
				`spec.size .properties.spec.properties.size.x-kubernetes-validations[0].rule false: self >= oldSelf: 1 >= 2 is false`,
				`spec.size .properties.spec.properties.size.x-kubernetes-validations[1].rule true`,
			}},
	} {
		t.Run(name, func(t *testing.T) {
			rules, err := New(&crd, tt.version)
			if err != nil {
				t.Fatal(err)
			}
			var old map[string]any
			if tt.old != "" {
				old = decode(t, tt.old)
			}
			var got []string
			for _, e := range rules.Evaluate(t.Context(), decode(t, tt.object), old) {
				path := strings.TrimPrefix(e.Expression, "spec.versions[0].schema.openAPIV3Schema")
				line := strings.TrimSpace(fmt.Sprintf("%s %s %s %s", e.Field, path, e.Result, e.Error))
				if strings.HasSuffix(path, ".messageExpression") {
					line = fmt.Sprintf("%s %s %s", e.Field, path, e.Result)
				} else if len(e.Parts) == 0 {
					t.Errorf("%s has no parts", line)
				} else if e.Result != decision.True {
					line += ": " + e.Parts[0].Expression
					if e.Parts[0].Filled != "" {
						line += ": " + e.Parts[0].Filled
					}
					line += map[bool]string{false: " is ", true: " failed: "}[e.Parts[0].Failed] + e.Parts[0].Value
				}
				got = append(got, line)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("evaluations (-want +got):\n%s", diff)
			}
		})
	}
}
