package undertest

import (
	"crypto/tls"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

func TestSecondPassKeepsLastingFailures(t *testing.T) {
	h := &manifests.Webhook{Mutating: true}
	failed := func(answer deploy.Answer) *check.Result {
		c := &check.Call{Webhook: h, Answer: answer}
		return &check.Result{Calls: []*check.Call{c}, Broken: c}
	}
	patched := func(code int, assessment check.Assessment) *check.Result {
		c := &check.Call{Webhook: h, Response: admissionv1.AdmissionResponse{Patch: []byte("[{}]")}}
		return &check.Result{Calls: []*check.Call{c}, Code: code, Assessment: assessment}
	}
	for name, test := range map[string]struct {
		result *check.Result
		isKept bool
	}{
		"a crash":                  {failed(deploy.Answer{Code: 500}), true},
		"a rejected patch":         {patched(422, check.Wrong), true},
		"an invalid object":        {patched(422, check.Correct), false},
		"an accepted patch":        {patched(201, ""), false},
		"a 404":                    {failed(deploy.Answer{Code: 404}), false},
		"an untrusted certificate": {failed(deploy.Answer{Err: &tls.CertificateVerificationError{}}), false},
	} {
		first := []check.Summary{{Findings: []check.Finding{{Result: test.result}}}}
		if got := withLastingFailures([]check.Summary{{}}, first)[0].Findings; (len(got) == 1) != test.isKept {
			t.Errorf("%s: got %d findings", name, len(got))
		}
	}
}
