package workloads

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
)

// parse returns a workload with the defaults of an API server.
func parse(t *testing.T, kind, spec string) runtime.Object {
	t.Helper()
	const template = "template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}"
	apiVersion, kind, _ := strings.Cut(kind, " ")
	spec = strings.NewReplacer("TEMPLATE", template, "SELECTOR", "selector: {matchLabels: {app: web}}").Replace(spec)
	text := fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: web, namespace: shop}\nspec: {%s}", apiVersion,
		kind, spec)
	workload, _, err := legacyscheme.Codecs.UniversalDeserializer().Decode([]byte(text), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	legacyscheme.Scheme.Default(workload)
	return workload
}

func TestPod(t *testing.T) {
	for _, test := range []struct{ kind, spec, controller, label string }{
		{"apps/v1 Deployment", "SELECTOR, TEMPLATE", "replicaset-controller", "pod-template-hash"},
		{"apps/v1 StatefulSet", "SELECTOR, TEMPLATE", "statefulset-controller", "statefulset.kubernetes.io/pod-name"},
		{"apps/v1 DaemonSet", "SELECTOR, TEMPLATE", "daemon-set-controller", "controller-revision-hash"},
		{"v1 ReplicationController", "TEMPLATE", "replication-controller", "app"},
		{"batch/v1 Job", "completions: 2, completionMode: Indexed, TEMPLATE", "job-controller",
			"batch.kubernetes.io/job-completion-index"},
		{"batch/v1 CronJob", "jobTemplate: {spec: {TEMPLATE}}", "job-controller", "app"},
	} {
		last := Child{Object: parse(t, test.kind, test.spec).(Object)}
		for last.Resource.Resource != "pods" {
			parent, err := Decode(last.Manifest())
			if err != nil {
				t.Fatal(err)
			}
			children := Children(t.Context(), parent)
			last = children[len(children)-1]
		}
		pod, controller := last.Object.(*corev1.Pod), last.Controller
		if controller != test.controller || pod.Labels[test.label] == "" || pod.Namespace != "shop" {
			t.Errorf("%s: got a pod of %s in %q with the labels %v, want one of %s with %s",
				test.kind, controller, pod.Namespace, pod.Labels, test.controller, test.label)
		}
	}
}

func TestChildren(t *testing.T) {
	for _, test := range []struct{ kind, spec, want string }{
		{"apps/v1 Deployment", "replicas: 3, SELECTOR, TEMPLATE", "1 replicasets"},
		{"apps/v1 ReplicaSet", "replicas: 3, SELECTOR, TEMPLATE", "3 pods"},
		{"apps/v1 StatefulSet", "replicas: 2, volumeClaimTemplates: [{metadata: {name: data}}], SELECTOR, TEMPLATE",
			"1 controllerrevisions, 2 persistentvolumeclaims, 2 pods"},
		{"batch/v1 Job", "parallelism: 5, completions: 2, TEMPLATE", "2 pods"},
		{"batch/v1 Job", "suspend: true, TEMPLATE", "0 pods"},
		{"v1 Pod", "volumes: [{name: data, ephemeral: {volumeClaimTemplate: {}}}]", "1 persistentvolumeclaims"},
		{"v1 Service", "", ""},
	} {
		var got []string
		for _, child := range Children(t.Context(), parse(t, test.kind, test.spec)) {
			got = append(got, fmt.Sprint(child.Count, " ", child.Resource.Resource))
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%s with %s: got %q, want %s", test.kind, test.spec, got, test.want)
		}
	}
}

func TestSurge(t *testing.T) {
	for strategy, want := range map[string]int{"{}": 3, "{rollingUpdate: {maxSurge: 1}}": 1, "{type: Recreate}": 0} {
		deployment := parse(t, "apps/v1 Deployment", "replicas: 10, SELECTOR, TEMPLATE, strategy: "+strategy)
		if got, _ := Surge(deployment); got != want {
			t.Errorf("%s: got %d more pods, want %d", strategy, got, want)
		}
	}
}
