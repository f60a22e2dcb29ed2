package samples

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
)

func TestSamplesGetTheLabelsOfTheirCase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "test.yaml")
	const table = `steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: "${in}"}}}]
cases:
- {name: before-plain, set: {in: shop}, namespace: {labels: {env: production}}}
- {name: plain, set: {in: shop}}
- {name: first, set: {in: bank}, namespace: {labels: {env: production}}}
- {name: second, set: {in: bank}, namespace: {labels: {env: test}}}
- {name: reserved, set: {in: system}, namespace: {labels: {env: test}}}`
	if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := tables.Load(tables.Options{}, path)
	if err != nil {
		t.Fatal(err)
	}
	type place struct {
		namespace      string
		labeled, moved []string
	}
	groups := groupsOf(loaded.Tables, []string{"system"})
	for i, want := range []place{
		{namespace: groups[0].namespace(), moved: []string{"shop"}},
		{namespace: "shop"},
		{namespace: "bank", labeled: []string{"bank"}},
		{namespace: groups[3].namespace(), moved: []string{"bank"}},
		{namespace: groups[4].namespace(), moved: []string{"system"}},
	} {
		namespace := format.Object(groups[i].Samples[0].Object).Unstructured().GetNamespace()
		if got := (place{namespace, groups[i].Labeled, groups[i].Moved}); !reflect.DeepEqual(got, want) {
			t.Errorf("group %d: got %+v, want %+v", i, got, want)
		}
	}
}
