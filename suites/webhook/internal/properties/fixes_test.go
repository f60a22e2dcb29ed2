package properties

import (
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

func TestFixNamesALineOnlyInOwnCode(t *testing.T) {
	const (
		own       = "/app/hook.rb:2:in `decide': failed (RuntimeError)"
		inLibrary = "/usr/lib/ruby/3.1.0/timeout.rb:9:in `run': failed (RuntimeError)"
	)
	for _, test := range []struct {
		code         int
		defect       check.Defect
		output, want string
	}{
		{500, 0, own, "Fix the line"},
		{503, 0, own, "Fix the line"},
		{0, check.EndsProcess, own, "Fix the line"},
		{500, 0, inLibrary, "names no line"},
		{0, check.EndsProcess, inLibrary, "names no line"},
		{503, 0, inLibrary, "raise the limit"},
		{429, 0, "", "raise the limit"},
	} {
		c := &check.Call{StackTraces: stacktrace.Find(test.output)}
		c.Code = test.code
		got := fixForBrokenCall(nil, &check.Result{Broken: c, Defect: test.defect})
		if !strings.Contains(got, test.want) {
			t.Errorf("status %d, %s: got the fix %q, want %q", test.code, test.output, got, test.want)
		}
	}
}

// located is a webhook of which a check can only ask where it runs.
type located struct {
	check.UnderTest
	hasOwnCluster bool
}

func (l located) Environment() check.Environment {
	return check.Environment{HasOwnCluster: l.hasOwnCluster}
}

func TestFixForAFailedCall(t *testing.T) {
	const ofRule = "^$" // the report then shows the fix of the rule
	absent := edit.Edits{{Op: edit.Remove, Path: edit.Path{"data", "shape"}}}
	owners := []any{object{"uid": "a"}}
	value := edit.Edits{{Op: edit.Set, Path: edit.Path{"metadata", "ownerReferences"}, Value: owners}}
	for _, test := range []struct {
		fix           func(*check.Pass, *check.Result) string
		code          int
		defect        check.Defect
		crash, want   string
		edits         edit.Edits
		hasOwnCluster bool
	}{
		{fix: fixForBrokenSample, code: 404, defect: check.NotServed, want: "a path that the server"},
		{fix: fixForBrokenSample, code: 500, want: "^Look for the reason.*in the samples"},
		{fix: fixForBrokenSample, code: 503, want: "raise the limit"},
		{fix: fixForBrokenSample, code: 500, hasOwnCluster: true, want: "create them in its own cluster"},
		{fix: fixForBrokenCall, code: 500, hasOwnCluster: true, want: "create them in its own cluster"},
		{fix: fixForBrokenCall, code: 200, crash: "the disk is full", want: ofRule},
		{fix: fixForBrokenCall, code: 200, crash: "unknown owner", edits: value, want: ofRule},
		{fix: fixForBrokenCall, code: 200, crash: "nil pointer dereference", want: "Compare a pointer with nil"},
		{fix: fixForBrokenCall, code: 200, crash: "no shape", edits: absent, want: "Optional fields may be absent"},
	} {
		r := &check.Result{Broken: &check.Call{Crash: test.crash}, Defect: test.defect}
		r.Broken.Code, r.Input.Edits = test.code, test.edits
		got := test.fix(&check.Pass{UnderTest: located{hasOwnCluster: test.hasOwnCluster}}, r)
		namesSamples := regexp.MustCompile("(in|to) the samples").MatchString(got)
		isMisleading := strings.Contains(got, "correct the sample") || (test.hasOwnCluster && namesSamples)
		if isMisleading || !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("status %d, crash %q: got the fix %q, want %q", test.code, test.crash, got, test.want)
		}
	}
}

// TestFixForAReplacedCollection has patches that seem to drop entries. Only the lost volume makes the pod
// invalid: the limit is too low in any case, and a new name removes nothing.
func TestFixForAReplacedCollection(t *testing.T) {
	const notFound, invalid = metav1.CauseTypeFieldValueNotFound, metav1.CauseTypeFieldValueInvalid
	for _, test := range []struct {
		pointer     string
		value       any
		cause       metav1.CauseType
		field, want string
	}{
		{"/spec/volumes", []any{}, notFound, "volumeMounts[0].name", "add single entries"},
		{"/spec/containers/0/resources/limits", object{}, invalid, "resources.requests", "names the field"},
		{"/spec/containers/0/name", "Upper", invalid, "name", "names the field"},
		{"/spec/volumes/0/name", "logs", notFound, "volumeMounts[0].name", "names the field"},
	} {
		r := &check.Result{Causes: []metav1.StatusCause{{Type: test.cause, Field: "spec.containers[0]." + test.field}}}
		blamed := &check.Operation{Pointer: test.pointer, Value: test.value, Changes: []edit.Change{{Old: "dropped"}}}
		if got := fixForRejection(r, blamed); !strings.Contains(got, test.want) {
			t.Errorf("%s: got the fix %q, want %q", test.pointer, got, test.want)
		}
	}
}
