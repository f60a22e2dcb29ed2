package workloads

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
)

// TestWithToken compares each combination of a pod and a service account with the result of
// Kubernetes' ServiceAccount plugin.
func TestWithToken(t *testing.T) {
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
				got := without("pods", WithToken(WithToken(pod, serviceAccount), serviceAccount))
				if diff := cmp.Diff(withPlugin("pods", pod)["spec"], got["spec"]); diff != "" {
					t.Errorf("%q, %q, %q (-plugin +got):\n%s", settings, container, field, diff)
				}
				mutated := edit.Edits{
					{Op: edit.Append, Path: edit.Path{"spec", "containers"}, Value: edit.Object{"name": "sidecar"}},
					{Op: edit.Append, Path: edit.Path{"spec", "volumes"}, Value: edit.Object{"name": "last"}},
				}.Apply(got)
				if diff := cmp.Diff(mutated, WithTokenOf(WithoutToken(mutated), mutated)); diff != "" {
					t.Errorf("%q, %q, %q (-stored +update):\n%s", settings, container, field, diff)
				}
			}
		}
	}
}

// startServer returns a function that creates an object, and returns it without the random name of a volume.
func startServer(t *testing.T, plugins ...string) func(resource string, object edit.Object) edit.Object {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{Admission: fakeapi.Admission{EnablePlugins: plugins}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	client := kubernetes.NewForConfigOrDie(server.RESTConfig()).CoreV1().RESTClient()
	return func(resource string, object edit.Object) edit.Object {
		body, _ := json.Marshal(object)
		response, err := client.Post().Namespace("default").Resource(resource).Body(body).DoRaw(t.Context())
		if err != nil {
			t.Fatalf("%v: %s", err, response)
		}
		return parseObject(t, regexp.MustCompile(`kube-api-access-\w+`).ReplaceAllString(string(response), tokenVolume))
	}
}

func parseObject(t *testing.T, text string) (object edit.Object) {
	if err := yaml.Unmarshal([]byte(text), &object); err != nil {
		t.Fatal(err)
	}
	return object
}
