package scaffold

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Table holds the requests that Search found. [Table.Text] adds their expectations and formats them
// as cases.
type Table struct {
	// Remarks are messages for the author, such as why a request was left out.
	Remarks []string

	writer casetext.Writer
	// requests are those of the search for which there can be a case, and found are all.
	requests, found []*request
	// hasKinds means that the requests are for several kinds, so that each name begins with one.
	hasKinds bool
}

// Redactor returns the redactor for the input of the webhook.
func (t *Table) Redactor() secrets.Redactor { return t.writer.Redactor }

// setRequests keeps the requests for which there can be a case.
func (t *Table) setRequests(all []*request) {
	t.found = all
	t.hasKinds = slices.ContainsFunc(all, func(r *request) bool { return r.kind() != all[0].kind() })
	for _, r := range all {
		if _, err := t.writer.Case(r.asCase("", nil)); err != nil {
			t.Remarks = append(t.Remarks, t.newName(&casetext.List{}, r)+" is left out, because "+err.Error())
		} else {
			t.requests = append(t.requests, r)
		}
	}
}

func (r *request) asCase(name string, expect any) casetext.Request {
	return casetext.Request{Step: r.step, Name: name, Sample: r.Sample, Expect: expect, StoresRaw: r.storesRaw()}
}

// newName returns a name for the case of a request that is new in a list.
func (t *Table) newName(list *casetext.List, r *request) string {
	name := inWords(t.Redactor().OwnText(r.name()))
	if t.hasKinds {
		name = r.kind() + " " + name
	}
	return list.NewName(name)
}

// caseOf returns the text of a case.
func (t *Table) caseOf(r *request, name string, expect any) string {
	text, _ := t.writer.Case(r.asCase(name, expect)) // setRequests has dropped the requests that fail
	return text
}

// header returns the fields of the table before its cases.
func (t *Table) header() string {
	return "# What the webhook did when gatehouse webhook init ran. Correct each case in which that is wrong.\n" +
		"# init --update renews the message of a case only while the checksum beside its name fits the case.\n" +
		t.writer.TableFields() + "cases:\n"
}

// Draft returns a preliminary table, or "" if it has no case. Its cases expect little more than
// allowed or denied. Running them gives the results that [Table.Text] needs.
func (t *Table) Draft() string {
	var list casetext.List
	for _, r := range t.requests {
		var expect any
		if r.has(denies) {
			expect = "denied"
		}
		if r.step.Version != "" {
			expect = object{"stored": object{"apiVersion": r.step.Version}}
		}
		list.WriteString(t.caseOf(r, t.newName(&list, r), expect))
	}
	if !list.HasCases() {
		return ""
	}
	return t.header() + list.String()
}

// Text returns the final table as YAML, or "" if it has no case. draft has the results of the cases in
// Draft. server is another start of the webhook than that of the search, and must still be running.
func (t *Table) Text(ctx context.Context, server *undertest.Webhook, draft []Case) string {
	var list, names casetext.List
	var written []*request
	for i, r := range t.requests {
		c := t.finish(ctx, server, r, draft[i].Result)
		if c.hasNoTrait {
			if slices.ContainsFunc(written, r.actsLike) {
				continue
			}
			r.traits = nil // for its name
		}
		name := t.newName(&names, r)
		if c.remark != "" {
			list.Comment("%s %s", name, c.remark)
			t.Remarks = append(t.Remarks, name+" "+c.remark)
		}
		if c.expect == nil {
			continue
		}
		written = append(written, r)
		list.WriteString(t.caseOf(r, name, c.expect))
	}
	t.Remarks = slices.Concat(t.Remarks, t.kindsWithoutDenial(), t.unusedWebhooks(server))
	if written == nil {
		return ""
	}
	return string(casetext.Document(t.header() + list.String()).WithChecksums())
}

// kindsWithoutDenial returns a remark for each kind that webhooks get, and of which they deny no variation.
func (t *Table) kindsWithoutDenial() (remarks []string) {
	reached, denied := sets.New[string](), sets.New[string]()
	for _, r := range t.found {
		if len(reviewsOf(r.result)) > 0 {
			reached.Insert(r.kind())
		}
		if r.has(denies) && !r.has(admits) {
			denied.Insert(r.kind())
		}
	}
	for _, kind := range sets.List(reached.Difference(denied)) {
		remarks = append(remarks, "wrote no denial for "+kind+", because Gatehouse found no variation that is "+
			"denied; if the webhook must deny some, add these cases yourself")
	}
	return remarks
}

// unusedWebhooks returns a remark for each webhook that the cases have not reached, or not made act.
func (t *Table) unusedWebhooks(server *undertest.Webhook) (remarks []string) {
	for _, h := range server.Served() {
		if !h.IsConversion && !server.Reached(h) {
			remarks = append(remarks, "warning: no case reaches the webhook "+h.Title()+
				"; check its rules, selectors and match conditions, or give a sample that it matches")
		}
		acts := func(r *request) bool {
			return slices.ContainsFunc(r.shown, func(t trait) bool { return t.acts() && t.webhook == h.Title() })
		}
		switch gap := server.WhyIdle(h); {
		case gap.Reason == "":
		case slices.ContainsFunc(t.found, acts):
			remarks = append(remarks, "warning: the webhook "+h.Title()+" acts only in cases that are left out, so "+
				"--inputs 0 will report a gap; add such a case yourself")
		default:
			entry, _ := tree.Marshal([]object{{"key": reports.GapRule().ID + " " + gap.Key}}) // no error for a string
			remarks = append(remarks, "warning: the webhook "+h.Title()+" did nothing for any request, so the check "+
				"will report a gap. Remove the webhook if it is empty, add a case that makes it act, or accept the gap "+
				"with this entry in a baseline:\n"+string(entry))
		}
	}
	return remarks
}

// allowsLike reports whether the webhook of a call has allowed some request with its kind and operation.
func (t *Table) allowsLike(c *check.Call) bool {
	allowed := trait{key: key{answers, c.Webhook.Title(), operationOf(c)}}
	return slices.ContainsFunc(t.found, func(r *request) bool { return slices.ContainsFunc(r.shown, allowed.hasKeyOf) })
}

// finishedCase is what the search and the draft have shown about a request.
type finishedCase struct {
	response response
	// expect is nil if the case is left out. remark says why, or what the author should know.
	expect any
	remark string
	// hasNoTrait means that the case can expect none of its traits, because their values vary or are secret.
	hasNoTrait bool
}

// finish decides what a request should expect. ofDraft is the result of its case in the draft.
func (t *Table) finish(ctx context.Context, server *undertest.Webhook, r *request, ofDraft cases.Result) finishedCase {
	a, b := responseOfCase(ofDraft), responseOf(r.result, t.Redactor(), "")
	c := finishedCase{response: a}
	switch {
	case cmp.Or(a.problem, r.problem) != "":
		c.remark = "is left out: " + cmp.Or(a.problem, r.problem)
	case r.verb == check.Delete && a.Denied() && a.Denial.IsBadRequest() && !t.allowsLike(a.Denial):
		c.remark = "is left out, because the webhook probably cannot decode it (code 400): " + a.shownReason
	case a.Denied() && b.Denied() && r.has(admits):
		c.remark = "is a sample, but it is denied: " + cmp.Or(a.reason, a.shownReason)
		c.expect = expectation(ctx, server, r, a, b)
	case a.Denied() != b.Denied(), a.Denied() != r.has(denies), a.HasReached() != b.HasReached() && r.step.Version == "":
		c.remark = "is left out, because its outcome differed between two runs"
	default:
		c.expect = expectation(ctx, server, r, a, b)
		needsNoValue := func(t trait) bool { return !slices.Contains([]class{changes, keeps, warns}, t.class) }
		c.hasNoTrait = c.expect == "allowed" && !r.isNeighbor && !slices.ContainsFunc(r.traits, needsNoValue)
	}
	return c
}
