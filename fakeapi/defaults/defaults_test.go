package defaults_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/defaults"
)

func TestDefault(t *testing.T) {
	defaulter := defaults.New(decode[[]*apiextensionsv1.CustomResourceDefinition](t, `
- spec:
    group: example.com
    names: {kind: Widget}
    versions:
    - {name: v1, schema: {openAPIV3Schema: {type: object, properties: {size: {type: integer, default: 3}}}}}
    - {name: v2}`))
	const endpoints, widget = "apiVersion: v1\nkind: Endpoints\n", "apiVersion: example.com/v1\nkind: Widget\n"
	for _, test := range []struct{ name, kind, fields, want string }{
		{"absent", endpoints, "subsets: [ports: [port: 1]]", "subsets: [ports: [{port: 1, protocol: TCP}]]"},
		{"empty", "apiVersion: v1\nkind: Secret\n", "type: ''", "type: Opaque"},
		{"set", "apiVersion: v1\nkind: Secret\n", "type: other", "type: other"},
		{"quantity", "apiVersion: v1\nkind: ResourceQuota\nstatus: {}\n", "spec: {hard: {cpu: '0.5'}}",
			"spec: {hard: {cpu: 500m}}"},
		{"unknown field", endpoints, "color: red", "color: red"},
		{"wrong type", endpoints, "subsets: [ports: [port: one]]", "subsets: [ports: [port: one]]"},
		{"custom resource", widget, "", "size: 3"},
		{"zero in a custom resource", widget, "size: 0", "size: 0"},
		{"no schema", "apiVersion: example.com/v2\nkind: Widget\n", "", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			object := decode[map[string]any](t, test.kind+test.fields)
			defaulter.Default(object)
			if diff := cmp.Diff(decode[map[string]any](t, test.kind+test.want), object); diff != "" {
				t.Errorf("the object differs (-want +got):\n%s", diff)
			}
		})
	}
}

func decode[T any](t *testing.T, text string) T {
	t.Helper()
	var value T
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}
