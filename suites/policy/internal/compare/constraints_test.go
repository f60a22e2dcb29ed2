package compare

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

const constrained = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: disks.example.com}
spec:
  scope: Namespaced
  versions:
  - name: v1
    served: true
    schema:
      openAPIV3Schema:
        description: A disk.
        x-kubernetes-validations: [{rule: has(self.size)}]
        properties:
          size: {type: integer, maximum: 10, default: 1}
          description: {type: string, minLength: 2}
          items: {type: array, items: {type: string, pattern: ^a}}
  - {name: v2, served: false, schema: {openAPIV3Schema: {type: object}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: limits, labels: {team: shop}}
spec: {failurePolicy: Fail, validations: [{expression: "1 < 2"}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: params, labels: {tier: gold}}
`

func sideWith(t *testing.T, text string) *Side {
	t.Helper()
	objects, err := manifest.Parse("rules.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	side := &Side{}
	for _, o := range objects {
		side.manifests = append(side.manifests, &o)
	}
	return side
}

func TestDifferingConstraints(t *testing.T) {
	type found struct {
		path, field string
	}
	for _, test := range []struct {
		from, to string
		want     []found
	}{
		{"maximum: 10", "maximum: 9", []found{{"v1.properties.size.maximum", "size"}}},
		{"maximum: 10, ", "", []found{{"v1.properties.size.maximum", "size"}}},
		{"default: 1", "default: 2", []found{{"v1.properties.size.default", "size"}}},
		{"minLength: 2", "minLength: 3", []found{{"v1.properties.description.minLength", "description"}}},
		{"^a", "^b", []found{{"v1.properties.items.items.pattern", "items.*"}}},
		{"Namespaced", "Cluster", []found{{path: "scope"}}},
		{"served: false", "served: true", []found{{path: "v2"}}},
		{"Fail", "Ignore", []found{{path: "spec.failurePolicy"}}},
		{"gold", "silver", []found{{path: "metadata.labels.tier"}}},
		{"A disk.", "A volume.", nil},
		{"has(self.size)", "'true'", nil},
		{"1 < 2", "2 < 3", nil},
		{"team: shop", "team: bank", nil},
	} {
		changed := strings.Replace(constrained, test.from, test.to, 1)
		c := &Comparison{Old: sideWith(t, constrained), New: sideWith(t, changed)}
		var got []found
		for _, k := range c.differingConstraints() {
			got = append(got, found{k.path.String(), k.Field.String()})
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("from %q to %q: got %v, want %v", test.from, test.to, got, test.want)
		}
	}
}
