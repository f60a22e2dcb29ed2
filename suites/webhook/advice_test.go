package webhook_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests that the fix of a finding fits the evidence of the run.

// TestFixForAPatchThatDoesNotApply needs the schema of pods. Package report tests more pointers.
func TestFixForAPatchThatDoesNotApply(t *testing.T) {
	t.Parallel()
	p := project{
		webhook: mutating("CREATE", "v1", "pods"), samples: pod, focus: "contract.valid-result$", inputs: 1,
		review: adding("/spec/containers/0/resources/limits/example.com/gpu", "1"),
	}
	wantMatches(t, unwrapped(p.check(t)), map[string]int{"fix: .*limits/example.com~1gpu": 1})
}

// TestFixIgnoresAMissingObject has a webhook that reads an optional object, and fails for another
// reason. Its response quotes a Secret.
func TestFixIgnoresAMissingObject(t *testing.T) {
	t.Parallel()
	const secret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: ultramarine}}"
	var client *kubernetes.Clientset
	got := unwrapped(project{
		webhook: validating("CREATE", "v1", "configmaps"), more: administrator + secret, samples: blue,
		focus: "contract.answers$", inputs: 1,
		start: func(c *kubernetes.Clientset) error { client = c; return nil },
		handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = client.CoreV1().ConfigMaps("default").Get(r.Context(), "profiles", metav1.GetOptions{})
			http.Error(w, "ultramarine is full", http.StatusInternalServerError)
		}),
	}.check(t))
	wantMatches(t, got, map[string]int{"fix: Look for the reason": 1, "fix: .*(404|object)": 0})
	wantMatches(t, got, map[string]int{`not 200: "\[redacted\] is full"$`: 1, "ultra": 0})
}

// TestFixForAnEmptyValue has a typed defaulter. It defaults the whole policy only if that is absent, and
// writes an empty order into a policy without one.
func TestFixForAnEmptyValue(t *testing.T) {
	t.Parallel()
	const order = "properties: {order: {type: string, enum: [any]}}"
	for want, required := range map[string]string{
		"Only the patch makes this field invalid": "[]", "is invalid without the patch too": "[order]",
	} {
		policy := "{type: object, required: " + required + ", " + order + "}"
		p := project{
			manifests: agents(structOf("policy: "+policy), "agents"), samples: agentWith("{}"), focus: "contract.valid-result$", inputs: 20,
			review: func(r request) admission.Response {
				switch {
				case r.has(`"policy":{}`):
					return added("/spec/policy/order", "")
				case r.has(`"spec":{}`):
					return added("/spec/policy", map[string]any{"order": "any"})
				}
				return admission.Allowed("")
			},
		}
		wantMatches(t, unwrapped(p.check(t)), map[string]int{"fix: ": 1, "fix: .*" + want: 1})
	}
}

func TestFixForAWebhookWithItsOwnCluster(t *testing.T) {
	t.Parallel()
	p := project{samples: blue, focus: "contract.(samples.admitted|answers)$", inputs: 1}
	p.handler = reviewing(func(request) admission.Response { return admission.Denied("no Secret") })
	wantMatches(t, unwrapped(check(t, p.atURL(t))), map[string]int{
		"fix: .*create them in its own cluster": 1, "fix: .*(in|to) the samples": 0,
	})
}

// TestCrashOfALeader has a controller that crashes once. The restarted process is not the leader, so
// the crash does not occur again.
func TestCrashOfALeader(t *testing.T) {
	t.Parallel()
	o := operator{mode: "leader-crashes"}.options(t)
	o.Focus = "contract.answers$"
	wantMatches(t, unwrapped(check(t, o)), map[string]int{
		"^FAIL contract.answers": 1, "panic: nil map .*did not occur again": 1, "at /src/controller.go:12": 1,
		"the last request, which may not be the cause: .*ConfigMap sky": 1,
		"fix: Fix the line .* waited for the Lease operator":            1,
	})
}

// TestRestartThatEnds has a process that reads its Lease, but does not wait for it.
func TestRestartThatEnds(t *testing.T) {
	t.Parallel()
	report := check(t, operator{mode: "needs-lease"}.options(t))
	wantMatches(t, text(report), map[string]int{"fix: .*what the first process left": 1, "waited for": 0})
	for _, gap := range report.Gaps {
		if strings.Contains(gap.Reason, "\n") || strings.Contains(gap.Reason, "is held") {
			t.Errorf("the gap has the program's log: %s", gap.Reason)
		}
	}
	if len(report.Gaps) == 0 || len(keys(report, reports.LevelFailure)) == 0 {
		t.Errorf("want a failure and a gap, got:\n%s", text(report))
	}
}

func TestFailedStartPrintsARepeatedMessageOnce(t *testing.T) {
	t.Parallel()
	_, err := webhook.Check(t.Context(), operator{mode: "repeats"}.options(t))
	if err == nil {
		t.Fatal("the operator has started")
	}
	wantMatches(t, err.Error(), map[string]int{
		"waiting for the database": 1, "retrying": 1, "repeated messages are shown once": 1, "gave up": 1,
	})
}

func TestHiddenVariableNamesItsWebhook(t *testing.T) {
	t.Parallel()
	first, second := mutating("CREATE", "v1", "pods"), mutating("CREATE", "v1", "pods")
	second.Name, second.Client = "host", `{url: "https://colors.example.com/host"}`
	mux := http.NewServeMux()
	mux.Handle("/", reviewing(adding("/spec/containers/0/env/-", map[string]any{"name": "AGENT"})))
	mux.Handle("/host", reviewing(adding("/spec/containers/0/env/-", map[string]any{"name": "HOST", "value": "node"})))
	o := project{
		webhook: first, more: second.String(), handler: mux, focus: "contract.preserves.values", inputs: 1,
		samples: checktest.With(pod, "spec: {containers: [{name: a, image: a, env: [{name: HOST, value: db}]}]}"),
	}.options(t)
	const want = "contract.preserves.values host.example.com Pod spec.containers.env HOST hidden"
	if got := keys(check(t, o), reports.LevelWarning); !slices.Contains(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}
