package check

import (
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file varies the objects that a webhook reads, such as the custom resource from which an
// injector builds the patch for a pod.

// Reader is a sample that gets another result if its setup lacks a certain object.
type Reader struct {
	*Sample
	// index is the place of the object in the setup.
	index int
	// without is the result without the object.
	without *Result
	// varying are the fields that differ for equal requests.
	varying []edit.Change
	// timing is Early if the webhook sees a new object at once.
	timing Timing
	// rejections has the first result with each error of the API server.
	rejections map[string]*Result
}

const readerID = "create-reader"

// IsForReader reports whether the step creates a Reader while a variation of its object exists.
func (s Step) IsForReader() bool { return s.ID == readerID }

// CreateReader creates a reader while a variation of its object exists. As for Try, other checks
// do not see the result.
func (p *Pass) CreateReader(reader Reader, variation Object) *Result {
	step := reader.CreationWith(reader.index, variation)
	step.Timing = reader.timing
	r := p.Try(step.Named(readerID, "CREATE of "+reader.String()+" while another object exists"))
	if r.Rejected() && reader.rejections[errorOf(r)] == nil {
		reader.rejections[errorOf(r)] = r
	}
	return r
}

// errorOf returns the reason for a rejection without the name of the object, which may be random.
func errorOf(r *Result) string {
	if len(r.Causes) > 0 {
		return fmt.Sprint(r.Causes)
	}
	return r.Reason()
}

// MayBeStale reports whether an earlier variation had the error of a result. The cache of the
// webhook may still have had that variation.
func (reader Reader) MayBeStale(r *Result) bool {
	first := reader.rejections[errorOf(r)]
	return first != nil && !reflect.DeepEqual(first.Setup, r.Setup)
}

// IsUnaffected reports whether a result is the one that the sample gets without the object. For
// example, a variation may no longer select the sample.
func (reader Reader) IsUnaffected(r *Result) bool {
	if r.Allowed() && reader.without.Allowed() {
		return len(edit.Except(edit.Diff(nil, reader.without.Mutated, r.Mutated), reader.varying)) == 0
	}
	return r.hasDenialOf(reader.without) || (r.Rejected() && reader.without.hasReasonsOf(r))
}

func (reader Reader) crashesWithout() bool { return reader.without.Broken != nil }

// runReferences gives the objects that samples need to the checks, each with its variations.
func (r *run) runReferences() {
	checks := r.referenceChecks()
	if len(checks) == 0 || r.Inputs == 0 {
		return
	}
	r.progress("looking for the objects that the webhook reads")
	p := r.newPass(nil, Input{}, r.newAttempt())
	referenced, unneeded := p.referenced()
	count := 0
	for _, s := range referenced {
		ofSample := r.newAttempt()
		for _, c := range checks {
			r.evaluate(c, Input{Sample: s}, ofSample)
		}
		inputs := r.newPass(nil, Input{Sample: s}, ofSample).Variations(r.Inputs)
		if slices.ContainsFunc(s.Readers, Reader.crashesWithout) { // a move would only show that crash again
			inputs = slices.DeleteFunc(inputs, Input.IsMoved)
		}
		for i, in := range inputs {
			if r.err() != nil {
				return
			}
			r.progress(fmt.Sprintf("%d of %d variations of %s", i, len(inputs), s))
			if r.runVariation(checks, in, ofSample).Created().Allowed() {
				count++
			}
		}
	}
	if len(referenced) > 0 {
		r.statistics = append(r.statistics, fmt.Sprintf("%s of %s that the webhook reads",
			reports.Count(count, "allowed variation"), reports.Count(len(referenced), "object")))
	}
	r.noteUnvaried(unneeded, ", on which no allowed sample depends")
	r.noteUnvaried(p.onlyInManifests(referenced), " of the manifests (if the webhook reads it, move it to the samples)")
}

// referenceChecks returns the checks that get the objects that samples need. If a selection has no
// check for them, one of those that observe all requests makes the same requests.
func (r *run) referenceChecks() []*Check {
	if checks := r.runnable(References); len(checks) > 0 {
		return checks
	}
	observers := slices.DeleteFunc(r.runnable(Inputs), func(c *Check) bool { return c.Observe == nil })
	return observers[:min(len(observers), 1)]
}

// noteUnvaried adds the names of some objects to the statistics, followed by a reason.
func (r *run) noteUnvaried(names []string, reason string) {
	const maxNames = 2
	if len(names) > 0 {
		text := "no sample was sent with variations of " + reports.Some(names, maxNames) + reason
		r.statistics = append(r.statistics, text)
	}
}

// onlyInManifests returns the names of the custom resources in the manifests that a mutating webhook
// may read, unless another object of their kind is varied.
func (p *Pass) onlyInManifests(varied []*Sample) (names []string) {
	if !slices.ContainsFunc(p.Environment().Webhooks, func(h *manifests.Webhook) bool { return h.Mutating }) {
		return nil
	}
	for _, o := range p.Environment().Manifests {
		r := p.ResourceOf(o.Object)
		hasKind := func(s *Sample) bool { return p.ResourceOf(s.Object) == r }
		if r != nil && r.CRD != nil && !slices.ContainsFunc(varied, hasKind) {
			names = append(names, (&Sample{Object: o.Object}).String())
		}
	}
	return names
}

// referenced returns a sample for each object in a setup that has readers, and the names of the
// objects that have none.
func (p *Pass) referenced() (all []*Sample, unneeded []string) {
	names := sets.New[string]()
	for _, group := range GroupBySetup(p.Samples, (*Sample).IsVaried) {
		for index, object := range group[0].Setup {
			if !p.isWorthVarying(object) {
				continue
			}
			names.Insert((&Sample{Object: object}).String())
			readers := p.readersAmong(group, index)
			i := slices.IndexFunc(all, func(s *Sample) bool { return reflect.DeepEqual(s.Object, AsWritten(object)) })
			switch {
			case i >= 0:
				all[i].Readers = append(all[i].Readers, readers...)
			case len(readers) > 0:
				all = append(all, p.newReferenced(object, readers))
			}
		}
	}
	for _, s := range all {
		names.Delete(s.String())
	}
	return all, sets.List(names)
}

// newReferenced returns the sample for an object with readers. If the object is a sample itself, it
// may need a user and a setup that its readers do not.
func (p *Pass) newReferenced(object Object, readers []Reader) *Sample {
	s := &Sample{Object: AsWritten(object), Source: Referenced, Setup: readers[0].without.Setup, Readers: readers}
	for _, own := range p.Samples {
		if own.Source != Denied && edit.IsSameAs(object)(own.Object) {
			s.User, s.Setup = own.User, own.Setup
		}
	}
	return s
}

// isWorthVarying reports whether the project decides which forms of a setup object are allowed, by a
// CRD or a webhook. It is false for workloads, because their pods would have to change with them.
func (p *Pass) isWorthVarying(object Object) bool {
	r := p.ResourceOf(object)
	if r == nil || workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) {
		return false
	}
	return r.CRD != nil || p.Matches(r, "", "CREATE")
}

// readersAmong returns the allowed samples that need the object with an index in their common setup.
func (p *Pass) readersAmong(group []*Sample, index int) []Reader {
	object := group[0].Setup[index]
	create := func(s *Sample, replacement Object, timing Timing) *Result {
		step := s.CreationWith(index, replacement)
		step.Timing, step.Mode = timing, DryRun
		if replacement == nil {
			title := fmt.Sprint("CREATE while ", &Sample{Object: object}, " is absent")
			step = step.Named("create-without-setup", title)
		}
		return p.send(step)
	}
	var candidates, readers []Reader
	for _, s := range group {
		without := create(s, nil, AfterCaches)
		if without.Code == 0 { // the rest of the setup cannot be stored
			return nil
		}
		candidates = append(candidates, Reader{Sample: s, index: index, without: without})
	}
	early := map[*Sample]*Result{}
	for _, s := range group {
		early[s] = create(s, object, Early)
	}
	timing := Early
	for _, reader := range candidates {
		usual := create(reader.Sample, object, AfterCaches)
		if !usual.Allowed() || reader.IsUnaffected(usual) {
			continue
		}
		reader.varying = edit.Diff(nil, usual.Mutated, create(reader.Sample, object, Early).Mutated)
		if reader.IsUnaffected(usual) {
			continue
		}
		if first := early[reader.Sample]; !first.Allowed() || reader.IsUnaffected(first) {
			timing = AfterCaches
		}
		reader.timing, reader.rejections = timing, map[string]*Result{}
		readers = append(readers, reader)
	}
	return readers
}

// probeReaders creates the readers of an allowed input. It returns the first result that is not
// allowed, or else that of the input. The result is empty if the input does not affect a reader, so
// that a batch leaves out a field such as "disabled", which would hide all others.
func (p *Pass) probeReaders(created *Result) *Result {
	for _, reader := range p.Sample.Readers {
		switch r := p.CreateReader(reader, created.Stored()); {
		case reader.IsUnaffected(r):
			return &Result{}
		case !r.Allowed():
			return r
		}
	}
	return created
}
