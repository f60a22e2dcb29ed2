package runner

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestWriterIsLimitedToTheCase(t *testing.T) {
	_, apiTarget := newAPIServer(t)
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &run{runner: s, vars: format.Vars{Namespace: "own"}}
	actionFor := func(kind, namespace, name string) *action {
		metadata := map[string]any{"namespace": namespace, "name": name}
		step := format.Step{Create: format.Object{"apiVersion": "v1", "kind": kind, "metadata": metadata}}
		a, err := prepare(t.Context(), s.client, step, "own")
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	for name, a := range map[string]*action{
		"another namespace":       actionFor("ConfigMap", "kube-system", "a"),
		"a cluster-scoped object": actionFor("Node", "own", "a"),
		"no name":                 actionFor("ConfigMap", "own", ""),
	} {
		if r.writerFor(a) != nil {
			t.Errorf("%s: a webhook can write", name)
		}
	}
	write := r.writerFor(actionFor("ConfigMap", "own", "missing"))
	const request = "PATCH /api/v1/namespaces/own/configmaps/missing"
	if err := write(t.Context(), format.Object{}); err == nil || !strings.Contains(err.Error(), request) {
		t.Errorf("the first write: got %v, want the error of %s", err, request)
	}
	if err := write(t.Context(), format.Object{}); err != nil {
		t.Errorf("the second write: got %v, want no request", err)
	}
}
