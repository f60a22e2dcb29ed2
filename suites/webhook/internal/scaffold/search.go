// Package scaffold writes a table with a case for each thing that a webhook does.
//
// [Search] sends the variations of the webhook check, and keeps the traits of the responses: denials,
// changes, warnings and so on. It picks the simplest request for each distinct trait, and finds the
// limits and the setup of these requests. [Table.Text] writes them as cases, which expect only the
// results that another start of the webhook has too.
package scaffold

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

type object = check.Object

// searcher finds the requests of a table.
type searcher struct {
	ctx     context.Context
	webhook *undertest.Webhook
	writer  casetext.Writer
	// limit is the approximate number of variations of an object.
	limit int

	// samples has the samples that get cases, and bases the result of the creation of each.
	samples []*check.Sample
	bases   map[*check.Sample]base
	// findings has the traits of all responses.
	findings []finding
	// created has the allowed creations, except batches. allowed has each of their edits alone, also those
	// of batches. updates has the allowed updates.
	created, allowed, updates []example
	// repaired maps the id of a denied example to one that a further edit makes allowed.
	repaired map[string]example
	// small has the last result of smallSampleFor for each sample.
	small map[*check.Sample]*check.Sample
	// remarks say what the search has left out.
	remarks sets.Set[string]
}

// base is the creation of an unedited sample.
type base struct {
	*check.Result
	variance
}

// Search sends the samples and about o.Inputs variations of each to a running webhook, and returns
// a table of the requests that are worth a case. dir is the directory of the table.
func Search(ctx context.Context, w *undertest.Webhook, dir string, o check.Options) (*Table, error) {
	s := &searcher{
		ctx: ctx, webhook: w, limit: o.Inputs, remarks: sets.New[string](),
		bases: map[*check.Sample]base{}, repaired: map[string]example{}, small: map[*check.Sample]*check.Sample{},
	}
	t := &Table{}
	o.Checks, o.OmitsStatistics = []*check.Check{{Scope: check.Inputs, Run: s.visit}}, true
	if err := t.check(ctx, w, o); err != nil {
		return nil, err
	}
	t.writer = w.CaseWriter(dir)
	t.writer.TableNamespace = w.NewNamespace(check.Namespace)
	s.writer = t.writer
	s.dropVarying()
	o.Progress("looking for limits")
	s.tryExtremes()
	o.Progress("updating and deleting")
	s.updateAndDelete()
	o.Progress("looking for rules about two fields")
	s.explore()
	requests, remarks := shortened(s.requests())
	o.Progress("looking for the setup of each case")
	s.trimSetups(requests)
	if err := t.check(ctx, w, check.Options{}); err != nil { // reports the calls that have failed since
		return nil, err
	}
	t.writer.Redactor = w.Redactor() // it has heard further responses
	t.setRequests(requests)
	t.Remarks = slices.Concat(t.Remarks, unusedSamples(w), sets.List(s.remarks), remarks)
	return t, cmp.Or(ctx.Err(), w.Err())
}

// check runs the checks in o, and adds a remark for each finding about a failed webhook call.
func (t *Table) check(ctx context.Context, w *undertest.Webhook, o check.Options) error {
	summaries, _, err := w.Check(ctx, o)
	if err != nil {
		return err
	}
	for _, f := range summaries[len(o.Checks)].Findings {
		if f.Result.IsWaived() {
			continue
		}
		request := f.Result.Title
		if f.Input.Sample != nil {
			request += " (" + w.Redactor().OwnText(f.Input.String()) + ")"
		}
		t.Remarks = append(t.Remarks,
			fmt.Sprintf("the webhook %s fails for %s: %s", f.Webhook, request, failureOf(w, f.Result)))
	}
	return nil
}

// failureOf returns why a request has failed, for a remark.
func failureOf(w *undertest.Webhook, r *check.Result) string {
	return check.NewRedaction(w.Redactor()).Result(r).Failure()
}

// unusedSamples returns a remark for each sample that is invalid.
func unusedSamples(w *undertest.Webhook) (remarks []string) {
	for _, invalid := range w.Unreadable {
		remarks = append(remarks, "left out "+invalid.Error())
	}
	for _, sample := range w.Samples().Written {
		if sample.Rejection != nil {
			remarks = append(remarks, fmt.Sprintf("left out %s: %v", sample.Position, sample.Rejection))
		}
	}
	return remarks
}

// visit sends the requests for a sample, or for one of its variations.
func (s *searcher) visit(p *check.Pass) check.Outcome {
	switch {
	case !p.IsEdited():
		s.visitSample(p)
	case s.bases[p.Sample].Result == nil, p.Edits.Touch("status"):
	case p.Edits.Touch("metadata", "namespace") && len(p.Sample.Setup) > 0: // the setup is in the old namespace
	case !p.Base().Allowed(): // its denials say little, but each webhook that acts needs a case
		e := example{Input: p.Input}
		for _, t := range s.traitsOf(e, p.Created()) {
			if t.acts() && t.class != denies {
				s.findings = append(s.findings, findingsOf(e, []trait{{key: key{rewrites, t.webhook, ""}}})...)
			}
		}
	default:
		s.visitVariation(p)
	}
	return check.Passed()
}

func isWritten(sample *check.Sample) bool {
	return sample.Source == check.Admitted || sample.Source == check.WorkloadPod
}

func (s *searcher) visitSample(p *check.Pass) {
	created := p.Created()
	if !isWritten(p.Sample) && (!p.Sample.IsVaried() || created.Rejected()) {
		return
	}
	e, resource := example{Input: p.Input}, p.ResourceOf(p.Sample.Object)
	isSameKind := func(other *check.Sample) bool { return p.ResourceOf(other.Object) == resource }
	isFirst := !slices.ContainsFunc(s.samples, isSameKind)
	s.samples, s.bases[p.Sample] = append(s.samples, p.Sample), base{Result: created}
	s.observe(e, created)
	if !created.Allowed() {
		return
	}
	s.created = append(s.created, e)
	if !isFirst { // the other requests hardly depend on the object
		return
	}
	for _, step := range properties.OtherRequests(p, created.Stored()) {
		if step.Mode == check.Auto && step.Verb != check.Apply && !step.IsOlder {
			s.observe(example{Input: p.Input, other: step}, p.Do(step))
		}
	}
}

func (s *searcher) visitVariation(p *check.Pass) {
	created := p.Created()
	s.observe(example{Input: p.Input}, created)
	if !created.Allowed() {
		return
	}
	for _, e := range p.Edits {
		s.allowed = append(s.allowed, example{Input: check.Input{Sample: p.Sample, Edits: edit.Edits{e}}})
	}
	if !p.IsBatch {
		s.created = append(s.created, example{Input: p.Input})
	}
}

// updateAndDelete updates each sample to its allowed variations, and deletes these, if a webhook gets
// that. An update after each creation would have to store the sample each time.
func (s *searcher) updateAndDelete() {
	sent := sets.New[string]()
	for _, verb := range []check.Verb{check.Patch, check.Delete} {
		for _, e := range s.created {
			e.verb = verb
			if sent.Has(e.id()) || !s.isMatched(e) {
				continue
			}
			sent.Insert(e.id())
			if s.try(e).Allowed() && verb == check.Patch {
				s.updates = append(s.updates, e)
			}
		}
	}
}

// isMatched reports whether a webhook rule matches an update or a deletion.
func (s *searcher) isMatched(e example) bool {
	resource := s.webhook.ResourceOf(e.Sample.Object)
	if e.verb == check.Delete {
		return edit.NameOf(e.Object()) != "" && s.webhook.Matches(resource, "", "DELETE")
	}
	return e.IsEdited() && !e.IsMoved() && s.webhook.Matches(resource, "", "UPDATE")
}

// observe keeps the traits of a response, and returns them.
func (s *searcher) observe(e example, r *check.Result) []trait {
	traits := s.traitsOf(e, r)
	s.findings = append(s.findings, findingsOf(e, traits)...)
	return traits
}

// traitsOf is like the function traitsOf, but leaves out those that no case can show.
func (s *searcher) traitsOf(e example, r *check.Result) []trait {
	base := s.bases[e.Sample]
	return slices.DeleteFunc(traitsOf(r, base.Result), func(t trait) bool {
		// The labels that a table gives to namespaces would select the other one too.
		isOfNamespace := t.class == skips && e.Edits.Touch("metadata", "namespace")
		return isOfNamespace || base.hides(t)
	})
}

// asStored returns a step in which the old object has passed the mutating webhooks, as the setup of a
// case does.
func (s *searcher) asStored(e example, step check.Step) check.Step {
	if step.Old != nil && !e.storesRaw() {
		step.Old = s.bases[e.Sample].Stored()
	}
	return step
}

func (s *searcher) sendStep(e example, step check.Step) *check.Result {
	if step.Version != "" { // a case creates the object, and reads it in that version
		reading := check.Reading(s.bases[e.Sample].Stored(), path.Base(step.Version))
		reading.Setup, reading.Namespaces = step.Setup, step.Namespaces
		return s.webhook.Send(s.ctx, reading)
	}
	return s.webhook.Send(s.ctx, s.asStored(e, step))
}

func (s *searcher) send(e example) *check.Result { return s.sendStep(e, e.step()) }

// whyNoCase returns the reason for which an example cannot be written, even if it needs no setup.
func (s *searcher) whyNoCase(e example) error {
	step := e.step()
	step.Setup = nil
	_, err := s.writer.Case(casetext.Request{Step: step, Sample: e.Sample, StoresRaw: e.storesRaw()})
	return err
}

// try sends an example, and keeps its traits.
func (s *searcher) try(e example) *check.Result {
	r := s.send(e)
	s.observe(e, r)
	return r
}
