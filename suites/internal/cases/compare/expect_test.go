package compare

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

func answered(t *testing.T, code int, body string, warnings ...string) *client.Response {
	t.Helper()
	a := &client.Response{Code: code, Headers: map[string]any{"content-type": []any{"application/json"}},
		Warnings: warnings, Body: []byte(body)}
	if body != "" && body[0] == '{' {
		a.Object = parse(t, body)
	}
	return a
}

const (
	podBody    = `{"kind": "Pod", "metadata": {"name": "x"}}`
	deniedBody = `{"kind": "Status", "status": "Failure", "message": "admission webhook denied: no", "reason": "Forbidden", "code": 403}`
	// invalidBody has three causes, two of them for one field.
	invalidBody = `{"kind": "Status", "message": "a is invalid", "reason": "Invalid", "code": 422, "details": {"name": "a", "kind": "Pod", "causes": [
	  {"reason": "FieldValueRequired", "message": "Required value", "field": "spec.a"},
	  {"reason": "FieldValueInvalid", "message": "Invalid value: 1: too small", "field": "spec.a"},
	  {"reason": "FieldValueInvalid", "message": "Invalid value: 2", "field": "spec.b"}]}}`
	// failedRuleBody is the response if a CRD validation rule cannot be evaluated.
	failedRuleBody = `{"kind": "Status", "reason": "Invalid", "message": "a is invalid: [spec: Invalid value: \"object\": no such key: b evaluating rule: a needs b, spec.a: Required value]", "details": {"causes": [
	  {"reason": "FieldValueInvalid", "message": "Invalid value: \"object\": no such key: b evaluating rule: a needs b", "field": "spec"},
	  {"reason": "FieldValueRequired", "message": "Required value", "field": "spec.a"}]}}`
)

// policyBody returns the response to a request that a policy or a webhook rejected.
func policyBody(message string) string {
	return `{"kind": "Status", "status": "Failure", "reason": "Invalid", "message": "` + message + `"}`
}

func TestCheckResponse(t *testing.T) {
	for name, test := range map[string]struct {
		expect format.Expect
		code   int
		body   string
		warn   []string
		want   []string
	}{
		"success":         {format.Expect{}, 201, podBody, nil, nil},
		"failure instead": {format.Expect{}, 403, deniedBody, nil, []string{"expect"}},
		"success instead": {format.Expect{Error: &format.ExpectError{}}, 201, podBody, nil,
			[]string{"expect.error"}},
		"code":       {format.Expect{Code: 200}, 201, podBody, nil, []string{"expect.code"}},
		"right code": {format.Expect{Code: 201}, 201, podBody, nil, nil},
		"object": {format.Expect{Object: map[string]any{"kind": "Pod",
			"metadata": map[string]any{"name": "y"}}}, 200, podBody, nil, []string{"expect.object.metadata.name"}},
		"object without a body": {format.Expect{Object: map[string]any{}}, 200, "", nil, []string{"expect.object"}},
		"assert": {format.Expect{Assert: []string{"object.kind == 'Pod'", "code == 200",
			"headers['content-type'][0] == 'application/json'", "warnings == []"}}, 200, podBody, nil, nil},
		"assert fails": {format.Expect{Assert: []string{"object.kind == 'Node'"}}, 200, podBody, nil,
			[]string{"expect.assert[0]"}},
		"assert on nothing": {format.Expect{Assert: []string{"object.spec.x == 1"}}, 200, podBody, nil,
			[]string{"expect.assert[0]"}},
		"any failure": {format.Expect{Error: &format.ExpectError{}}, 500, "plain text", nil, nil},
		"error code of no Status": {format.Expect{Error: &format.ExpectError{Code: 500}}, 503, "plain text", nil,
			[]string{"expect.error.code"}},
		"reason of no Status": {format.Expect{Error: &format.ExpectError{Code: 500, Reason: "InternalError"}},
			500, "plain text", nil, []string{"expect.error"}},
		"error": {format.Expect{Error: &format.ExpectError{Code: 403, Reason: "Forbidden",
			Message: "denied: .o$"}}, 403, deniedBody, nil, nil},
		"error of another kind": {
			format.Expect{Error: &format.ExpectError{Code: 422, Reason: "Invalid", Message: "^denied"}}, 403,
			deniedBody, nil,
			[]string{"expect.error.code", "expect.error.reason", "expect.error.message"},
		},
		"details": {format.Expect{Error: &format.ExpectError{Details: format.Object{"name": "b", "group": nil}}},
			422, invalidBody, nil, []string{"expect.error.details.name"}},
		"causes": {format.Expect{Error: &format.ExpectError{Causes: []format.Cause{
			{Field: "spec.b", Reason: "FieldValueInvalid"}, {Field: "spec.a"},
			{Field: "spec.a", Reason: "FieldValueRequired", Message: "Required"},
		}}}, 422, invalidBody, nil, nil},
		"missing cause": {format.Expect{Error: &format.ExpectError{Causes: []format.Cause{
			{Field: "spec.a", Message: "too small"}, {Field: "spec.a", Message: "too small"},
		}}}, 422, invalidBody, nil, []string{"expect.error.causes[1]"}},
		"only causes": {format.Expect{Error: &format.ExpectError{OnlyCauses: true,
			Causes: []format.Cause{{Field: "spec.a"}, {Field: "spec.b"}}}}, 422, invalidBody, nil,
			[]string{"expect.error.onlyCauses"}},
		"all causes": {format.Expect{Error: &format.ExpectError{OnlyCauses: true,
			Causes: []format.Cause{{Field: "spec.a"}, {Field: "spec.a"}, {Field: "spec.b"}}}}, 422, invalidBody,
			nil, nil},
		"no causes": {format.Expect{Error: &format.ExpectError{Causes: []format.Cause{{Field: "spec.a"}}}}, 403,
			deniedBody, nil, []string{"expect.error.causes[0]"}},

		"denied": {format.Expect{Denied: new("too (bad)")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: too (bad)"), nil, nil},
		"denied by a webhook": {format.Expect{Denied: new("")}, 400,
			policyBody(`admission webhook \"w\" denied the request without explanation`), nil, nil},
		"denied with another message": {format.Expect{Denied: new("good")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: bad"), nil,
			[]string{"expect.denied"}},
		"a text that every denial has": {format.Expect{Denied: new("denied")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: bad"), nil,
			[]string{"expect.denied"}},
		"denied because a param is missing": {format.Expect{Denied: new("no params")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: failed to configure binding: " +
				"no params found for policy binding with `Deny` parameterNotFoundAction"), nil, nil},
		"allowed instead of denied": {format.Expect{Denied: new("")}, 201, podBody, nil,
			[]string{"expect.denied"}},
		"invalid instead of denied": {format.Expect{Denied: new("a")}, 422, invalidBody, nil,
			[]string{"expect.denied"}},
		"failed instead of denied": {format.Expect{Denied: new("a")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: expression 'object.a' " +
				"resulted in error: no such key: a"), nil, []string{"expect.denied"}},
		"mutating policy failed": {format.Expect{Denied: new("")}, 422,
			policyBody("policy 'p' with binding 'b' denied request: a"), nil, []string{"expect.denied"}},
		"invalid":                   {format.Expect{Invalid: new("is invalid")}, 422, invalidBody, nil, nil},
		"invalid for another cause": {format.Expect{Invalid: new("b")}, 422, invalidBody, nil, []string{"expect.invalid"}},
		"failed rule instead of invalid": {format.Expect{Invalid: new("needs b")}, 422, failedRuleBody, nil,
			[]string{"expect.invalid"}},
		"failed rule": {format.Expect{Invalid: new("no such key: b")}, 422, failedRuleBody, nil, nil},
		"invalid besides a failed rule": {format.Expect{Invalid: new("spec.a: Required value")}, 422,
			failedRuleBody, nil, nil},
		"denied instead of invalid": {format.Expect{Invalid: new("")}, 422,
			policyBody("ValidatingAdmissionPolicy 'p' with binding 'b' denied request: bad"), nil,
			[]string{"expect.invalid"}},
		"forbidden instead of invalid": {format.Expect{Invalid: new("")}, 403, deniedBody, nil,
			[]string{"expect.invalid"}},
		"warned":                 {format.Expect{Warned: "(b)"}, 200, podBody, []string{"a", "a (b) c"}, nil},
		"not warned":             {format.Expect{Warned: "d"}, 200, podBody, []string{"a"}, []string{"expect.warned"}},
		"warnings do not matter": {format.Expect{}, 200, podBody, []string{"w"}, nil},
		"no warnings": {format.Expect{Warnings: []string{}}, 200, podBody, []string{"w"},
			[]string{"expect.warnings"}},
		"warnings": {format.Expect{Warnings: []string{"a.*", "b"}}, 200, podBody,
			[]string{"a b c", "b"}, nil},
		"warnings match as whole": {format.Expect{Warnings: []string{"a|b"}}, 200, podBody, []string{"ab"},
			[]string{"expect.warnings[0]"}},
		"warnings in order": {format.Expect{Warnings: []string{"a", "b"}}, 200, podBody, []string{"b", "a"},
			[]string{"expect.warnings[0]", "expect.warnings[1]"}},
	} {
		t.Run(name, func(t *testing.T) {
			failures, err := Response(test.expect, answered(t, test.code, test.body, test.warn...), format.Exact)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, paths(failures)); diff != "" {
				t.Errorf("paths of the differences (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCheckResponseRejectsInvalidExpectations(t *testing.T) {
	for name, expect := range map[string]format.Expect{
		"message": {Error: &format.ExpectError{Message: "("}},
		"cause":   {Error: &format.ExpectError{Causes: []format.Cause{{Message: "("}}}},
		"warning": {Error: &format.ExpectError{}, Warnings: []string{"("}},
		"assert":  {Error: &format.ExpectError{}, Assert: []string{"object."}},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Response(expect, answered(t, 403, deniedBody, "w"), format.Exact); err == nil {
				t.Error("no error")
			}
		})
	}
}

func TestCheckStoredObject(t *testing.T) {
	for name, test := range map[string]struct {
		expected any
		code     int
		want     []string
	}{
		"is stored":         {true, 200, nil},
		"is not":            {true, 404, []string{"expect.stored"}},
		"should not":        {false, 200, []string{"expect.stored"}},
		"should not, isn't": {false, 404, nil},
		"as":                {map[string]any{"kind": "Pod"}, 200, nil},
		"otherwise":         {map[string]any{"kind": "Node"}, 200, []string{"expect.stored.kind"}},
		"as, is not":        {map[string]any{"kind": "Pod"}, 404, []string{"expect.stored"}},
	} {
		t.Run(name, func(t *testing.T) {
			failures, err := Stored("/x", test.expected, answered(t, test.code, podBody))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, paths(failures)); diff != "" {
				t.Errorf("paths of the differences (-want +got):\n%s", diff)
			}
		})
	}
	if _, err := Stored("/x", false, answered(t, 500, deniedBody)); err == nil {
		t.Error("no error when the server fails")
	}
}
