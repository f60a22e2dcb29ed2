package scaffold

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file turns the findings of a search into the requests of a table.

// request is a request that becomes a case.
type request struct {
	example
	// step is that of the example, with only the setup that it needs.
	step check.Step
	// traits are those for which the table has the case.
	traits []trait
	// boundary is that of the first trait. neighbor is its request without the trait, if that is allowed
	// and needs a case.
	boundary boundary
	neighbor *request
	// isNeighbor means that the request is the neighbor of another one, and has no traits.
	isNeighbor bool
	// result is that of the request in the search, and shown has all its traits. base is the creation of
	// its sample.
	result, base *check.Result
	shown        []trait
	variance
}

func (r *request) has(c class) bool {
	return slices.ContainsFunc(r.traits, func(t trait) bool { return t.class == c })
}

// actsLike reports whether another request makes the webhook of the first trait act too.
func (r *request) actsLike(other *request) bool {
	return slices.ContainsFunc(other.result.Calls, func(c *check.Call) bool {
		return c.Webhook.Title() == r.traits[0].webhook && len(c.Changes())+len(c.Response.Warnings) > 0
	})
}

// requests returns a request for each distinct trait, each followed by its neighbor.
func (s *searcher) requests() []*request {
	updates := s.permittedUpdates() // first, because it can find denials
	best := inSetupOrder(distinct(s.findings))
	var all []*request
	for _, f := range best {
		if f.class <= warns {
			all = s.withRequestsFor(all, f)
		}
	}
	for _, r := range slices.Concat(s.deniedUpdates(all), updates) {
		all = s.with(all, r)
	}
	for _, r := range s.sampleRequests(all) {
		all = s.with(all, r)
	}
	for _, f := range best { // each webhook must get a case, and act in one
		isShown := func(t trait) bool {
			return t.key == f.key || (f.class == rewrites && t.acts() && t.webhook == f.webhook)
		}
		hasCase := slices.ContainsFunc(all, func(r *request) bool { return slices.ContainsFunc(r.shown, isShown) })
		if f.class > warns && !hasCase {
			all = s.withRequestsFor(all, f)
		}
	}
	return inTableOrder(all)
}

// deniedUpdates returns one update for each validator that denies it as it would deny a creation. Without
// such a case, nothing would show that updates are validated.
func (s *searcher) deniedUpdates(all []*request) (updates []*request) {
	done := sets.New[key]()
	for _, r := range all {
		update, denial := example{Input: r.Input, verb: check.Patch}, r.traits[0]
		if denial.class != denies || r.verb != check.Create || done.Has(denial.key) || !s.isMatched(update) {
			continue
		}
		if result := s.send(update); result.Denied() {
			done.Insert(denial.key)
			updates = append(updates, &request{example: update, traits: traitsOf(result, r.base), boundary: r.boundary})
		}
	}
	return updates
}

// withRequestsFor adds the requests for a finding.
func (s *searcher) withRequestsFor(all []*request, f finding) []*request {
	for _, b := range s.boundariesOf(f) {
		r := &request{example: b.with, traits: []trait{f.trait}, boundary: b}
		if repaired, has := s.repaired[f.id()]; has && !b.without.IsEdited() {
			b.without = repaired
		}
		if f.class == denies && b.without.IsEdited() {
			r.neighbor = &request{example: b.without, boundary: b, isNeighbor: true}
		}
		all = s.with(all, r)
	}
	return all
}

// with adds a request and its neighbor. If the table has that request, its case gets the traits.
func (s *searcher) with(all []*request, added *request) []*request {
	added.step = added.example.step()
	for _, r := range all {
		hasRoom := !r.has(warns) || !added.has(warns) // a case expects one warning
		if reflect.DeepEqual(r.step, added.step) && hasRoom {
			r.traits = append(r.traits, added.traits...)
			return all
		}
	}
	s.complete(added)
	if n := added.neighbor; n != nil {
		s.complete(n)
		if !n.result.Allowed() {
			added.neighbor = nil
		}
	}
	return append(all, added)
}

// complete sends a request, and sets the fields that follow from its example.
func (s *searcher) complete(r *request) {
	r.step, r.result, r.base = r.example.step(), s.send(r.example), s.bases[r.Sample].Result
	r.shown = s.traitsOf(r.example, r.result)
	if r.has(rewrites) && r.result.Denied() && !r.has(denies) {
		r.traits = append(r.traits, r.shown[0])
	}
	if slices.ContainsFunc(r.traits, trait.acts) { // its case has a message or a value
		r.variance = s.varianceOf(r.result)
	}
}

// sampleRequests returns requests that read each sample in its other versions, and that create some
// samples of the author: the denied ones, those that other requests vary, and at least one of each kind.
// The check creates all samples anyway.
func (s *searcher) sampleRequests(others []*request) (all []*request) {
	kinds := sets.New[string]()
	for _, r := range others {
		if isWritten(r.Sample) {
			kinds.Insert(r.kind())
		}
	}
	add := func(e example) {
		subject := fmt.Sprint(e.kind(), " ", edit.NameOf(e.Sample.Object), " ", e.other.Version)
		all = append(all, &request{example: e, traits: []trait{{key: key{class: admits, subject: subject}}}})
	}
	for _, sample := range s.samples {
		e, resource := example{Input: check.Input{Sample: sample}}, s.webhook.ResourceOf(sample.Object)
		isAllowed := s.bases[sample].Allowed()
		isVaried := slices.ContainsFunc(others, func(r *request) bool {
			return r.Sample == sample || r.Sample == s.small[sample]
		})
		isNeeded := (isVaried || !kinds.Has(e.kind())) && s.webhook.Matches(resource, "", "CREATE")
		if isWritten(sample) && (isNeeded || !isAllowed) {
			kinds.Insert(e.kind())
			add(e)
		}
		for _, version := range resource.Versions() {
			e.other = check.Creation(sample.Object)
			e.other.Version = resource.Group + "/" + version
			if isAllowed && resource.HasConversionWebhook() {
				add(e)
			}
		}
	}
	for _, kind := range s.webhook.Samples().Unmatched() { // their cases expect that no webhook gets them
		if sample := kind[0].Sample; s.webhook.OtherWebhookFor(s.webhook.ResourceOf(sample.Object)) == nil {
			s.bases[sample] = base{Result: &check.Result{}}
			add(example{Input: check.Input{Sample: sample}})
		}
	}
	return all
}

// inTableOrder sorts requests by their kinds, operations, classes and fields, and puts each neighbor after
// its request, unless the table has it.
func inTableOrder(all []*request) (sorted []*request) {
	classOf := func(r *request) class {
		return slices.MinFunc(r.traits, func(a, b trait) int { return cmp.Compare(a.class, b.class) }).class
	}
	fieldsOf := func(r *request) string { return strings.TrimPrefix(r.Edits.Paths(), "-") }
	slices.SortStableFunc(all, func(a, b *request) int {
		return cmp.Or(cmp.Compare(a.kind(), b.kind()), cmp.Compare(a.step.Verb, b.step.Verb),
			cmp.Compare(classOf(a), classOf(b)), cmp.Compare(fieldsOf(a), fieldsOf(b)),
			cmp.Compare(a.boundary.direction, b.boundary.direction))
	})
	for _, r := range all {
		sorted = append(sorted, r)
		isNeighbor := func(other *request) bool { return reflect.DeepEqual(other.step, r.neighbor.step) }
		if r.neighbor != nil && !slices.ContainsFunc(slices.Concat(all, sorted), isNeighbor) {
			sorted = append(sorted, r.neighbor)
		}
	}
	return sorted
}

// maxCases is the largest number of cases for a kind. People must read each of them.
const maxCases = 100

// shortened returns the requests within that limit, and remarks about the others.
func shortened(all []*request) (kept []*request, remarks []string) {
	cases, omitted := map[string]int{}, map[string]int{}
	for _, r := range all {
		if cases[r.kind()] == maxCases {
			omitted[r.kind()]++
		} else {
			kept = append(kept, r)
			cases[r.kind()]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(omitted)) {
		remarks = append(remarks, fmt.Sprintf("left out %s for %s, to keep the table short",
			reports.Count(omitted[kind], "case"), kind))
	}
	return kept, remarks
}
