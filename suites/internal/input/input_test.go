package input_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/input"
)

func parse(t *testing.T, text string) manifest.Object {
	t.Helper()
	file := input.Parser().Parse("file.yaml", []byte("{apiVersion: v1, "+text+"}"))
	if file.Err != nil {
		t.Fatal(file.Err)
	}
	return file.Objects[0]
}

func TestClean(t *testing.T) {
	const applied = `annotations: {kubectl.kubernetes.io/last-applied-configuration: `
	for name, test := range map[string]struct{ saved, want string }{
		"a file stays as it is": {
			"kind: Pod, metadata: {name: a, creationTimestamp: null}, spec: {nodeName: b}, status: {phase: Running}",
			"kind: Pod, metadata: {name: a, creationTimestamp: null}, spec: {nodeName: b}, status: {phase: Running}",
		},
		"a creation time is enough": {
			`kind: Pod, metadata: {name: a, creationTimestamp: "2026-01-02T15:04:05Z"}, spec: {nodeName: b}, status: {}`,
			"kind: Pod, metadata: {name: a}",
		},
		"a uid alone does not show that controllers have written": {
			"kind: Pod, metadata: {name: a, uid: u, finalizers: [orphan]}, spec: {nodeName: b}, status: {phase: Running}",
			"kind: Pod, metadata: {name: a, finalizers: [orphan]}, spec: {nodeName: b}, status: {phase: Running}",
		},
		"nor does the review of a creation": {
			`kind: AdmissionReview, request: {object: {apiVersion: v1, kind: Pod, spec: {nodeName: b, priority: 0},
			 metadata: {name: a, uid: u, creationTimestamp: "2026-01-02T15:04:05Z"}}}`,
			"kind: Pod, metadata: {name: a}, spec: {nodeName: b}",
		},
		"what the user has applied stays": {
			`kind: Service, spec: {clusterIP: 10.1.2.3, ports: [{port: 1, nodePort: 30001}, {port: 2, nodePort: 30002}]},
			 metadata: {name: a, uid: u, ` + applied + `'{"spec": {"ports": [{"nodePort": 30001}, {}]}}'}}`,
			"kind: Service, metadata: {name: a}, spec: {ports: [{port: 1, nodePort: 30001}, {port: 2}]}",
		},
		"an object that is being deleted": {
			`kind: ConfigMap, metadata: {name: a, resourceVersion: "1", deletionTimestamp: "2026-01-02T15:04:05Z",
			 deletionGracePeriodSeconds: 0, finalizers: [orphan, example.com/a, foregroundDeletion]}`,
			"kind: ConfigMap, metadata: {name: a, finalizers: [example.com/a]}",
		},
		"a pod after kubectl debug": {
			`kind: Pod, metadata: {name: a, resourceVersion: "1"},
			 spec: {containers: [{name: a}], ephemeralContainers: [{name: b}]}`,
			"kind: Pod, metadata: {name: a}, spec: {containers: [{name: a}]}",
		},
	} {
		saved := parse(t, test.saved)
		if diff := cmp.Diff(parse(t, test.want).Object, input.Clean(saved).Object); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if !cmp.Equal(saved.Object, parse(t, test.saved).Object) {
			t.Errorf("%s: Clean has changed its argument", name)
		}
	}
}
