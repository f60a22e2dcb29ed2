package capture_test

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
)

func TestEqualExceptOrder(t *testing.T) {
	pod := func(containers ...any) map[string]any {
		return map[string]any{"spec": map[string]any{"containers": containers}}
	}
	a, b := map[string]any{"name": "a"}, map[string]any{"name": "b"}
	if !capture.EqualExceptOrder(pod(a, b), pod(b, a)) {
		t.Error("another order of the containers is a difference")
	}
	withEnv := func(variables ...any) map[string]any { return map[string]any{"name": "a", "env": variables} }
	if !capture.EqualExceptOrder(pod(withEnv(a, b)), pod(withEnv(b, a))) {
		t.Error("another order of the environment variables is a difference")
	}
	first, second := map[string]any{"key": "user"}, map[string]any{"key": "password"}
	if !capture.EqualExceptOrder(pod(first, second), pod(second, first)) {
		t.Error("another order of items with keys is a difference")
	}
	if capture.EqualExceptOrder(pod(a, b), pod(a)) {
		t.Error("a missing container is no difference")
	}
}

func TestCopiesPeerMarks(t *testing.T) {
	object := capture.WithPeerMarks(map[string]any{"metadata": map[string]any{}})
	if capture.CopiesPeerMarks(object) {
		t.Error("got true for an object without copies")
	}
	object["spec"] = map[string]any{"template": map[string]any{"metadata": object["metadata"]}}
	if !capture.CopiesPeerMarks(object) {
		t.Error("got false for an object whose template has its labels")
	}
}
