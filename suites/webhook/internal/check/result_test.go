package check

import (
	"crypto/tls"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

func TestHasLastingFailure(t *testing.T) {
	h := &installation.Webhook{Mutating: true}
	failed := func(response deploy.HTTPResponse) *Result {
		c := &Call{Webhook: h, HTTPResponse: response}
		return &Result{Calls: []*Call{c}, Broken: c}
	}
	patched := func(code int, assessment Assessment) *Result {
		c := &Call{Webhook: h, Response: admissionv1.AdmissionResponse{Patch: []byte("[{}]")}}
		return &Result{Calls: []*Call{c}, Code: code, assessment: assessment}
	}
	for name, test := range map[string]struct {
		result *Result
		want   bool
	}{
		"a crash":                  {failed(deploy.HTTPResponse{Code: 500}), true},
		"a rejected patch":         {patched(422, Wrong), true},
		"an invalid object":        {patched(422, Correct), false},
		"an accepted patch":        {patched(201, ""), false},
		"a 404":                    {failed(deploy.HTTPResponse{Code: 404}), false},
		"an untrusted certificate": {failed(deploy.HTTPResponse{Err: &tls.CertificateVerificationError{}}), false},
	} {
		if got := test.result.HasLastingFailure(); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
