package matchers_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	. "github.com/gatehouse-dev/gatehouse/suites/matchers"
)

func TestMatchers(t *testing.T) {
	status := func(message string) error { return &apierrors.StatusError{ErrStatus: metav1.Status{Message: message}} }
	webhook := status(`admission webhook "v.kb.io" denied the request: too large`)
	policy := status(`pods "a" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: too large`)
	invalid := apierrors.NewInvalid(schema.GroupKind{Kind: "Pod"}, "a", field.ErrorList{
		field.Required(field.NewPath("spec", "a"), "first"), field.Required(field.NewPath("spec", "b"), "second"),
	})
	skipped := decision.Record{Steps: []decision.Step{{Name: "v.kb.io", Outcome: decision.Skipped, Reason: "no rule"}}}
	called := decision.Record{Steps: []decision.Step{{Name: "v.kb.io", Outcome: decision.Allowed,
		Call: &decision.Call{}}}}
	warnings := &WarningRecorder{}
	warnings.HandleWarningHeaderWithContext(t.Context(), 299, "-", "a is old")
	warnings.HandleWarningHeaderWithContext(t.Context(), 299, "-", "b is slow")
	failed := reports.Case{ID: "a/b/c", Outcome: reports.Fail, Failures: []reports.Failure{{Message: "is absent"}}}
	for name, test := range map[string]struct {
		actual  any
		matcher types.GomegaMatcher
		failure string // a part of the failure message, or "" if the value matches
	}{
		"a webhook":       {webhook, BeDeniedBy("v.kb.io"), ""},
		"a wrapped error": {fmt.Errorf("create: %w", webhook), BeDeniedBy("v.kb.io").WithMessage("large"), ""},
		"another webhook": {webhook, BeDeniedBy("kb.io"), `be denied by "kb.io", but its error is`},
		"no name":         {webhook, BeDeniedBy(""), "but its error is"},
		"another message": {webhook, BeDeniedBy("v.kb.io").WithMessage("denied"), "to contain substring"},
		"no explanation": {status(`admission webhook "v" denied the request without explanation`),
			BeDeniedBy("v"), ""},
		"a failed call": {status(`failed calling webhook "v.kb.io": EOF`), BeDeniedBy("v.kb.io"), "EOF"},
		"a quoted denial": {status(`admission webhook "a" denied the request: ` + webhook.Error()),
			BeDeniedBy("v.kb.io"), "but"},
		"a policy":  {policy, BeDeniedBy("p").WithMessage(Equal("too large")), ""},
		"a binding": {policy, BeDeniedBy("b"), ""},
		"a failed policy": {status("ValidatingAdmissionPolicy 'p' denied request: expression 'a' resulted in error: b"),
			BeDeniedBy("p"), "resulted in error"},
		"no error":          {nil, BeDeniedBy("p"), "but it succeeded"},
		"no status":         {errors.New(webhook.Error()), BeDeniedBy("v.kb.io"), "but its error is"},
		"not an error":      {"text", Not(BeDeniedBy("p")), "want the error of a request"},
		"not denied":        {policy, Not(BeDeniedBy("p")), `not to be denied by "p"`},
		"a field":           {invalid, HaveInvalidField("spec.b").WithMessage("second"), ""},
		"a parent":          {invalid, HaveInvalidField("spec"), "spec.a: Required value"},
		"another's message": {invalid, HaveInvalidField("spec.b").WithMessage("first"), "to contain substring"},
		"not invalid":       {webhook, HaveInvalidField("spec"), "too large"},
		"called":            {[]decision.Record{skipped, called}, HaveCalledWebhook("v.kb.io"), ""},
		"skipped":           {skipped, HaveCalledWebhook("v.kb.io"), "no rule"},
		"another called":    {called, HaveCalledWebhook("m.kb.io"), `a call of the webhook "m.kb.io"`},
		"not called":        {called, Not(HaveCalledWebhook("v.kb.io")), "Expected no call"},
		"no decisions":      {[]decision.Record{}, Not(HaveCalledWebhook("v.kb.io")), "got no decisions"},
		"a warning":         {warnings, HaveWarning("old"), ""},
		"a later warning":   {warnings, HaveWarning(Equal("b is slow")), ""},
		"another warning":   {warnings, HaveWarning("new"), "contains \"new\", but the warnings are\n    a is old"},
		"no warning":        {&WarningRecorder{}, HaveWarning(""), "received no warnings"},
		"not warned":        {warnings, Not(HaveWarning("old")), "Expected no warning"},
		"no recorder":       {(*WarningRecorder)(nil), Not(HaveWarning("old")), "want a *WarningRecorder"},
		"not warnings":      {webhook, Not(HaveWarning("old")), "want a *WarningRecorder"},
		"passed":            {reports.Case{Outcome: reports.Pass}, HavePassed(), ""},
		"failed":            {failed, HavePassed(), "is absent"},
		"no outcome":        {reports.Case{ID: "a/b/c"}, HavePassed(), "a/b/c"},
	} {
		t.Run(name, func(t *testing.T) {
			var got string
			NewGomega(func(message string, _ ...int) { got = message }).Expect(test.actual).To(test.matcher)
			if !strings.Contains(got, test.failure) || (got != "" && test.failure == "") {
				t.Errorf("got the failure %q, want %q", got, test.failure)
			}
		})
	}
}
