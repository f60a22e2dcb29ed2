package admission_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
)

func TestValidatingWebhooks(t *testing.T) {
	type hooks = []*admissionregistrationv1.ValidatingWebhookConfiguration
	broken := func(*admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse { return nil }
	failingOpen := func(w *admissionregistrationv1.ValidatingWebhook) {
		w.FailurePolicy = new(admissionregistrationv1.Ignore)
	}
	erring := func(w *admissionregistrationv1.ValidatingWebhook) {
		w.MatchConditions = []admissionregistrationv1.MatchCondition{
			{Name: "broken", Expression: "object.metadata.labels.missing == 'x'"}}
	}
	slow := func(then response) response {
		return func(r *admissionv1.AdmissionRequest) *admissionv1.AdmissionResponse {
			time.Sleep(20 * time.Millisecond)
			return then(r)
		}
	}
	tests := []struct {
		name      string
		responses map[string]response
		hooks     func(s *webhookServer) hooks
		calls     []string // in any order
		err       string
		code      int32
		steps     []string
	}{
		{
			name:      "all allow",
			responses: map[string]response{"a": allow, "b": allow},
			hooks:     func(s *webhookServer) hooks { return hooks{s.validating("a"), s.validating("b")} },
			calls:     []string{"a", "b"},
			steps:     []string{"allowed 0 a.example.com", "allowed 0 b.example.com"},
		},
		{
			name:      "all are called although one denies, and the client gets the first denial in order",
			responses: map[string]response{"a": allow, "b": slow(deny("b")), "c": deny("c"), "d": allow},
			hooks: func(s *webhookServer) hooks {
				return hooks{s.validating("a"), s.validating("b"), s.validating("c"), s.validating("d")}
			},
			calls: []string{"a", "b", "c", "d"},
			err:   `admission webhook "b.example.com" denied the request: b`, code: 403,
			steps: []string{"allowed 0 a.example.com", "denied 0 b.example.com", "denied 0 c.example.com",
				"allowed 0 d.example.com"},
		},
		{
			name:      "an ignored failure does not hide a denial",
			responses: map[string]response{"a": broken, "b": deny("no")},
			hooks:     func(s *webhookServer) hooks { return hooks{s.validating("a", failingOpen), s.validating("b")} },
			calls:     []string{"a", "b"},
			err:       "denied the request: no", code: 403,
			steps: []string{"failed-open 0 a.example.com", "denied 0 b.example.com"},
		},
		{
			name:      "a failed call rejects the request",
			responses: map[string]response{"a": broken},
			hooks:     func(s *webhookServer) hooks { return hooks{s.validating("a")} },
			calls:     []string{"a"},
			err:       `Internal error occurred: failed calling webhook "a.example.com": failed to call webhook:`,
			code:      500,
		},
		{
			name:      "a failing match condition rejects the request before any call",
			responses: map[string]response{"a": allow, "b": allow},
			hooks:     func(s *webhookServer) hooks { return hooks{s.validating("a"), s.validating("b", erring)} },
			err:       "is forbidden: expression", code: 403,
			steps: []string{"skipped 0 a.example.com", "failed 0 b.example.com"},
		},
		{
			name:      "a patch is an invalid response",
			responses: map[string]response{"a": patch(`[]`)},
			hooks:     func(s *webhookServer) hooks { return hooks{s.validating("a")} },
			calls:     []string{"a"},
			err:       "received invalid webhook response: validating webhook may not return response.patch", code: 500,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			server := newWebhookServer(t, tt.responses)
			got := run(t, newChain(t, &sources{validating: tt.hooks(server)}), request{object: configMap()})
			if (got.err != nil) != (tt.err != "") || !strings.Contains(errorText(got.err), tt.err) ||
				codeOf(got.err) != tt.code {
				t.Errorf("error %d %v, want %d %q", codeOf(got.err), got.err, tt.code, tt.err)
			}
			if calls := slices.Sorted(slices.Values(server.called())); !slices.Equal(calls, tt.calls) {
				t.Errorf("called %v, want %v", calls, tt.calls)
			}
			if steps := stepsOf(got.record); tt.steps != nil && !slices.Equal(steps, tt.steps) {
				t.Errorf("steps %q\nwant %q", steps, tt.steps)
			}
		})
	}
}

func TestEndBeforeAnyValidation(t *testing.T) {
	server := newWebhookServer(t, map[string]response{"a": allow})
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	type configurations = []*admissionregistrationv1.ValidatingWebhookConfiguration
	for _, tt := range []struct {
		ctx      context.Context
		webhooks configurations
		code     int32
		reason   string
	}{
		{t.Context(), configurations{server.validating("a"), server.validating("b", func(
			w *admissionregistrationv1.ValidatingWebhook) {
			w.MatchConditions = []admissionregistrationv1.MatchCondition{{Name: "fails", Expression: "object.missing == 1"}}
		})}, 403, "the request was rejected"},
		{expired, configurations{server.validating("a")}, 504, "the deadline of the request passed"},
	} {
		got := runIn(t, tt.ctx, newChain(t, &sources{validating: tt.webhooks}), request{object: configMap()})
		reason := "rules[0] matches, but " + tt.reason + " before any webhook was called"
		if step := got.record.Steps[0]; codeOf(got.err) != tt.code || step.Reason != reason {
			t.Errorf("error %v, reason %q; want code %d, reason %q", got.err, step.Reason, tt.code, reason)
		}
	}
	if calls := server.called(); len(calls) > 0 {
		t.Errorf("called %v", calls)
	}
}

func TestReasonOfFailedConditions(t *testing.T) {
	server := newWebhookServer(t, nil)
	failing := condition("fails", "object.missing == 1")
	got := run(t, newChain(t, &sources{mutating: []*admissionregistrationv1.MutatingWebhookConfiguration{
		server.mutating("a", failing, ignoring), server.mutating("b", failing)}}), request{object: configMap()})
	for i, policy := range []string{"Ignore", "Fail"} {
		want := "its matchConditions failed, and failurePolicy is " + policy +
			": expression 'object.missing == 1' resulted in error: no such key: missing"
		if reason := got.record.Steps[i].Reason; reason != want {
			t.Errorf("reason %q, want %q", reason, want)
		}
	}
}
