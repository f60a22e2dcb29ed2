package webhook_test

import (
	"encoding/json"
	"io"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestFixForASampleWithoutAResponse has a run without variations, as in the first command of the guide.
func TestFixForASampleWithoutAResponse(t *testing.T) {
	t.Parallel()
	p := project{webhook: configuration{IsMutating: true}, samples: blue, inputs: webhook.NoInputs}
	p.handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"response": {"allowed": true}}`)
	})
	wantMatches(t, unwrapped(p.check(t)), map[string]int{"fix: .*same apiVersion and uid": 1, "correct the sample": 0})
}

// TestInjectorAndAPodWithoutContainers has a sample without a token mount, so that nothing but the
// containers makes its variations invalid.
func TestInjectorAndAPodWithoutContainers(t *testing.T) {
	t.Parallel()
	for needsVolumes, want := range map[bool]map[string]int{
		false: {"^FAIL": 0, "no API server would accept the request anyway": 1},
		true:  {"^FAIL": 1, `key: contract.answers .*-spec.volumes$`: 1, "key: .*containers": 0},
	} {
		p := project{webhook: mutating("CREATE", "v1", "pods"), focus: "contract.answers$", inputs: 30}
		p.samples = checktest.With(pod, "spec: {automountServiceAccountToken: false, volumes: [{name: a}]}")
		p.review = func(r request) admission.Response {
			var pod corev1.Pod
			_ = json.Unmarshal(r.Object.Raw, &pod)
			if len(pod.Spec.Containers) == 0 || (needsVolumes && len(pod.Spec.Volumes) == 0) {
				panic("no list")
			}
			sidecar := map[string]any{"name": "agent", "image": "agent"}
			return added("/spec/containers/-", sidecar)
		}
		wantMatches(t, allText(p.check(t)), want)
	}
}
