package scaffold

import (
	"context"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// This file brings a table up to date that an earlier search has written.

// Run has the results of one run of the cases.
type Run struct {
	// Draft are those of [Table.Draft], Existing those of the table to update, and Others those of the
	// author's other tables.
	Draft, Existing, Others []cases.Result
}

// Update returns an existing table with the current messages in its generated cases, and with cases
// for the denials that no case has. Remarks name each change. server is as for [Table.Text].
func (t *Table) Update(
	ctx context.Context, server *undertest.Webhook, existing casetext.Document, first, second Run,
) (casetext.Document, error) {
	generated := t.finish(ctx, server, first.Draft, second.Draft)
	updated := t.renewMessages(existing, first.Existing, second.Existing)
	known := sets.New[string]()
	for _, c := range slices.Concat(first.Existing, first.Others) {
		for _, r := range c.Requests {
			if r.Denied() {
				known.Insert(denialKey(r))
			}
		}
	}
	added := t.newDenials(updated, generated, known)
	if added == "" {
		t.Remarks = append(t.Remarks, "found no new denial; if you have added one, write its case yourself")
		return updated, nil
	}
	const head = "cases:\n"
	return updated.WithCases(string(casetext.Document(head + added).WithChecksums()[len(head):]))
}

// renewMessages replaces the message of each generated case that fails with another one in both runs.
func (t *Table) renewMessages(table casetext.Document, first, second []cases.Result) casetext.Document {
	for _, e := range table.Entries() {
		i := slices.IndexFunc(first, func(c cases.Result) bool { return path.Base(c.ID) == e.Name })
		if i < 0 || first[i].Outcome != reports.Fail || !table.IsGenerated(e) {
			continue
		}
		message := messageOf(responseOf(first[i]), e.MessageField)
		if message == "" || message == e.Message || message != messageOf(responseOf(second[i]), e.MessageField) {
			continue
		}
		if updated, isReplaced := table.WithMessage(e, message); isReplaced {
			table = updated
			t.Remarks = append(t.Remarks, "updated "+e.Name+", whose message is now: "+message)
		}
	}
	return table
}

// messageOf returns what a case must write into a field of expect for a response, or "".
func messageOf(r response, field string) string {
	inTable := casetext.Context{Namespace: object{"metadata": object{"name": check.Namespace}}}.Text
	switch {
	case field == "denied" && r.Denied():
		return inTable(r.reason)
	case field == "warned" && r.Allowed():
		return inTable(r.warning)
	}
	return ""
}

// newDenials returns the text of the generated cases whose denials are not known, each with the most
// similar allowed request. known has results of denialKey.
func (t *Table) newDenials(table casetext.Document, generated []finishedCase, known sets.Set[string]) string {
	var list casetext.List
	for _, e := range table.Entries() {
		list.Reserve(e.Name)
	}
	add := func(c finishedCase, why string) {
		c.name = list.NewName(c.name)
		list.WriteString(t.caseOf(c.request, c.expect))
		t.Remarks = append(t.Remarks, "added "+c.name+why)
	}
	for i, c := range generated {
		switch {
		case !c.isDenied, c.response.Denied() && known.Has(denialKey(&c.response.Result)):
		case c.expect == nil:
			t.Remarks = append(t.Remarks, c.name+" "+c.remark)
		case c.response.Denied():
			add(c, ", which is denied: "+c.response.shownReason)
			if next := i + 1; next < len(generated) && generated[next].isNeighbor && generated[next].expect != nil {
				add(generated[next], ", the most similar request that is allowed")
			}
		}
	}
	return list.String()
}
