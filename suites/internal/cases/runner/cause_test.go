package runner

import (
	"context"
	"io"
	"net/url"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

func TestCauses(t *testing.T) {
	type seen struct {
		table, method string
		code          int
		message, path string
	}
	causeFor := func(s seen) string {
		request := &client.Request{Method: s.method, Path: "/api/v1/namespaces/" + s.table + "/configmaps/a"}
		a := &action{request: request}
		if err := a.readPath(); err != nil {
			t.Fatal(err)
		}
		r := &run{
			c:       &format.LoadedCase{ID: "area/" + s.table + "/" + s.method},
			journal: &journal{failures: []reports.Failure{{Path: s.path}}},
			last:    &lastRequest{action: a, got: &client.Response{Code: s.code}}, vars: format.Vars{Case: s.table},
		}
		return causeOf(r, nil, s.message)
	}
	const denied = `admission webhook "a" denied the request: no`
	// Each row is one cause.
	rows := [][]seen{
		{
			{"one", "PUT", 200, "", "expect.calls[0].request.options"},
			{"two", "DELETE", 200, "", "expect.calls[1][2].request.options"},
		},
		{{"one", "PUT", 200, "", "expect.calls[0].request.userInfo"}},
		{{"one", "PUT", 200, "", "expect.calls[0].request.object.data"}, {"one", "DELETE", 403, denied, "expect"}},
		{{"two", "PUT", 200, "", "expect.calls[0].request.object.data"}, {"two", "PUT", 403, denied, "expect"}},
		{{"one", "PUT", 500, "error in request 17", "expect"}, {"two", "PUT", 500, "error in request a4f0", "expect"}},
		{
			{"one", "PUT", 503, "kind one.example.com/v1, Kind=Thing not found", "expect"},
			{"two", "POST", 503, "kind /v1, Kind=ConfigMap not found", "expect"},
		},
		{
			{"one", "PUT", 422, "may not get (kind=Param, apiVersion=x.params.gatehouse.dev/v1)", "expect"},
			{"two", "PUT", 422, "may not get (kind=Mouse, apiVersion=two.example.com/v1)", "expect"},
		},
		{{"one", "DELETE", 500, "error in request 17", "expect"}},
		{
			{"one", "PUT", 422, "spec.a: Forbidden: user &{one-a []} may not", "expect"},
			{"two", "PATCH", 422, "spec.a: Forbidden: user &{b [two-b]} may not", "expect"},
		},
		{{"one", "PUT", 422, "spec.b: Forbidden: user &{one-a []} may not", "expect"}},
	}
	all := sets.New[string]()
	for _, row := range rows {
		for _, other := range row {
			if got, want := causeFor(other), causeFor(row[0]); got != want || all.Has(got) {
				t.Errorf("%v has the cause %q; want %q, and only in this row", other, got, want)
			}
		}
		all.Insert(causeFor(row[0]))
	}
}

// TestUnavailableServerIsOneCause checks that a 503 has the same cause, whatever else the step expects.
func TestUnavailableServerIsOneCause(t *testing.T) {
	const message = "Resource kind /v1, Kind=ConfigMap not found."
	causeFor := func(path string, expected *format.ExpectError) string {
		last := &lastRequest{
			action: &action{request: &client.Request{Method: "POST"}},
			expect: format.Expect{Error: expected}, got: &client.Response{Code: 503},
		}
		journal := &journal{failures: []reports.Failure{{Path: path}}}
		r := &run{c: &format.LoadedCase{ID: "a/b/c"}, journal: journal, last: last, vars: format.Vars{Case: "case"}}
		return causeOf(r, nil, message)
	}
	want := causeFor("expect", nil)
	for path, expected := range map[string]*format.ExpectError{
		"expect.error.code":    {Code: 422},
		"expect.error.reason":  {Reason: "Invalid"},
		"expect.error.message": {Message: "type mismatch"},
	} {
		if got := causeFor(path, expected); got != want {
			t.Errorf("%s: got the cause %q, want %q", path, got, want)
		}
	}
	if got := causeFor("expect.error.message", &format.ExpectError{Code: 503, Message: "other"}); got == want {
		t.Errorf("a step that expects the 503 has the cause %q too", got)
	}
}

func TestErrorsHaveOneCauseForEachReason(t *testing.T) {
	all := sets.New[string]()
	reasons := []error{cluster.ErrTooSlow, ErrCannotWait, errInterrupted, context.DeadlineExceeded, io.EOF}
	for _, reason := range reasons {
		for _, resource := range []string{"roles", "configmaps"} {
			err := &url.Error{Op: "Post", URL: resource, Err: reason}
			all.Insert(causeOf(&run{journal: &journal{}}, err, err.Error()))
		}
	}
	if all.Len() != len(reasons) {
		t.Errorf("got the causes %q, want %d", sets.List(all), len(reasons))
	}
}

// TestReviewWithoutOptionsIsOneCause expects the field by a subset and by a condition, in calls of any order.
func TestReviewWithoutOptionsIsOneCause(t *testing.T) {
	received := func(name string) compare.Call {
		request := map[string]any{"name": name, "dryRun": true, "options": nil}
		return compare.Call{Webhook: "hook", Review: map[string]any{"request": request}}
	}
	bySubset := func(name string) format.Call {
		return format.Call{Hook: "hook", Request: format.Object{"name": name, "options": map[string]any{}}}
	}
	byCondition := format.Call{Hook: "hook", Assert: []string{"request.dryRun && options.dryRun == ['All']"}}
	calls := []compare.Call{received("a"), received("b")}
	for _, group := range [][]format.Call{
		{bySubset("a"), bySubset("b")}, {bySubset("b"), bySubset("a")}, {byCondition, byCondition},
	} {
		failures, err := compare.Calls(format.Calls{group}, calls)
		if err != nil || len(failures) == 0 || absentField(failures[0], calls) != "options" {
			t.Errorf("got %v, %v; want a first failure about the options", failures, err)
		}
	}
}
