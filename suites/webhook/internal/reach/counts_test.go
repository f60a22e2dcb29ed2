package reach

import (
	"net/http"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestCounts(t *testing.T) {
	h, n := &installation.Webhook{}, NewCounts()
	call := func(resource, subresource string, code int, isAllowed bool) *check.Result {
		c := &check.Call{Webhook: h, Request: &admissionv1.AdmissionRequest{SubResource: subresource}}
		c.Request.Resource.Resource, c.Code, c.Response.Allowed = resource, code, isAllowed
		return &check.Result{Calls: []*check.Call{c}}
	}
	n.AddForCase(call("pods", "", http.StatusInternalServerError, false))
	if n.HasAnswered(h) || n.HasCallsForInputs() || n.Calls(h) != 1 {
		t.Error("want that a crash of a case counts only as a call")
	}

	workload := &check.Sample{}
	pod := &check.Sample{Workload: workload}
	n.AddForInput(call("pods", "", http.StatusOK, true), check.Input{Sample: pod})
	n.AddForInput(call("pods", "status", http.StatusOK, false), check.Input{Sample: pod, Edits: edit.Edits{{}}})
	n.AddForInput(&check.Result{}, check.Input{Sample: pod})
	if got := n.RequestsFor(workload); got != 1 {
		t.Errorf("got %d requests for the workload, want only that for its unedited pod", got)
	}
	if got, want := n.Decisions(h), (reports.Decisions{Allowed: 1, Denied: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for named, want := range map[schema.GroupResource]int{
		{Resource: "pods"}: 2, {Resource: "pods/status"}: 1, {Group: "*", Resource: "*/*"}: 3,
		{Group: "apps", Resource: "*"}: 0,
	} {
		if got := n.CallsFor(h, named); got != want {
			t.Errorf("%s: got %d calls, want %d", named, got, want)
		}
	}
}
