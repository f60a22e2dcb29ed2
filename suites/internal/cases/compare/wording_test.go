package compare

import (
	"fmt"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestWording(t *testing.T) {
	const repeatedBody = `{"kind": "Status", "reason": "Invalid", "details": {"causes": [
	  {"reason": "FieldValueInvalid", "message": "is immutable", "field": "spec.a"},
	  {"reason": "FieldValueInvalid", "message": "is immutable", "field": "spec.a"}]}}`
	message := func(pattern string) format.Expect {
		return format.Expect{Error: &format.ExpectError{Message: pattern}}
	}
	onlyCause := func(cause format.Cause) format.Expect {
		return format.Expect{Error: &format.ExpectError{Causes: []format.Cause{cause}, OnlyCauses: true}}
	}
	cause := func(field, reason, message string) format.Expect {
		return format.Expect{Error: &format.ExpectError{Causes: []format.Cause{
			{Field: field, Reason: reason, Message: message}}}}
	}
	warnings := func(patterns ...string) format.Expect {
		return format.Expect{Error: &format.ExpectError{Code: 422}, Warnings: patterns}
	}
	for name, test := range map[string]struct {
		expect          format.Expect
		body            string
		contract, exact bool // whether the response passes
	}{
		"the same wording":         {message("^<<admission (webhook|hook) denied>>: no$"), deniedBody, true, true},
		"other wording":            {message("^<<rejected>>: no$"), deniedBody, true, false},
		"another text around it":   {message("^<<admission webhook denied>>: never$"), deniedBody, false, false},
		"two marks":                {message("^<<admission>> policy <<denied>>"), deniedBody, false, false},
		"other punctuation":        {message(`^<<a>> "webhook", <<b>>; <<c>>: "no"$`), deniedBody, true, false},
		"punctuation, no mark":     {message("denied; no"), deniedBody, false, false},
		"a part of a word":         {message(`<<a>> "hook" <<b>>`), deniedBody, false, false},
		"wording that ends in >":   {message("^<<<input>>>: no$"), deniedBody, true, false},
		"a cause":                  {cause("spec.b", "FieldValueInvalid", "<<too large>>"), invalidBody, true, false},
		"another reason":           {cause("spec.b", "FieldValueRequired", "<<Required>>"), invalidBody, false, false},
		"a part of a field":        {cause("spec<<[0]>>.b", "", ""), invalidBody, true, false},
		"another field":            {cause("spec<<[0]>>.c", "", ""), invalidBody, false, false},
		"a field is not a pattern": {cause("spe..b", "", ""), invalidBody, false, false},
		"a repeated cause":         {onlyCause(format.Cause{Field: "spec.a"}), repeatedBody, true, false},
		"a further cause":          {onlyCause(format.Cause{Field: "spec.a"}), invalidBody, false, false},
		"a warning":                {warnings("error: <<out of range>>"), deniedBody, true, false},
		"a missing warning":        {warnings("<<a>>", "<<b>>"), deniedBody, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			passes := map[format.Strictness]bool{format.Contract: test.contract, format.Exact: test.exact}
			for s, want := range passes {
				failures, err := Response(test.expect, answered(t, 422, test.body, "error: no such index"), s)
				if err != nil || (len(failures) == 0) != want {
					t.Errorf("strictness %d: got %v, %v; want it to pass: %t", s, failures, err, want)
				}
			}
		})
	}
}

func TestPanicIsNotWording(t *testing.T) {
	withMessage := func(text string) string { return fmt.Sprintf(`{"kind": "Status", "message": %q}`, text) }
	for _, test := range []struct {
		body    string
		isPanic bool
	}{
		{"This request caused apiserver to panic. Look in the logs for details.", true},
		{withMessage("panic: nil pointer dereference"), true},
		{withMessage("Internal error occurred: runtime error: index out of range"), true},
		{withMessage("Internal error occurred: ValidatingAdmissionWebhook/a.example.com has panicked: nil"), true},
		{withMessage(`admission webhook "a.example.com" denied the request: panic: nil [recovered]`), false},
		{withMessage(`Internal error occurred: failed calling webhook "panic.example.com": EOF`), false},
	} {
		for _, want := range []format.ExpectError{{Code: 500}, {Code: 500, Message: "<<failed>>"}} {
			failures, err := Response(format.Expect{Error: &want}, answered(t, 500, test.body), format.Contract)
			if err != nil || (len(failures) > 0) != test.isPanic {
				t.Errorf("%s: got %v, %v; want it to fail: %t", test.body, failures, err, test.isPanic)
			}
		}
	}
}
