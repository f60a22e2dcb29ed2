package check

import (
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file varies the objects that a webhook reads, such as the custom resource from which an
// injector builds the patch for a pod.

// Reader is a sample for which the webhook reads another object, the referenced object. An example
// is a pod whose sidecar is configured by a custom resource. A sample counts as a reader if its
// result changes when that object is removed from its setup.
type Reader struct {
	*Sample
	// index is the position of the referenced object in the sample's Setup.
	index int
	// without is the result of creating the sample while the referenced object is absent.
	without *Result
	// varying lists the fields of the mutated sample that differ even between equal requests, such
	// as a timestamp.
	varying []edit.Change
	// timing is Early if the webhook sees a new object at once.
	timing Timing
	// rejections maps each error of the API server to the first result that had it; see MayBeStale.
	rejections map[string]*Result
}

const readerID = "create-reader"

// IsForReader reports whether the step comes from [Pass.CreateReader]: it creates a sample while an
// object that the webhook reads is replaced by a variation.
func (s Step) IsForReader() bool { return s.ID == readerID }

// CreateReader creates the reader's sample while variation replaces the object that the webhook
// reads for it. As with [Pass.Try], other checks do not observe the result.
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

// MayBeStale reports whether r has the same error as an earlier request with a different variation
// of the referenced object. If so, the webhook may have read that earlier variation from its cache.
func (reader Reader) MayBeStale(r *Result) bool {
	first := reader.rejections[errorOf(r)]
	return first != nil && !reflect.DeepEqual(first.Setup, r.Setup)
}

// IsUnaffected reports whether r equals the result that the sample gets when the referenced object
// is absent. That happens, for example, if a variation changes the object's selector so that it no
// longer matches the sample.
func (reader Reader) IsUnaffected(r *Result) bool {
	if r.Allowed() && reader.without.Allowed() {
		return len(edit.Except(edit.Diff(nil, reader.without.SortedMutated(), r.SortedMutated()), reader.varying)) == 0
	}
	return r.hasDenialOf(reader.without) || (r.Rejected() && reader.without.hasReasonsOf(r))
}

func (reader Reader) crashesWithout() bool { return reader.without.Broken != nil }

// runReferences finds the setup objects that the webhook reads, and runs the checks on each of them
// and on its variations.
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
		// If the webhook crashes when the object is absent, another name or namespace would only
		// show that crash again.
		if slices.ContainsFunc(s.Readers, Reader.crashesWithout) {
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

// referenceChecks returns the checks to run on the objects that the webhook reads. If the user
// selected no check with the scope References, it returns one check with an Observe function. That
// check sends the same requests, so crashes are still found.
func (r *run) referenceChecks() []*Check {
	if checks := r.runnable(References); len(checks) > 0 {
		return checks
	}
	observers := slices.DeleteFunc(r.runnable(Inputs), func(c *Check) bool { return c.Observe == nil })
	return observers[:min(len(observers), 1)]
}

// noteUnvaried adds a line to the statistics that says which objects were not varied, and why.
func (r *run) noteUnvaried(names []string, reason string) {
	const maxNames = 2
	if len(names) > 0 {
		text := "Gatehouse sent no sample with variations of " + reports.Some(names, maxNames) + reason
		r.statistics = append(r.statistics, text)
	}
}

// onlyInManifests returns the names of the custom resources in the manifests that a mutating webhook
// may read, unless another object of their kind is varied.
func (p *Pass) onlyInManifests(varied []*Sample) (names []string) {
	if !slices.ContainsFunc(p.Environment().Webhooks, func(h *installation.Webhook) bool { return h.Mutating }) {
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

// referenced returns a sample for each setup object that affects the result of another sample (see
// [Reader]). unneeded lists the names of the setup objects that were tried and affect no sample.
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

// newReferenced returns the sample for a setup object that the webhook reads. If the object is also
// a sample itself, the result takes the user and the setup from that sample, because creating the
// object may require them.
func (p *Pass) newReferenced(object Object, readers []Reader) *Sample {
	s := &Sample{Object: AsWritten(object), Source: Referenced, Setup: readers[0].without.Setup, Readers: readers}
	s.Namespaces = readers[0].Namespaces
	for _, own := range p.Samples {
		if own.Source != Denied && edit.IsSameAs(object)(own.Object) {
			s.User, s.Setup, s.Namespaces = own.User, own.Setup, own.Namespaces
		}
	}
	return s
}

// isWorthVarying reports whether the project under test validates a setup object, with a CRD or a
// webhook, and so is responsible for the variations that it allows. It is false for workloads,
// because their pods would have to change with them.
func (p *Pass) isWorthVarying(object Object) bool {
	r := p.ResourceOf(object)
	if r == nil || workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) {
		return false
	}
	return r.CRD != nil || p.Matches(r, "", "CREATE")
}

// readersAmong returns the allowed samples in group whose results change when Setup[index] is
// absent. All samples in group have the same setup.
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
		reader.varying = edit.Diff(nil, usual.SortedMutated(), create(reader.Sample, object, Early).SortedMutated())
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

// probeReaders creates the samples that depend on an allowed variation (see [Reader]). It returns
// the first result that is not allowed, or else created. If the webhook ignores the variation for a
// sample, it returns an empty result, which counts as not allowed. That keeps a field such as
// "disabled" out of a batch, where it would hide the effects of all other fields.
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
