package samples

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
)

func TestSamplesGetTheLabelsOfTheirCase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "test.yaml")
	const table = `steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}}]
cases: [{name: plain}, {name: labeled, namespace: {labels: {env: production}}}]`
	if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := tables.Load(tables.Options{}, path)
	if err != nil {
		t.Fatal(err)
	}
	groups := Groups(loaded.Tables)
	for i, want := range []string{"shop", groups[1].namespace()} {
		if got := format.Object(groups[i].Samples[0].Object).Unstructured().GetNamespace(); got != want {
			t.Errorf("group %d: the sample is in the namespace %s, want %s", i, got, want)
		}
	}
}
