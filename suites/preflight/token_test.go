package preflight_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// TestWithToken compares each combination of a pod and a service account with the result of
// Kubernetes' ServiceAccount plugin.
func TestWithToken(t *testing.T) {
	t.Parallel()
	const mounted = "volumeMounts: [{name: own, mountPath: /var/run/secrets/kubernetes.io/serviceaccount}]"
	for _, settings := range []string{"", "automountServiceAccountToken: false", "imagePullSecrets: [{name: a}]"} {
		withPlugin, without := startServer(t, "ServiceAccount"), startServer(t)
		serviceAccount := withPlugin("serviceaccounts", parseObject(t, "{metadata: {name: default}, "+settings+"}"))
		withPlugin("serviceaccounts", parseObject(t, "{metadata: {name: other}, "+settings+"}"))
		for _, container := range []string{"", mounted} {
			for _, field := range []string{
				"", `serviceAccountName: ""`, "serviceAccountName: other", "serviceAccount: other",
				"automountServiceAccountToken: true", "automountServiceAccountToken: false",
				"imagePullSecrets: [{name: b}]", "initContainers: [{name: b, image: b}]",
			} {
				pod := parseObject(t, fmt.Sprintf("{metadata: {generateName: a}, spec: {volumes: [{name: own}], "+
					"containers: [{name: a, image: a, %s}], %s}}", container, field))
				got := without("pods", workloads.WithToken(workloads.WithToken(pod, serviceAccount), serviceAccount))
				if diff := cmp.Diff(withPlugin("pods", pod)["spec"], got["spec"]); diff != "" {
					t.Errorf("%q, %q, %q (-plugin +got):\n%s", settings, container, field, diff)
				}
				mutated := edit.Edits{
					{Op: edit.Append, Path: edit.Path{"spec", "containers"}, Value: edit.Object{"name": "sidecar"}},
					{Op: edit.Append, Path: edit.Path{"spec", "volumes"}, Value: edit.Object{"name": "last"}},
				}.Apply(got)
				update := workloads.WithTokenOf(workloads.WithoutToken(mutated), mutated)
				if diff := cmp.Diff(mutated, update); diff != "" {
					t.Errorf("%q, %q, %q (-stored +update):\n%s", settings, container, field, diff)
				}
			}
		}
	}
}

// startServer returns a function that creates an object, and returns it without the random name of a volume.
func startServer(t *testing.T, plugins ...string) func(resource string, object edit.Object) edit.Object {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{Admission: fakeapi.Admission{EnablePlugins: plugins}})
	must(t, err)
	t.Cleanup(server.Stop)
	client := kubernetes.NewForConfigOrDie(server.RESTConfig()).CoreV1().RESTClient()
	return func(resource string, object edit.Object) edit.Object {
		body, err := json.Marshal(object)
		must(t, err)
		response, err := client.Post().Namespace("default").Resource(resource).Body(body).DoRaw(t.Context())
		if err != nil {
			t.Fatalf("%v: %s", err, response)
		}
		randomName := regexp.MustCompile(`kube-api-access-\w+`)
		return parseObject(t, randomName.ReplaceAllString(string(response), workloads.TokenVolume))
	}
}

func parseObject(t *testing.T, text string) (object edit.Object) {
	must(t, yaml.Unmarshal([]byte(text), &object))
	return object
}
