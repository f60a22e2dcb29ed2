package samples

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestWithoutReferenced(t *testing.T) {
	written := map[string]Object{
		"builder":  {"kind": "ServiceAccount", "secrets": []any{Object{"name": "registry"}}},
		"tester":   {"kind": "ServiceAccount"},
		"registry": {"kind": "Secret"},
	}
	for _, test := range []struct{ key, samples, want string }{ // the key of a ConfigMap has the value builder
		{"app", "registry builder", "registry builder"},
		{"serviceAccount", "builder tester", "tester"},
		{"serviceAccount", "registry builder", ""},
	} {
		var samples []*Written
		for name := range strings.FieldsSeq(test.samples) {
			object := edit.With(written[name], name, "metadata", "name")
			samples = append(samples, &Written{Sample: &check.Sample{Object: object}})
		}
		from := Object{"metadata": Object{"labels": Object{"app": "builder"}}, "data": Object{test.key: "builder"}}
		var got []string
		for _, sample := range withoutReferenced(samples, []Object{from}) {
			got = append(got, edit.NameOf(sample.Object))
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
