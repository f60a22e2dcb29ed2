package rules

import (
	"net/http"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// newCall returns a call that the webhook denied with a code and a message, or allowed if the message is "".
func newCall(variant capture.Variant, code int32, message string) *capture.Call {
	return &capture.Call{
		Variant: variant, Webhook: &manifests.Webhook{Mutating: true},
		Sample: &capture.Sample{Position: "sample.yaml:1"},
		Review: map[string]any{"request": map[string]any{"object": map[string]any{}}},
		Exchange: &exchange.Exchange{Code: http.StatusOK, Answer: &exchange.Answer{
			Response: &admissionv1.AdmissionResponse{Allowed: message == "",
				Result: &metav1.Status{Code: code, Message: message}}}},
	}
}

// TestDeniedSystemPod tests that a denied pod in kube-system is reported. No faulty webhook shows this alone: another
// rule reports each webhook that changes these pods.
func TestDeniedSystemPod(t *testing.T) {
	for message, want := range map[string]int{"": 0, "the namespace is reserved": 1} {
		call := newCall(capture.SystemPod, http.StatusForbidden, message)
		call.Base = newCall(capture.Create, http.StatusOK, "")
		evidence := &capture.Evidence{Calls: []*capture.Call{call}, Manifests: &manifests.Set{}}
		i := slices.IndexFunc(All(), func(r Rule) bool { return r.ID == "contract.requests.admitted" })
		if got := len(All()[i].check(evidence).Findings); got != want {
			t.Errorf("%q: %d findings, want %d", message, got, want)
		}
	}
}

// TestProtectedObjects tests that a webhook may deny that users delete an object, but not that its namespace is
// deleted.
func TestProtectedObjects(t *testing.T) {
	const message = "the object is protected"
	for answer, want := range map[string]int{"": 0, message: 1} {
		deletion := newCall(capture.Delete, http.StatusForbidden, message)
		deletion.Base = newCall(capture.Create, http.StatusForbidden, "only the project may create it")
		deletion.OfNamespace = newCall(capture.CollectGarbage, http.StatusForbidden, answer)
		evidence := &capture.Evidence{Calls: []*capture.Call{deletion}, Manifests: &manifests.Set{}}
		i := slices.IndexFunc(All(), func(r Rule) bool { return r.ID == "contract.requests.clean-up" })
		if got := len(All()[i].check(evidence).Findings); got != want {
			t.Errorf("the namespace controller gets %q: %d findings, want %d", answer, got, want)
		}
	}
}

// TestPanics tests that a panic is reported for all variants of requests.
func TestPanics(t *testing.T) {
	for _, rule := range All() {
		for variant, id := range ruleOfVariant {
			if id != rule.ID {
				continue
			}
			call := newCall(variant, http.StatusInternalServerError, "panic: runtime error: index out of range [recovered]")
			call.Base = newCall(capture.Create, http.StatusOK, "")
			evidence := &capture.Evidence{Calls: []*capture.Call{call}, Manifests: &manifests.Set{}}
			if len(rule.check(evidence).Findings) == 0 {
				t.Errorf("%s does not report a panic for: %s", id, variant)
			}
		}
	}
}

// TestRejectedDryRuns tests that only one check reports that dry runs fail.
func TestRejectedDryRuns(t *testing.T) {
	evidence := &capture.Evidence{Samples: []capture.SampleResult{{DryRunError: "the annotation is missing"}, {}}}
	if got := len(rejectedDryRuns(evidence).Findings); got != 1 {
		t.Errorf("%d findings, want 1", got)
	}
	denied := &capture.Call{Variant: capture.DryRun, Exchange: &exchange.Exchange{Answer: &exchange.Answer{
		Response: &admissionv1.AdmissionResponse{Result: &metav1.Status{Message: "no dry runs"}}}}}
	evidence.Calls = []*capture.Call{denied}
	if got := len(rejectedDryRuns(evidence).Findings); got != 0 {
		t.Errorf("%d findings if the webhook denies the review, want 0", got)
	}
}

// TestDeniedLater tests that a change to a request is not blamed if the webhook also denies the original request when
// it gets it again.
func TestDeniedLater(t *testing.T) {
	const message = "the secret already exists"
	for again, want := range map[string]string{"": "contract.requests.other-users", message: "contract.requests.equal-answers"} {
		changed := newCall(capture.OtherUser, http.StatusInternalServerError, message)
		changed.Base = newCall(capture.Create, http.StatusOK, "")
		changed.Base.Repeats = []*capture.Call{newCall(capture.Repeated, http.StatusInternalServerError, again)}
		if got := ruleForFailure(changed); got != want {
			t.Errorf("the repeated request gets %q: %s, want %s", again, got, want)
		}
	}
}

// TestNullPatch tests that null is no patch, as for API servers.
func TestNullPatch(t *testing.T) {
	for patch, want := range map[string]int{"": 0, "null": 0, "[]": 1} {
		call := newCall(capture.Delete, http.StatusOK, "")
		call.Review, call.Answer.Response.Patch = map[string]any{"request": map[string]any{}}, []byte(patch)
		evidence := &capture.Evidence{Calls: []*capture.Call{call}, Manifests: &manifests.Set{}}
		i := slices.IndexFunc(All(), func(r Rule) bool { return r.ID == "contract.mutating.no-patch-on-delete" })
		if got := len(All()[i].check(evidence).Findings); got != want {
			t.Errorf("patch %q: %d findings, want %d", patch, got, want)
		}
	}
}

// TestAdmittedLater tests that an update is only reported if its object is the one that the webhook does not allow to
// create. Mutating webhooks may have changed it.
func TestAdmittedLater(t *testing.T) {
	withSpec := func(variant capture.Variant, operation, mode, message string) *capture.Call {
		c := newCall(variant, http.StatusForbidden, message)
		c.Webhook, c.Sample = &manifests.Webhook{}, nil
		c.Title = operation + " gadgets small (without spec.mode)"
		c.Review["request"] = map[string]any{"operation": operation,
			"object": map[string]any{"spec": map[string]any{"mode": mode}}}
		return c
	}
	for mode, want := range map[string]int{"": 1, "fast": 0} {
		create, update := withSpec(capture.Varied, "CREATE", "", "no mode"), withSpec(capture.Varied, "UPDATE", mode, "")
		update.Webhook = create.Webhook
		update.Base = newCall(capture.Update, http.StatusOK, "")
		update.Base.Base = newCall(capture.Create, http.StatusOK, "")
		evidence := &capture.Evidence{Calls: []*capture.Call{create, update}, Manifests: &manifests.Set{}}
		if got := len(admittedLater(evidence).Findings); got != want {
			t.Errorf("mode %q in the update: %d findings, want %d", mode, got, want)
		}
	}
}

// TestDeniedSample tests that a sample which the webhook denies with code 500 is reported, even if other rules are
// broken.
func TestDeniedSample(t *testing.T) {
	for isDenied, want := range map[bool]int{true: 1, false: 0} {
		evidence := &capture.Evidence{MustBroken: true, Samples: []capture.SampleResult{
			{Code: http.StatusInternalServerError, Error: "not found", DeniedByWebhook: isDenied}}}
		i := slices.IndexFunc(All(), func(r Rule) bool { return r.ID == "contract.samples.admitted" })
		if got := len(All()[i].check(evidence).Findings); got != want {
			t.Errorf("denied by the webhook: %t, %d findings, want %d", isDenied, got, want)
		}
	}
}

// TestLostName tests that a webhook may leave the label to API servers with which they name a Namespace.
func TestLostName(t *testing.T) {
	for label, want := range map[string]int{"example.com/name": 1, "kubernetes.io/metadata.name": 0} {
		withLabel := func(variant capture.Variant, name string) *capture.Call {
			c := newCall(variant, http.StatusOK, "")
			c.Review = map[string]any{"request": map[string]any{"object": map[string]any{"metadata": map[string]any{
				"name": name, "labels": map[string]any{label: name}}}}}
			return c
		}
		generated := withLabel(capture.GenerateName, "")
		generated.Base = withLabel(capture.Create, "shop")
		evidence := &capture.Evidence{Calls: []*capture.Call{generated}, Manifests: &manifests.Set{}}
		i := slices.IndexFunc(All(), func(r Rule) bool { return r.ID == "contract.generate-name" })
		if got := len(All()[i].check(evidence).Findings); got != want {
			t.Errorf("%s: %d findings, want %d", label, got, want)
		}
	}
}

// TestScaledLater tests that a mutating webhook may deny replicas only if it also gets the requests of kubectl scale.
func TestScaledLater(t *testing.T) {
	for resource, want := range map[string]int{"deployments": 1, "deployments/scale": 0} {
		h := &manifests.Webhook{Mutating: true}
		h.Rules = []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Update},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"apps"}, APIVersions: []string{"v1"}, Resources: []string{resource}},
		}}
		call := newCall(capture.OtherReplicas, http.StatusOK, "")
		call.Review["request"] = map[string]any{"resource": map[string]any{"group": "apps", "resource": "deployments"}}
		call.Webhook, call.Base = h, newCall(capture.CreateDenied, http.StatusForbidden, "too many replicas")
		evidence := &capture.Evidence{Calls: []*capture.Call{call},
			Manifests: &manifests.Set{Webhooks: []*manifests.Webhook{h}}}
		if got := len(bypassingSubresources(evidence).Findings); got != want {
			t.Errorf("rule for %s: %d findings, want %d", resource, got, want)
		}
	}
}

// TestVariedFirst tests that reports, which show only the first findings, show one of each kind.
func TestVariedFirst(t *testing.T) {
	call := newCall(capture.FinalizerRemoval, http.StatusForbidden, "invalid")
	call.Title = "UPDATE widgets a"
	var findings []Finding
	for _, message := range []string{"an older object stays: a", "an older object stays: b", "the object stays: c"} {
		findings = append(findings, Finding{Call: call, Message: message})
	}
	if got := variedFirst(findings)[1].Message; got != "the object stays: c" {
		t.Errorf("the second finding is %q", got)
	}
}

// TestAdvice tests that each finding has the advice of the check that found it.
func TestAdvice(t *testing.T) {
	finds := func(change string) func(*capture.Evidence) Result {
		return func(*capture.Evidence) Result { return Result{Findings: []Finding{{}}, change: change} }
	}
	var got []string
	for _, f := range advise("rule", all(finds("own"), finds(""), advise("part", finds(""))))(nil).Findings {
		got = append(got, f.Change)
	}
	if want := []string{"own", "rule", "part"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
