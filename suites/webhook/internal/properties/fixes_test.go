package properties

import (
	"strings"
	"testing"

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
