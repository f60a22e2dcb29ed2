// Package scaffold writes the first table for a webhook. [Search] finds its requests, and
// [Table.Text] writes them as cases. A case expects only the results that were the same in two
// runs.
package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

type object = check.Object

// request is a request that becomes a case of the table.
type request struct {
	check.Step
	name string
	// isForSample means that the request creates one of the author's samples, or its pod.
	isForSample bool
	// base is the object from which the request's variation was derived, or nil.
	base     object
	isDenied bool // in the search
	// isNeighbor means that the request is the allowed one that is most similar to the previous request.
	isNeighbor bool
	// varying are the patched fields whose values differ when the same review is sent again, such
	// as timestamps.
	varying        []edit.Change
	hasVaryingText bool // the message of the denial differs too
	// problem says why a repetition of the review got no valid response, or is "".
	problem string
}

// searcher finds the requests of a table.
type searcher struct {
	ctx      context.Context
	webhook  *undertest.Webhook
	table    *Table
	requests []request
	// cases and omitted count, for each kind, the cases that were added and those that were left
	// out because of maxCases.
	cases, omitted map[string]int
	// denials has the smallest input for each distinct denial, and order has their keys.
	denials map[string]denial
	order   []string
}

// denial is an input that is denied, although its sample is allowed.
type denial struct {
	check.Input
	isUpdate bool
}

// Search sends the samples and about o.Inputs variations of each to a running webhook, and returns
// a table of the requests that are worth a case. dir is the directory of the table.
func Search(ctx context.Context, w *undertest.Webhook, dir string, o check.Options) (*Table, error) {
	s := &searcher{
		ctx: ctx, webhook: w, table: &Table{dir: dir, webhook: w},
		cases: map[string]int{}, omitted: map[string]int{}, denials: map[string]denial{},
	}
	o.Checks, o.OmitsStatistics = []*check.Check{{Scope: check.Inputs, Run: s.visit}}, true
	if err := s.run(o); err != nil {
		return nil, err
	}
	for _, key := range s.order {
		s.addDenial(s.denials[key])
	}
	s.addUnmatched()
	if err := s.run(check.Options{}); err != nil { // reports the calls that failed during addDenial
		return nil, err
	}
	s.table.setRequests(s.requests)
	for _, invalid := range w.Unreadable {
		s.table.Remarks = append(s.table.Remarks, "left out "+invalid.Error())
	}
	for _, sample := range w.Samples().Written {
		if sample.Rejection != nil {
			s.table.Remarks = append(s.table.Remarks, fmt.Sprintf("left out %s: %v", sample.Position, sample.Rejection))
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(s.omitted)) {
		s.table.Remarks = append(s.table.Remarks, fmt.Sprintf("left out %s for %s, to keep the table short",
			reports.Count(s.omitted[kind], "case"), kind))
	}
	return s.table, cmp.Or(ctx.Err(), w.Err())
}

// run runs the checks in o, and adds a remark for each finding about a failed webhook call.
func (s *searcher) run(o check.Options) error {
	summaries, _, err := s.webhook.Check(s.ctx, o)
	if err != nil {
		return err
	}
	for _, f := range summaries[len(o.Checks)].Findings {
		if f.Result.IsWaived() {
			continue
		}
		request := f.Result.Title
		if f.Input.Sample != nil {
			request += " (" + s.webhook.Redactor().OwnText(f.Input.String()) + ")"
		}
		s.table.Remarks = append(s.table.Remarks,
			fmt.Sprintf("the webhook %s fails for %s: %s", f.Webhook, request, s.failureOf(f.Result)))
	}
	return nil
}

// visit adds the requests for a sample, or remembers a variation that is denied.
func (s *searcher) visit(p *check.Pass) check.Outcome {
	switch {
	case !p.IsEdited():
		s.addSample(p)
	case !p.Base().Allowed(), p.Edits.Touch("status"), p.IsBatch:
	case p.Edits.Touch("metadata", "namespace") && len(p.Sample.Setup) > 0: // the setup is in the old namespace
	case p.Created().Denied():
		s.remember(p.Created(), denial{Input: p.Input})
	case p.Matches(p.ResourceOf(p.Sample.Object), "", "UPDATE"):
		s.remember(p.Do(p.Editing()), denial{Input: p.Input, isUpdate: true})
	}
	return check.Passed()
}

// addSample adds requests that create a sample, read it in other versions if it has a conversion
// webhook, and delete it if a webhook receives the deletion.
func (s *searcher) addSample(p *check.Pass) {
	sample, created := p.Sample, p.Created()
	resource := p.ResourceOf(sample.Object)
	isWritten := sample.Source == check.Admitted || sample.Source == check.WorkloadPod
	if !isWritten && (!sample.IsVaried() || created.Rejected()) {
		return
	}
	name := "generated " + resource.Kind
	if isWritten {
		written := cmp.Or(sample.Workload, sample).Object
		name = resource.Kind + " " + format.Object(written).Unstructured().GetName()
	}
	if p.Matches(resource, "", "CREATE") || !created.Allowed() {
		s.add(request{Step: sample.Creation(), name: name, isForSample: isWritten})
	}
	if !created.Allowed() {
		return
	}
	for _, version := range resource.Versions() {
		step := sample.Creation()
		step.Version = resource.Group + "/" + version
		if resource.HasConversionWebhook() {
			s.add(request{Step: step, name: name + " in " + version, isForSample: isWritten})
		}
	}
	if p.Matches(resource, "", "DELETE") && p.Do(properties.Deleting(created.Stored())).HasReached() {
		s.add(request{Step: sample.Complete(properties.Deleting(sample.Object)), name: "delete " + name})
	}
}

// addUnmatched adds a request for each kind of samples that no webhook gets. Its case will expect that.
func (s *searcher) addUnmatched() {
	for _, kind := range s.webhook.Samples().Unmatched() {
		object := kind[0].Object
		if s.webhook.OtherWebhookFor(s.webhook.ResourceOf(object)) == nil {
			name := fmt.Sprint(object["kind"], " ", edit.NameOf(object))
			s.add(request{Step: check.Creation(object), name: name, isForSample: true})
		}
	}
}

// add adds a request, unless the table has it.
func (s *searcher) add(added request) {
	if slices.ContainsFunc(s.requests, func(r request) bool { return reflect.DeepEqual(r.Step, added.Step) }) {
		return
	}
	if kind := fmt.Sprint(cmp.Or(added.Old["kind"], added.Body["kind"])); s.hasRoom(kind, 1) {
		s.findVariance(&added)
		s.requests = append(s.requests, added)
		s.cases[kind]++
	}
}

// findVariance finds the parts of a denial or a patch that vary, so that the case does not expect
// them. It repeats the review many times, because two runs would often miss a dependency on Go's
// map order: a small map has the same order seven times out of eight.
func (s *searcher) findVariance(r *request) {
	const repetitions = 40
	step := r.Step
	step.Mode = check.DryRun
	result := s.webhook.Send(s.ctx, step)
	first := cmp.Or(result.Denial, result.Patcher())
	for i := 0; i < repetitions && first != nil && result.Broken == nil; i++ {
		again := s.webhook.Forwarder.Post(s.ctx, first, first.Review)
		if r.problem == "" && again.Problem() != "" {
			r.problem = s.failureOf(&check.Result{Calls: []*check.Call{again}, Problem: again.Problem()})
		}
		r.hasVaryingText = r.hasVaryingText || again.Reason() != first.Reason()
		if !bytes.Equal(again.Response.Patch, first.Response.Patch) {
			r.varying = append(r.varying, edit.Diff(nil, first.Patched(), again.Patched())...)
		}
	}
}

// failureOf returns why a request has failed, for a remark.
func (s *searcher) failureOf(r *check.Result) string {
	return check.NewRedaction(s.webhook.Redactor()).Result(r).Failure()
}

// maxCases is the largest number of cases for a kind. People must read each of them.
const maxCases = 30

// hasRoom reports whether a kind can have some more cases. If not, it counts them as omitted.
func (s *searcher) hasRoom(kind string, cases int) bool {
	if s.cases[kind]+cases > maxCases {
		s.omitted[kind] += cases
		return false
	}
	return true
}

func (s *searcher) remember(r *check.Result, d denial) {
	if !r.Denied() {
		return
	}
	key := denialKey(r)
	size := func(d denial) int { return len(fmt.Sprint(d.Edits.Paths(), d.Object())) }
	known, isKnown := s.denials[key]
	if !isKnown {
		s.order = append(s.order, key)
	}
	if !isKnown || (d.isUpdate == known.isUpdate && size(d) < size(known)) {
		s.denials[key] = d
	}
}

// denialKey returns a key that is equal for the denials of one webhook for the same reason. It is
// derived from the message, because nothing else in a response identifies the reason.
func denialKey(r *check.Result) string {
	return r.Denial.Webhook.String() + " " + r.Denial.DenialKey()
}

// addDenial adds a denied request and the most similar allowed one, such as 11 and 10 replicas.
func (s *searcher) addDenial(d denial) {
	if !s.hasRoom(fmt.Sprint(d.Sample.Object["kind"]), 2) {
		return
	}
	stepFor := func(base, o object) check.Step {
		if d.isUpdate {
			return d.Sample.Complete(check.Update("", "", base, o))
		}
		return d.Sample.Complete(check.Creation(o))
	}
	send := func(base, o object) *check.Result {
		step := stepFor(base, o)
		if d.isUpdate { // the setup of a case passes through the mutating webhooks
			step.Old = s.webhook.Send(s.ctx, d.Sample.Complete(check.Creation(base))).Stored()
		}
		return s.webhook.Send(s.ctx, step)
	}
	first := send(d.Sample.Object, d.Object())
	sideOf := func(base, o object) edit.Side {
		switch r := send(base, o); {
		case r.Allowed() && r.HasReached():
			return edit.Inside
		case r.Denied() && first.Denied() && denialKey(r) == denialKey(first):
			return edit.Outside
		}
		return 0
	}
	base := d.Sample.Object
	if s.table.fileOf(base) == "" { // the table must have the whole object
		base = edit.Shrink(base, func(smaller object, removed edit.Path) bool {
			return !d.Edits.Touch(removed...) && sideOf(smaller, d.Edits.Apply(smaller)) == edit.Outside &&
				sideOf(smaller, smaller) == edit.Inside
		})
	}
	allowed, denied := edit.Approach(base, d.Edits.Apply(base), func(o object) edit.Side { return sideOf(base, o) })
	prefix := fmt.Sprint(base["kind"], " ")
	if d.isUpdate {
		prefix = "update " + prefix
	}
	s.add(request{
		Step: stepFor(base, denied), name: prefix + casetext.Distinction(denied, allowed), base: base, isDenied: true,
	})
	s.add(request{
		Step: stepFor(base, allowed), name: prefix + casetext.Distinction(allowed, denied), base: base, isNeighbor: true,
	})
}
