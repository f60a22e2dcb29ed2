package check

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// Variations returns variations of p.Sample: up to limit that change its existing fields, and at
// least a third as many that add absent fields. The values of denied cases, whole statuses, and the
// extra inputs of alone.go have their own limits. So neither a case nor a new field of the schema
// displaces a change. A workload has no variations if the webhooks get only its pod, which is a
// sample of its own.
func (p *Pass) Variations(limit int) []Input {
	if !p.Sample.IsVaried() || limit <= 0 || p.Environment().GetsOnlyPodsOf(p.ResourceOf(p.Sample.Object)) {
		return nil
	}
	var fromDenied []Input
	for _, other := range p.Samples {
		if other.Source == Denied && p.ResourceOf(other.Object) == p.ResourceOf(p.Sample.Object) {
			for _, edits := range generate.ValuesOf(p.Sample.Object, other.Object) {
				fromDenied = append(fromDenied, Input{Sample: p.Sample, Edits: edits, IsFromDenied: true})
			}
		}
	}
	var changes, statuses []Input
	for _, in := range p.changes() {
		if slices.Equal(in.Edits[0].Path, edit.Path{"status"}) && !in.OnlyOmits() {
			statuses = append(statuses, in)
		} else {
			changes = append(changes, in)
		}
	}
	changes = slices.Concat(p.distinct(changes, limit), p.distinct(statuses, limit/3))
	changed := slices.Concat(p.distinct(fromDenied, 2*limit), changes)
	b := &batcher{Pass: p, probesLeft: limit}
	added := b.inputs(max(limit/3, limit-len(changes)))
	further := slices.Concat(b.failingAlone(added, limit), b.otherMembers(limit), b.withDottedNames(limit))
	return slices.Concat(p.distinct(changed, len(changed)), b.failed, added, further)
}

// changes returns the variations from generate.InMutatedFields and generate.Variations, and one
// that moves a namespaced sample to the namespace "default".
func (p *Pass) changes() (inputs []Input) {
	var all []edit.Edits
	schema := p.SchemaOf(p.Sample.Object)
	if base := p.Base(); base.Allowed() && base.IsChanged() {
		all = generate.InMutatedFields(schema, base.Sent, base.Mutated)
	}
	// The pod of a workload is not moved, because its owners would stay in the old namespace.
	if p.ResourceOf(p.Sample.Object).IsNamespaced && p.Sample.Workload == nil {
		all = append(all, edit.Edits{{Op: edit.Set, Path: edit.Path{"metadata", "namespace"}, Value: "default"}})
	}
	for _, edits := range append(all, generate.Variations(p.Sample.Object, schema)...) {
		inputs = append(inputs, Input{Sample: p.Sample, Edits: edits})
	}
	return inputs
}

// distinct returns up to limit inputs whose objects differ from each other and from the sample. It
// drops edits of the status if no webhook would see them.
func (p *Pass) distinct(inputs []Input, limit int) []Input {
	seen := sets.New(fmt.Sprint(p.Sample.Object))
	return slices.DeleteFunc(inputs, func(in Input) bool {
		if len(seen) > limit || (in.Edits.Touch("status") && !p.seesStatus()) {
			return true
		}
		text := fmt.Sprint(in.Object())
		defer seen.Insert(text)
		return seen.Has(text)
	})
}

// seesStatus reports whether a webhook can get the status of the sample.
func (p *Pass) seesStatus() bool {
	if p.Sample.Source == Referenced { // such objects are only created, and a new object has no status
		return false
	}
	r := p.ResourceOf(p.Sample.Object)
	return r.HasConversionWebhook() || p.Matches(r, "status") || (r.CRD != nil && p.Matches(r, "", "UPDATE", "DELETE"))
}

// batcher finds inputs that set many absent fields of a sample at once.
type batcher struct {
	*Pass
	// probesLeft limits the requests that only find out which fields are allowed together.
	probesLeft int
	// failed holds the inputs that may have shown a bug while the batches were put together. The
	// checks get them regardless of the limit of variations.
	failed []Input
	// rejected, undecided and accepted sort the additions by whether they are allowed in a batch.
	// An addition stays undecided if the probes run out or the sample itself is not allowed.
	rejected, undecided, accepted []generate.Addition
	// batched holds all additions that were sent in a batch, including the invalid ones.
	batched []generate.Addition
}

// inputs returns up to limit inputs that add absent fields: first the allowed batches, then single
// fields, because in a batch one field can hide the bug that another would trigger.
func (b *batcher) inputs(limit int) (inputs []Input) {
	base := b.Base()
	for _, batch := range generate.Additions(b.Sample.Object, b.SchemaOf(b.Sample.Object)) {
		switch {
		case len(batch) == 0, len(inputs) == limit, batch[0].Field[0] == "status" && !b.seesStatus():
		case !base.Allowed():
			b.undecided = append(b.undecided, batch...)
		default:
			b.batched = append(b.batched, batch...)
			allowed := b.allowedPart(batch)
			b.accepted = append(b.accepted, allowed...)
			if len(allowed) > 0 {
				inputs = append(inputs, b.input(allowed...))
			}
		}
	}
	// Try structs alone before scalar values. Code that handles one struct often assumes that
	// another is set too, and a batch hides that bug by setting both.
	var structs, values []generate.Addition
	for _, added := range b.accepted {
		if added.IsObject {
			structs = append(structs, added)
		} else {
			values = append(values, added)
		}
	}
	alone := slices.Concat(b.rejected, b.undecided, structs, values)
	alone = alone[:min(len(alone), limit-len(inputs))]
	for _, added := range alone {
		inputs = append(inputs, b.input(added))
	}
	return b.distinct(inputs, limit)
}

func (b *batcher) input(additions ...generate.Addition) Input {
	in := Input{Sample: b.Sample, IsBatch: len(additions) > 1}
	for _, added := range additions {
		in.Edits = append(in.Edits, added.Edit)
	}
	return in
}

// allowedPart returns a subset of the batch whose additions are allowed together. It splits each
// rejected part and tries the pieces. It uses about a third of the remaining probes, and leaves the
// rest for later batches.
func (b *batcher) allowedPart(batch []generate.Addition) (allowed []generate.Addition) {
	const minProbes = 3
	parts := [][]generate.Addition{batch}
	var unresolved []Input // the last input with which a Reader could not be created
	for range max(b.probesLeft/3, minProbes) {
		slices.SortStableFunc(parts, func(a, b []generate.Addition) int { return len(b) - len(a) })
		if len(parts) == 0 || len(parts[0]) == 0 {
			break
		}
		part := parts[0]
		parts = parts[1:]
		b.probesLeft--
		in := b.input(slices.Concat(allowed, part)...)
		switch r := b.probe(in); {
		case r.Allowed(), r.Assessment() == VariedReference && len(r.InvalidFields()) > 0:
			// Validation errors for a Reader need no split either: the API server lists all invalid
			// fields, so one cannot hide another.
			allowed = append(allowed, part...)
		case r.Broken != nil, r.FailsInConversion(): // run.narrow finds the responsible edit later
			b.failed = append(b.failed, in)
		case len(part) == 1:
			b.rejected = append(b.rejected, part...)
		default:
			if r.IsForReader() {
				unresolved = []Input{in}
			}
			parts = append(parts, divide(part, r)...)
		}
	}
	b.undecided = append(b.undecided, slices.Concat(parts...)...)
	if len(parts) > 0 {
		b.failed = append(b.failed, unresolved...)
	}
	return allowed
}

// probe sends an input to find out whether it is allowed, without running the checks on it. If a
// webhook crashes for an object that is invalid anyway, probe returns the result of the control
// request, whose error names the invalid fields. If the input is allowed, it returns the result of
// probeReaders.
func (p *Pass) probe(in Input) *Result {
	own := *p
	own.Input = in
	switch r := own.send(own.write()); {
	case r.Broken != nil && own.Assess(r) == InvalidInput:
		return own.rejectedControl(r)
	case r.Allowed():
		return own.probeReaders(r)
	default:
		return r
	}
}

// divide splits additions that were not allowed together in r into the parts to try next. If the
// API server named some of them as invalid, it just drops those. Otherwise it separates the fields
// that the error message mentions from the rest, a guess that saves requests, or else it splits the
// list in half.
func divide(all []generate.Addition, r *Result) [][]generate.Addition {
	invalid := slices.DeleteFunc(r.InvalidFields(), func(field edit.Path) bool {
		return !r.Rejected() || !reflect.DeepEqual(field.Get(r.Sent), field.Get(r.Mutated)) // a patch set the value
	})
	valid := slices.DeleteFunc(slices.Clone(all), func(added generate.Addition) bool {
		return slices.ContainsFunc(invalid, func(field edit.Path) bool { return field.HasPrefix(added.Field) })
	})
	if len(valid) < len(all) {
		return [][]generate.Addition{valid}
	}
	words := r.words()
	var named, others []generate.Addition
	for _, added := range all {
		if outermost := added.Path[len(added.Path)-1]; words.Has(outermost) {
			named = append(named, added)
		} else {
			others = append(others, added)
		}
	}
	if named == nil || others == nil {
		return [][]generate.Addition{all[:len(all)/2], all[len(all)/2:]}
	}
	return [][]generate.Addition{others, named}
}

// words returns the words in the reason for a rejection or a denial.
func (r *Result) words() sets.Set[string] {
	return sets.New(strings.FieldsFunc(r.Reason(), isSeparator)...)
}
