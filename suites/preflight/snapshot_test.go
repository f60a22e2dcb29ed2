package preflight_test

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

func TestSnapshot(t *testing.T) {
	t.Parallel()
	withParams := func(name, kind string) string {
		return strings.NewReplacer("policyName:", "paramRef: {name: params, parameterNotFoundAction: Deny}, policyName:",
			"matchConstraints:", "paramKind: {apiVersion: v1, kind: "+kind+"}, matchConstraints:",
		).Replace(policy(name, "Deny", "widgets", "object.metadata.name in params.data"))
	}
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(strings.Join([]string{
		limits, definition("", ""), withParams("names", "ConfigMap"), withParams("secret-names", "Secret"),
		object("v1 ConfigMap", "params", "data: {good: ''}"), object("v1 ConfigMap", "unrelated", ""),
		object("v1 Secret", "params", ""), object("v1 ServiceAccount", "x", ""),
	}, "\n---\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{Load: []string{path}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	take := func(config *rest.Config) string {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return onlyReads{t, next} })
		var text strings.Builder
		if _, err := preflight.Snapshot(t.Context(), config, &text); err != nil {
			t.Fatal(err)
		}
		return text.String()
	}

	snapshot := take(server.RESTConfig())
	if strings.Contains(snapshot, "unrelated") {
		t.Error("the snapshot has a ConfigMap that is not a param")
	}
	scenario{
		cluster: []string{regexp.MustCompile(`(?m)^version: .*`).ReplaceAllString(snapshot, "version: v1.31.4-eks")},
		manifests: []string{widget("good", ""), widget("bad", ""),
			workload("Job", "a", "", "serviceAccountName: x", large)},
		want: []string{"new:3  Widget default/bad: it is denied by ValidatingAdmissionPolicy names (cluster:...",
			"new:5  Job default/a: its pods are denied by LimitRange l (cluster:...",
			"note: the cluster has Kubernetes v1.31.4-eks, but Gatehouse simulated 1.37",
			"gap cluster condition ValidatingAdmissionPolicyBinding secret-names: ...its params cannot be read",
			"failed: ...; checked 3 of 3 objects..."},
	}.run(t)

	nobody, err := server.UserConfig("nobody")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := scenario{cluster: []string{take(nobody)}, manifests: []string{deployment("a", 1)}}.check(t)
	if !strings.Contains(text, "gap cluster condition limitranges: ") || !strings.Contains(text, "\npartial: ") {
		t.Errorf("with the snapshot of a user without permissions, got\n%s", text)
	}
}

// onlyReads fails a test for each write, and for each request for Secrets.
type onlyReads struct {
	t    *testing.T
	next http.RoundTripper
}

func (o onlyReads) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet || strings.Contains(r.URL.Path, "/secrets") {
		o.t.Errorf("the snapshot sends %s %s", r.Method, r.URL)
	}
	return o.next.RoundTrip(r)
}
