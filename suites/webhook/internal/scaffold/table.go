package scaffold

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Table holds the requests that Search found. [Table.Text] adds their expectations and formats them
// as cases.
type Table struct {
	// Remarks are messages for the author, such as why a request was left out.
	Remarks []string

	dir      string
	webhook  *undertest.Webhook // the instance that Search used
	requests []request
}

// Redactor returns the redactor for the input of the webhook.
func (t *Table) Redactor() secrets.Redactor { return t.webhook.Redactor() }

// setRequests gives the requests unique names, and leaves out those that would copy a Secret into
// the table, or that a case cannot express.
func (t *Table) setRequests(requests []request) {
	var names casetext.List
	for _, r := range requests {
		r.name = names.NewName(t.webhook.Redactor().OwnText(r.name))
		switch {
		case r.Old != nil && edit.NameOf(r.Old) == "":
			t.Remarks = append(t.Remarks, r.name+" is left out, because its object has metadata.generateName")
		case t.wouldCopySecret(r):
			t.Remarks = append(t.Remarks, r.name+" is left out, because it would copy a Secret or a credential")
		default:
			t.requests = append(t.requests, r)
		}
	}
}

// wouldCopySecret reports whether the case for a request would contain a credential or the
// value of a Secret.
func (t *Table) wouldCopySecret(r request) bool {
	redactor, text := t.webhook.Redactor(), t.caseOf(r, nil)
	isWrittenSecret := func(s *check.Sample) bool { return secrets.Is(s.Object) }
	hasValue := func(o object) bool {
		if secrets.Is(o) {
			return t.fileOf(o) == "" && slices.ContainsFunc(t.webhook.Written, isWrittenSecret)
		}
		hasCopy := !reflect.DeepEqual(redactor.Object(o, nil), o)
		return hasCopy && t.fileOf(o) == "" && redactor.OwnText(text) != text // a case may have only what differs
	}
	patchesSecret := secrets.Is(r.Old) && r.Body != nil
	return patchesSecret || slices.ContainsFunc(append([]object{r.Old, r.Body}, r.Setup...), hasValue)
}

// fileOf returns how the table can name the file of a sample, or "" if no file has the object as it is.
func (t *Table) fileOf(o object) string {
	written := t.webhook.Samples().Written
	i := slices.IndexFunc(written, func(s samples.Written) bool { return reflect.DeepEqual(s.Object, o) })
	if i < 0 || written[i].Position.IsGenerated() {
		return ""
	}
	if namespaceOf(o) == check.Namespace {
		o = edit.Without(o, "metadata", "namespace")
	}
	// A kustomization may have changed the object.
	inFile, _ := t.webhook.Sandbox.Read(nil, written[i].Position.File)
	for _, m := range inFile {
		if reflect.DeepEqual(m.Object, o) {
			return casetext.ReferenceTo(t.dir, m, inFile)
		}
	}
	return ""
}

func namespaceOf(o object) string { return format.Object(o).Unstructured().GetNamespace() }

// header returns the fields of the table before its cases.
func (t *Table) header() string {
	namespace := t.webhook.NewNamespace(check.Namespace)
	shared := casetext.Context{Namespace: edit.Without(namespace, "metadata", "labels", corev1.LabelMetadataName)}
	return "# What the webhook did when gatehouse webhook init ran. Correct each case in which that is wrong.\n" +
		"# init --update renews the message of a case only while the checksum beside its name fits the case.\n" +
		shared.Format(shared.Fields()...) + "cases:\n"
}

// caseOf returns the text of a case.
func (t *Table) caseOf(r request, expect any) string {
	c := casetext.Context{Namespace: object{"metadata": object{"name": check.Namespace}}, FileOf: t.fileOf, Base: r.base}
	set, known := t.webhook.Samples(), sets.New("", check.Namespace)
	for _, o := range append([]object{r.Old, r.Body}, r.Setup...) {
		if o["kind"] == "Namespace" {
			known.Insert(format.Object(o).Unstructured().GetName())
		}
	}
	for _, o := range append([]object{r.Old, r.Body}, r.Setup...) {
		for _, path := range edit.Leaves(o) { // any field can refer to a namespace
			name, _ := path.Get(o).(string)
			namespace := edit.Without(set.Namespace(name), "metadata", "labels", corev1.LabelMetadataName)
			// A namespace without labels or annotations needs no setup: the table runner creates
			// it.
			isPlain := edit.IsZero(edit.Without(namespace, "metadata", "name")["metadata"])
			if !known.Has(name) && !isPlain {
				c.Setup = append(c.Setup, namespace)
			}
			known.Insert(name)
		}
	}
	for _, o := range r.Setup {
		c.Setup = append(c.Setup, set.AsSample(o))
	}
	return c.Case(r.name, r.Step, expect)
}

// Draft returns a preliminary table, or "" if it has no case. Its cases expect little more than
// allowed or denied. Running them gives the results that [Table.Text] needs.
func (t *Table) Draft() string {
	var cases string
	for _, r := range t.requests {
		var expect any
		if r.isDenied {
			expect = "denied"
		}
		if r.Version != "" {
			expect = object{"stored": object{"apiVersion": r.Version}}
		}
		cases += t.caseOf(r, expect)
	}
	if cases == "" {
		return ""
	}
	return t.header() + cases
}

// Text returns the final table as YAML, or "" if it has no case. first and second are the results
// of two runs of the cases in Draft. server is the webhook of the second run, which must still be
// running.
func (t *Table) Text(ctx context.Context, server *undertest.Webhook, first, second []cases.Result) string {
	var list casetext.List
	isDenied := map[string]bool{} // by the kinds that reach a webhook
	for _, c := range t.finish(ctx, server, first, second) {
		if c.remark != "" {
			list.Comment("%s %s", c.name, c.remark)
			t.Remarks = append(t.Remarks, c.name+" "+c.remark)
		}
		if c.expect == nil {
			continue
		}
		list.NewName(c.name)
		list.WriteString(t.caseOf(c.request, c.expect))
		if kind := fmt.Sprint(c.Subject()["kind"]); c.response.HasReached() && c.Version == "" {
			isDenied[kind] = isDenied[kind] || (c.response.Denied() && !c.isForSample)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(isDenied)) {
		if !isDenied[kind] {
			t.Remarks = append(t.Remarks, "wrote no denial for "+kind+", because Gatehouse found no variation that is "+
				"denied; if the webhook must deny some, add these cases yourself")
		}
	}
	for _, h := range server.Served() {
		if !h.IsConversion && !server.Reached(h) {
			t.Remarks = append(t.Remarks, "warning: no case reaches the webhook "+h.Title()+
				"; check its rules, selectors and match conditions, or give a sample that it matches")
		}
	}
	if !list.HasCases() {
		return ""
	}
	return string(casetext.Document(t.header() + list.String()).WithChecksums())
}

// finishedCase is a request with the results of its two runs.
type finishedCase struct {
	request
	response response
	// expect is nil if the case is left out. remark says why, or what the author should know.
	expect any
	remark string
}

// finish decides what each request should expect. Its arguments are those of Text.
func (t *Table) finish(ctx context.Context, server *undertest.Webhook, first, second []cases.Result) []finishedCase {
	all := make([]finishedCase, len(t.requests))
	for i, r := range t.requests {
		a, b := responseOf(first[i]), responseOf(second[i])
		c := finishedCase{request: r, response: a}
		switch {
		case cmp.Or(a.problem, b.problem, r.problem) != "":
			c.remark = "is left out: " + cmp.Or(a.problem, b.problem, r.problem)
		case r.Verb == check.Delete && a.Denied() && a.Denial.IsBadRequest():
			c.remark = "is left out, because the webhook probably cannot decode it (code 400): " + a.shownReason
		case a.Denied() != b.Denied() || a.HasReached() != b.HasReached():
			c.remark = "is left out, because its outcome differed between two runs"
		case a.Denied() && r.isForSample:
			c.remark = "is a sample, but it is denied: " + cmp.Or(a.reason, a.shownReason)
			c.expect = expectation(ctx, server, r, a, b)
		default:
			c.expect = expectation(ctx, server, r, a, b)
		}
		all[i] = c
	}
	return all
}

// response is the result of the last request of a case. The generated name of the case's namespace
// is replaced with check.Namespace, so that two runs can be compared.
type response struct {
	check.Result
	// reason is the message of a webhook's denial, and warning is one of its warnings. Each is
	// empty if it contains the value of a Secret.
	reason, warning string
	// shownReason is the redacted message of a denial, for remarks.
	shownReason string
	// problem says why no case should expect the result, or is "".
	problem string
}

func responseOf(c cases.Result) response {
	shown := c.Redacted().Last()
	a := response{Result: *c.Last(), shownReason: shown.Reason()}
	if (!a.Denied() && a.Code/100 != 2) || c.Outcome == reports.Error {
		a.problem = cmp.Or(c.Finding().Message, c.Reason)
		return a
	}
	names := strings.NewReplacer(c.Namespace, check.Namespace)
	for _, o := range []*object{&a.Sent, &a.Mutated, &a.Object} {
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
				a.warning = max(a.warning, names.Replace(warning)) // the calls are in any order
			}
		}
	}
	return a
}

// expectation returns the "expect" field of a case. It contains only what is equal in a and b, the
// responses from two runs.
func expectation(ctx context.Context, server *undertest.Webhook, r request, a, b response) any {
	switch {
	case a.Denied() && a.reason == b.reason && a.reason != "" && !r.hasVaryingText:
		return object{"denied": a.reason}
	case a.Denied() && a.Code >= http.StatusInternalServerError:
		return object{"error": object{"code": a.Code}}
	case a.Denied():
		return "denied"
	case !a.HasReached() && r.Version == "":
		return "skipped"
	}
	isStable := func(path edit.Path, value any) bool {
		if slices.ContainsFunc(r.varying, func(c edit.Change) bool { return path.HasPrefix(c.Path) }) {
			return false
		}
		if pointer := path.Pointer(); server.Redactor().OwnText(pointer) != pointer { // a value is used as a key
			return false
		}
		shown := server.Redactor().Field(a.Object, path, value)
		return reflect.DeepEqual([]any{shown, path.Get(a.Object), path.Get(b.Object)}, []any{value, value, value})
	}
	if r.Version != "" { // controllers write the metadata and the status
		converted := edit.Without(edit.Without(a.Object, "metadata"), "status")
		pins := func(path edit.Path, _ bool) bool { return isStable(path, path.Get(converted)) }
		return object{"stored": casetext.Changes(nil, converted, pins)}
	}
	expect := object{}
	pins := func(path edit.Path, isAdded bool) bool {
		inDefault := edit.Without(a.Mutated, "metadata", "namespace")
		return isStable(path, path.Get(a.Mutated)) && !(isAdded && casetext.IsDefault(ctx, server, inDefault, path))
	}
	if fields := casetext.Changes(a.Sent, a.Mutated, pins); len(fields) > 0 && compare.IsSubset(fields, b.Object) {
		expect["object"] = fields
	}
	if a.warning == b.warning && a.warning != "" {
		expect["warned"] = a.warning
	}
	if len(expect) == 0 {
		return "allowed"
	}
	return expect
}
