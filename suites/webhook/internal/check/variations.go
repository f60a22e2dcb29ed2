package check

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// Variations returns about limit inputs for the sample of the pass: first those that change what it has, and then
// those with fields that it lacks. The inputs of alone.go come in addition, and limit bounds them too.
func (p *Pass) Variations(limit int) []Input { return p.variations(limit, sets.New[string]()) }

// variations omits the additions that other samples have tried, and adds its own to them.
func (p *Pass) variations(limit int, tried sets.Set[string]) []Input {
	if !p.Sample.IsVaried() || limit <= 0 {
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
	total := limit + min(len(fromDenied), limit) // they should not displace the others
	changed := p.distinct(append(fromDenied, p.changes()...), total)
	b := p.newBatcher(limit, tried)
	added := b.inputs(max(limit/3, total-len(changed)))
	further := slices.Concat(b.failingAlone(added, limit), b.otherMembers(limit), b.withDottedNames(limit))
	return slices.Concat(changed[:min(len(changed), total-len(added))], b.failed, added, further)
}

// changes returns the inputs with values where admission adds something, and those of generate.Variations.
func (p *Pass) changes() (inputs []Input) {
	var all []edit.Edits
	schema := p.SchemaOf(p.Sample.Object)
	if base := p.Base(); base.Allowed() && base.IsChanged() {
		all = generate.InMutatedFields(schema, base.Sent, base.Mutated)
	}
	if p.ResourceOf(p.Sample.Object).IsNamespaced && p.Sample.Workload == nil { // its owners would stay behind
		all = append(all, edit.Edits{{Op: edit.Set, Path: edit.Path{"metadata", "namespace"}, Value: "default"}})
	}
	for _, edits := range append(all, generate.Variations(p.Sample.Object, schema)...) {
		inputs = append(inputs, Input{Sample: p.Sample, Edits: edits})
	}
	return inputs
}

// distinct returns the first inputs that differ for the webhooks.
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
	if p.Sample.Source == Referenced { // its variations are only created
		return false
	}
	r := p.ResourceOf(p.Sample.Object)
	return r.HasConversionWebhook() || p.Matches(r, "status") || (r.CRD != nil && p.Matches(r, "", "UPDATE", "DELETE"))
}

// batcher finds inputs that set many absent fields of a sample at once.
type batcher struct {
	*Pass
	// tried has the keys of the additions of all samples, each after the kind of its batcher.
	tried sets.Set[string]
	kind  string
	// probesLeft limits the requests that only find out which fields are allowed together.
	probesLeft int
	// failed are the inputs for which a probe may have shown a bug. They count whatever the limit is.
	failed []Input
	// rejected are the additions that no batch can have. For the undecided ones, no probe was left.
	rejected, undecided, accepted []generate.Addition
	// batched are all additions that were sent in a batch, also the invalid ones.
	batched []generate.Addition
}

func (p *Pass) newBatcher(probes int, tried sets.Set[string]) *batcher {
	// What a webhook ignores in one sample, it may still get wrong in a sample that it changes.
	base := p.Base()
	kind := fmt.Sprint(p.ResourceOf(p.Sample.Object).Empty(), sets.New(base.reached()...), base.Code, base.IsChanged())
	return &batcher{Pass: p, tried: tried, kind: kind, probesLeft: probes}
}

func (b *batcher) isTried(added generate.Addition) bool { return b.tried.Has(b.kind + added.Key) }

// inputs returns the allowed batches, and then single fields, because one field can hide the fault of another.
func (b *batcher) inputs(limit int) (inputs []Input) {
	base := b.Base()
	for _, batch := range generate.Additions(b.Sample.Object, b.SchemaOf(b.Sample.Object)) {
		batch = slices.DeleteFunc(batch, b.isTried)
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
	var structs, values []generate.Addition // code for one struct often expects another, which a batch has too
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
	for _, added := range slices.Concat(alone, b.accepted) {
		b.tried.Insert(b.kind + added.Key)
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

// allowedPart returns additions of a batch that are allowed together. It divides rejected parts, and leaves most
// of the probes for later batches.
func (b *batcher) allowedPart(batch []generate.Addition) (allowed []generate.Addition) {
	const minProbes = 3
	parts := [][]generate.Addition{batch}
	var unresolved []Input // has the last part for which a reader has failed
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
		case r.Allowed(), r.Assessment() == VariedReference && len(r.InvalidFields()) > 0: // none hides another
			allowed = append(allowed, part...)
		case r.Broken != nil, r.FailsInConversion(): // the finding divides it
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

// probe writes an input. If a webhook fails for an invalid object, it returns the control, which
// says what is invalid. For an allowed object that samples read, see probeReaders.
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

// divide returns the parts in which to try additions that are not allowed together. It drops the values that the API
// server calls invalid. The fields that the message names are only a guess that saves requests.
func divide(all []generate.Addition, r *Result) [][]generate.Addition {
	invalid := slices.DeleteFunc(r.InvalidFields(), func(field edit.Path) bool {
		return !r.Rejected() || !reflect.DeepEqual(field.Get(r.Sent), field.Get(r.Mutated)) // a patch is at fault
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
	isSeparator := func(c rune) bool { return !unicode.In(c, unicode.L, unicode.N) }
	return sets.New(strings.FieldsFunc(r.Reason(), isSeparator)...)
}
