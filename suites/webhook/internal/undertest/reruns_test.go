package undertest

import (
	"crypto/tls"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

func TestOutdatedCases(t *testing.T) {
	with := func(e entry) Generation {
		return generationOf(&manifests.Installation{Webhooks: []*manifests.Webhook{{MutatingWebhook: e}}})
	}
	plain, changed := with(entry{}), with(entry{Rules: []rule{{}}})
	for name, test := range map[string]struct {
		first, second, now Generation
		want               int
	}{
		"a change after both":      {plain, plain, changed, 2},
		"a change after the first": {plain, changed, changed, 1},
		"only during the second":   {plain, changed, plain, 1},
		"a new caBundle":           {plain, plain, with(entry{ClientConfig: clientConfig{CABundle: []byte("new")}}), 0},
		"a default":                {plain, plain, with(entry{ObjectSelector: &metav1.LabelSelector{}}), 0},
	} {
		if got := len(caseLog{{webhooks: test.first}, {webhooks: test.second}}.outdated(test.now)); got != test.want {
			t.Errorf("%s: got %d cases, want %d", name, got, test.want)
		}
	}
}

func TestFlakyCaseDoesNotPassInLaterRuns(t *testing.T) {
	failed := CaseResult{Case: reports.Case{Outcome: reports.Fail, Failures: []reports.Failure{{}}}}
	passed := CaseResult{Case: reports.Case{Outcome: reports.Pass}}
	if got := afterRerun(afterRerun(failed, passed), passed); got.Gap.Reason == "" {
		t.Errorf("got the outcome %s without a gap", got.Outcome)
	}
}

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
