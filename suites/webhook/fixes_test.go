package webhook_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestFixForASampleWithoutAResponse has a run without variations, as in the first command of the guide.
func TestFixForASampleWithoutAResponse(t *testing.T) {
	t.Parallel()
	for want, code := range map[string]int{
		"the same apiVersion and uid": http.StatusOK,
		"a path that the server":      http.StatusNotFound,
		"Look for the reason":         http.StatusInternalServerError,
		"raise the limit":             http.StatusServiceUnavailable,
	} {
		o := podProject(t, "{containers: [{name: a, image: a}]}")
		o.Inputs = webhook.NoInputs
		o.Handler = serving(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(code)
			_, _ = io.WriteString(w, `{"response": {"allowed": true}}`)
		}))
		got := unwrapped(checkWithClock(t, o, newFakeClock()))
		wantMatches(t, got, map[string]int{"fix: .*" + want: 1, "correct the sample": 0})
	}
}

// TestInjectorAndAPodWithoutContainers has a sample without a token mount, so that nothing but the
// containers makes its variations invalid.
func TestInjectorAndAPodWithoutContainers(t *testing.T) {
	t.Parallel()
	for needsVolumes, want := range map[bool]map[string]int{
		false: {"^FAIL": 0, "no API server would accept the request anyway": 1},
		true:  {"^FAIL": 1, `key: contract.answers .*-spec.volumes$`: 1, "key: .*containers": 0},
	} {
		o := podProject(t, "{automountServiceAccountToken: false, volumes: [{name: a}], "+
			"containers: [{name: a, image: a}]}")
		o.Focus, o.Inputs = "contract.answers$", 30
		o.Handler = reviewing(func(_ context.Context, r admission.Request) admission.Response {
			var pod corev1.Pod
			_ = json.Unmarshal(r.Object.Raw, &pod)
			if len(pod.Spec.Containers) == 0 || (needsVolumes && len(pod.Spec.Volumes) == 0) {
				panic("no list")
			}
			sidecar := map[string]any{"name": "agent", "image": "agent"}
			return admission.Patched("", jsonpatch.NewOperation("add", "/spec/containers/-", sidecar))
		})
		wantMatches(t, allText(checkWithClock(t, o, newFakeClock())), want)
	}
}
