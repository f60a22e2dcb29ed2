package samples

import (
	"cmp"
	"os"
	"path/filepath"
	"reflect"
	"slices"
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
- {name: by-setup, set: {in: bank}, setup: [{apiVersion: v1, kind: Namespace, metadata: {name: bank, labels: {env: qa}}}]}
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
	reserved := map[string]format.Namespace{"system": {}}
	groups := groupsOf(loaded.Tables, reserved)
	slices.Reverse(loaded.Tables[0].Cases)
	if reversed := groupsOf(loaded.Tables, reserved); !reflect.DeepEqual(reversed, groups) {
		t.Error("the groups depend on the order of the cases")
	}
	for name, want := range map[string]place{ // no namespace means that of the group
		"before-plain": {moved: []string{"shop"}},
		"plain":        {namespace: "shop"},
		"first":        {namespace: "bank", labeled: []string{"bank"}},
		"second":       {moved: []string{"bank"}},
		"by-setup":     {moved: []string{"bank"}},
		"reserved":     {moved: []string{"system"}},
	} {
		hasCase := func(g *caseGroup) bool { return filepath.Base(g.Samples[0].Case) == name }
		g := groups[slices.IndexFunc(groups, hasCase)]
		want.namespace = cmp.Or(want.namespace, g.namespace())
		namespace := format.Object(g.Samples[0].Object).Unstructured().GetNamespace()
		if got := (place{namespace, g.Labeled, g.Moved}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
