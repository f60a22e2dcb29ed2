package source

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Deprecated fields give the same objects as with kustomize itself, but print no warning.
func TestDeprecatedFieldsAreQuiet(t *testing.T) {
	files := fstest.MapFS{
		"base/kustomization.yaml": {Data: []byte("resources: [all.yaml]\nimageTags: [{name: web, newTag: v2}]")},
		"base/all.yaml": {Data: []byte(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: {template: {spec: {containers: [{name: web, image: web}]}}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: gone}}`)},
		"patch.yaml": {Data: []byte(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: gone}, $patch: delete}`)},
		"paused.yaml": {Data: []byte("- {op: add, path: /spec/paused, value: true}")},
		"kustomization.yaml": {Data: []byte(`bases: [base]
namePrefix: my-
labels: [{pairs: {app: first}}]
commonLabels: {app: web}
patches: [{patch: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 3}}"}]
patchesStrategicMerge:
- patch.yaml
- "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {minReadySeconds: 4}}"
patchesJson6902:
- {target: {kind: Deployment, name: web}, path: paused.yaml}
- {target: {kind: Deployment, name: web}, patch: "- {op: replace, path: /metadata/labels/app, value: last}"}`)},
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	var want, got buildResponse
	warnings := stderrOf(t, func() { want = kustomize(&buildFiles{FileSystem: filesys.MakeFsOnDisk()}, dir) })
	if warnings == "" || want.Problem != "" {
		t.Fatalf("kustomize itself has the warnings %q and the problem %q", warnings, want.Problem)
	}
	printed := stderrOf(t, func() { got, _ = (*Sandbox)(nil).build(dir) })
	if printed != "" || string(got.YAML) != string(want.YAML) {
		t.Errorf("printed %q, got\n%s\nwant\n%s", printed, got.YAML, want.YAML)
	}
}

// stderrOf returns what a function writes to os.Stderr. The test must not be parallel.
func stderrOf(t *testing.T, run func()) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer func(original *os.File) { os.Stderr = original }(os.Stderr)
	os.Stderr = file
	run()
	printed, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(printed)
}
