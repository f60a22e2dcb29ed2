package scaffold

import (
	"context"
	"path"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// This file brings a table up to date that an earlier search has written.

// Case is a case that has run.
type Case struct {
	cases.Result
	Loaded *format.LoadedCase
}

// Run has the results of one run of the cases.
type Run struct {
	// Draft are those of [Table.Draft], Existing those of the table to update, and Others those of the
	// author's other tables.
	Draft, Existing, Others []Case
}

// Update returns an existing table with the current messages in its generated cases, and with cases
// for the traits that no case has. Remarks name each change. server is that of run, as for [Table.Text].
// earlier has the results of the existing cases with another start of the webhook.
func (t *Table) Update(
	ctx context.Context, server *undertest.Webhook, existing casetext.Document, earlier []Case, run Run,
) (casetext.Document, error) {
	updated := t.renewMessages(existing, earlier, run.Existing)
	var list casetext.List
	for _, e := range updated.Entries() {
		list.Reserve(e.Name)
	}
	known, added := slices.Concat(run.Existing, run.Others), sets.New[*request]()
	for i, r := range t.requests {
		r.traits = slices.DeleteFunc(r.traits, func(t trait) bool {
			return slices.ContainsFunc(known, func(c Case) bool { return r.hasCaseIn(c, t) })
		})
		if len(r.traits) == 0 && !added.Has(r) {
			continue
		}
		c := t.finish(ctx, server, r, run.Draft[i].Result)
		if c.hasNoTrait {
			continue
		}
		name := t.newName(&list, r)
		if c.expect == nil {
			t.Remarks = append(t.Remarks, name+" "+c.remark)
			continue
		}
		list.WriteString(t.caseOf(r, name, c.expect))
		added.Insert(r.neighbor)
		t.Remarks = append(t.Remarks, strings.TrimSuffix("added "+name+": "+c.response.deniedFor(), ": "))
	}
	if list.Len() == 0 {
		t.Remarks = append(t.Remarks, "found nothing new; if you have added a rule or a default, write its case yourself")
		return updated, nil
	}
	const head = "cases:\n"
	return updated.WithCases(string(casetext.Document(head + list.String()).WithChecksums()[len(head):]))
}

// deniedFor returns the redacted message of a denial, or "".
func (a response) deniedFor() string {
	if !a.Denied() {
		return ""
	}
	return a.shownReason
}

// hasCaseIn reports whether another case checks a trait of the request. That case need not pass: the
// author must then decide which of them is right.
func (r *request) hasCaseIn(c Case, t trait) bool {
	steps := c.Loaded.KnownSteps()
	switch {
	case t.class == admits:
		return slices.ContainsFunc(steps, r.isCreatedBy)
	case !slices.ContainsFunc(steps, t.isExpectedBy):
		return false
	}
	return slices.ContainsFunc(c.Requests, func(result *check.Result) bool {
		shown := slices.Concat(traitsOf(result, r.base), permissionsOf(result))
		return slices.ContainsFunc(shown, t.isLike) && (t.class != denies || r.isAtSameLimit(result))
	})
}

// isCreatedBy reports whether a step creates the sample of the request, and reads it in the same version.
func (r *request) isCreatedBy(step format.Step) bool {
	stored, _ := step.Expect.Stored.(object)
	return step.Create["kind"] == r.kind() && edit.NameOf(step.Create) == edit.NameOf(r.Sample.Object) &&
		(r.step.Version == "" || stored["apiVersion"] == r.step.Version)
}

// isExpectedBy reports whether a step would fail without a trait that its response has.
func (t trait) isExpectedBy(step format.Step) bool {
	switch t.class {
	case changes, keeps:
		return slices.ContainsFunc(edit.Leaves(step.Expect.Object), func(path edit.Path) bool {
			return overlaps(t.field.Field())(path.Field())
		})
	case denies:
		return step.Expect.Fails()
	case skips:
		return step.Expect.Skipped != nil
	case warns:
		return step.Expect.Warned != ""
	default:
		return true
	}
}

// isAtSameLimit reports whether another denial has the value of the request, if that is the end of a range.
func (r *request) isAtSameLimit(other *check.Result) bool {
	if r.boundary.direction == 0 || !r.result.Denied() {
		return true
	}
	_, own := r.result.Denial.Objects()
	_, denied := other.Denial.Objects()
	return reflect.DeepEqual(r.boundary.field.Get(denied), r.boundary.field.Get(own))
}

// renewMessages replaces the message of each generated case that fails with another one in both runs.
func (t *Table) renewMessages(table casetext.Document, first, second []Case) casetext.Document {
	for _, e := range table.Entries() {
		i := slices.IndexFunc(first, func(c Case) bool { return path.Base(c.ID) == e.Name })
		if i < 0 || first[i].Outcome != reports.Fail || !table.IsGenerated(e) {
			continue
		}
		message := messageFor(responseOfCase(first[i].Result), e)
		if message == "" || message == e.Message || message != messageFor(responseOfCase(second[i].Result), e) {
			continue
		}
		if updated, isReplaced := table.WithMessage(e, message); isReplaced {
			table = updated
			t.Remarks = append(t.Remarks, "updated "+e.Name+", whose message is now: "+message)
		}
	}
	return table
}

// messageFor returns the message that a case must expect for a response, or "". Of several warnings, that
// is the one that has the most words of the old message.
func messageFor(r response, e casetext.Entry) string {
	switch {
	case e.MessageField == "denied" && r.Denied():
		return casetext.Text(r.reason)
	case e.MessageField == "warned" && r.Allowed() && len(r.warnings) > 0:
		shared := func(t trait) int { return len(t.words.Intersection(wordsIn(e.Message))) }
		return casetext.Text(slices.MaxFunc(r.warnings, func(a, b trait) int { return shared(a) - shared(b) }).text)
	}
	return ""
}
