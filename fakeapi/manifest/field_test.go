package manifest_test

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestLocateField(t *testing.T) {
	objects, err := manifest.Parse("a.yaml", []byte(`apiVersion: v1
kind: Thing
data:
  tls.crt: a
  "0": b
  a[0]: c
list:
- first
- name: second
`))
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{
		"": 1, "absent": 1, "kind": 2, ".kind": 2, "data[absent]": 3,
		"data[tls.crt]": 4, `data["tls.crt"]`: 4, "data['tls.crt']": 4, "data[0]": 5, `data["a[0]"]`: 6,
		"list[0]": 8, "list[1].name": 9, "list[1].absent": 9,
	} {
		if got := objects[0].LocateField(path); got.Line != want {
			t.Errorf("%s: got %s, want line %d", path, got, want)
		}
	}
}
