package scaffold

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// This file decides what a case expects.

// response is the result of a request. The generated name of its namespace is replaced with
// check.Namespace, so that the response in a case can be compared with that in the search.
type response struct {
	check.Result
	// reason is the message of a webhook's denial. It is "" if it contains the value of a Secret, and
	// warnings lacks those that do.
	reason   string
	warnings []trait
	// shownReason is the redacted message of a denial, for remarks.
	shownReason string
	// problem says why no case should expect the result, or is "".
	problem string
}

// responseOfCase returns the response to the last request of a case.
func responseOfCase(c cases.Result) response {
	a := responseOf(c.Last(), c.Redactor, c.Namespace)
	if (!a.Denied() && a.Code/100 != 2 && !a.IsConnected()) || c.Outcome == reports.Error {
		a.problem = cmp.Or(c.Finding().Message, c.Reason)
	}
	return a
}

func responseOf(r *check.Result, redactor secrets.Redactor, namespace string) response {
	shown := check.NewRedaction(redactor).Result(r)
	a := response{Result: *r, shownReason: shown.Reason()}
	names := strings.NewReplacer(cmp.Or(namespace, check.Namespace), check.Namespace)
	for _, o := range []*object{&a.Mutated, &a.Object} {
		data, _ := json.Marshal(workloads.WithoutToken(*o)) // no error for decoded JSON
		*o = nil
		_ = utiljson.Unmarshal([]byte(names.Replace(string(data))), o)
	}
	for _, call := range a.Calls {
		if call == a.Denial && call.Reason() == a.shownReason {
			a.reason = names.Replace(call.TextForCases())
		}
		for _, warning := range call.Response.Warnings {
			if slices.Contains(shown.Warnings, warning) {
				a.warnings = append(a.warnings, messageOf(warns, call, names.Replace(warning)))
			}
		}
	}
	return a
}

// expectation returns the field expect of a case. It has the traits of the request, as far as they are
// equal in a and b, the responses in the case and in the search.
func expectation(ctx context.Context, server *undertest.Webhook, r *request, a, b response) any {
	switch {
	case a.Denied() && a.reason == b.reason && a.reason != "" && !r.hasVaryingText:
		return object{"denied": a.reason}
	case a.Denied() && a.Code >= http.StatusInternalServerError:
		return object{"error": object{"code": a.Code}}
	case a.Denied():
		return "denied"
	case !a.HasReached() && r.step.Version == "":
		return "skipped"
	}
	redacted := server.Redactor().Object(a.Object, nil) // only the item of a list shows that its value is secret
	isStable := func(path edit.Path, value any) bool {
		if pointer := path.Pointer(); r.varies(path) || server.Redactor().OwnText(pointer) != pointer {
			return false // the second means that a secret value is a key
		}
		shown := server.Redactor().Field(a.Object, path, value)
		others := []any{shown, path.Get(redacted), path.Get(a.Object), path.Get(b.Object)}
		return !slices.ContainsFunc(others, func(other any) bool { return !reflect.DeepEqual(other, value) })
	}
	if r.step.Version != "" { // controllers write the metadata and the status
		converted := edit.Without(edit.Without(a.Object, "metadata"), "status")
		pins := func(path edit.Path, _ bool) bool { return isStable(path, path.Get(converted)) }
		return object{"stored": casetext.Changes(nil, converted, pins)}
	}
	expect, after := object{}, a.Mutated
	if after == nil { // it is only known for a creation
		after = a.Object
	}
	pins := func(path edit.Path, isAdded bool) bool {
		inDefault := edit.Without(after, "metadata", "namespace")
		return isStable(path, path.Get(after)) && !(isAdded && casetext.IsDefault(ctx, server, inDefault, path))
	}
	if fields := casetext.Changes(r.before(after), after, pins); len(fields) > 0 && compare.IsSubset(fields, b.Object) {
		expect["object"] = fields
	}
	for _, t := range r.traits {
		if warning := a.warningLike(t); warning != "" && warning == b.warningLike(t) {
			expect["warned"] = warning
		}
		if t.class == skips {
			expect["skipped"] = t.text
		}
	}
	if len(expect) == 0 {
		return "allowed"
	}
	return expect
}

// before returns an admitted object without the traits of the request, so that its case expects only those.
func (r *request) before(after object) object {
	for _, t := range slices.Backward(r.shown) { // of two changes, the first has the original value
		switch {
		case t.field == nil, !slices.ContainsFunc(r.traits, t.hasKeyOf):
		case t.before == nil:
			after = edit.Without(after, t.field.OutsideLists()...)
		default:
			after = edit.With(after, t.before, t.field.OutsideLists()...)
		}
	}
	return after
}

// warningLike returns the warning that shows a trait, or "".
func (a response) warningLike(t trait) string {
	if i := slices.IndexFunc(a.warnings, t.isLike); i >= 0 {
		return a.warnings[i].text
	}
	return ""
}
