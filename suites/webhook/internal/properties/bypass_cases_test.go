package properties

import (
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestIsIntended(t *testing.T) {
	guard, other := &installation.Webhook{}, &installation.Webhook{}
	response := func(h *installation.Webhook, isAllowed bool) *check.Result {
		response := admissionv1.AdmissionResponse{Allowed: isAllowed}
		return &check.Result{Calls: []*check.Call{{Webhook: h, Response: response}}}
	}
	allowed, denied, skipped := response(guard, true), response(guard, false), &check.Result{}
	for name, test := range map[string]struct {
		bypass, expected *check.Result
		asNew            []*check.Result
		want             bool
	}{
		"denied as a new object":           {allowed, allowed, []*check.Result{denied}, true},
		"no rule matches either request":   {skipped, skipped, []*check.Result{denied}, true},
		"another change":                   {allowed, allowed, nil, false},
		"exempt in the webhook":            {allowed, allowed, []*check.Result{allowed}, false},
		"exempt by a selector":             {skipped, skipped, []*check.Result{skipped}, false},
		"only the case skips the webhook":  {allowed, skipped, []*check.Result{denied}, false},
		"exempt in one form of its place":  {allowed, allowed, []*check.Result{denied, allowed}, false},
		"denied only by the other webhook": {allowed, allowed, []*check.Result{response(other, false)}, false},
	} {
		if got := isIntended(denied.Calls[0], test.bypass, test.expected, test.asNew); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
