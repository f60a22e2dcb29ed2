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
// those with fields that it lacks.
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
	b := &batcher{Pass: p, tried: tried, probesLeft: limit}
	added := b.inputs(max(limit/3, total-len(changed)))
	return slices.Concat(changed[:min(len(changed), total-len(added))], b.crashes, added)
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
	r := p.ResourceOf(p.Sample.Object)
	return r.HasConversionWebhook() || p.Matches(r, "status") || (r.CRD != nil && p.Matches(r, "", "UPDATE", "DELETE"))
}

// batcher finds inputs that set many absent fields of a sample at once.
type batcher struct {
	*Pass
	tried sets.Set[string]
	// probesLeft limits the requests that only find out which fields are allowed together.
	probesLeft int
	// crashes are the inputs that got no valid answer. They count whatever the limit is.
	crashes []Input
	// rejected are the additions that no batch can have. For the undecided ones, no probe was left.
	rejected, undecided, accepted []generate.Addition
}

// inputs returns the allowed batches, and then single fields, because one field can hide the fault of another.
func (b *batcher) inputs(limit int) (inputs []Input) {
	// What a webhook ignores in one sample, it may still get wrong in a sample that it changes.
	base := b.Base()
	kind := fmt.Sprint(b.ResourceOf(b.Sample.Object).Empty(), sets.New(base.reached()...), base.Code, base.IsChanged())
	for _, batch := range generate.Additions(b.Sample.Object, b.SchemaOf(b.Sample.Object)) {
		batch = slices.DeleteFunc(batch, func(a generate.Addition) bool { return b.tried.Has(kind + a.Key) })
		switch {
		case len(batch) == 0, len(inputs) == limit, batch[0].Field[0] == "status" && !b.seesStatus():
		case !base.Allowed():
			b.undecided = append(b.undecided, batch...)
		default:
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
		b.tried.Insert(kind + added.Key)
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
	for range max(b.probesLeft/3, minProbes) {
		slices.SortStableFunc(parts, func(a, b []generate.Addition) int { return len(b) - len(a) })
		if len(parts) == 0 || len(parts[0]) == 0 {
			break
		}
		part := parts[0]
		parts = parts[1:]
		switch r := b.probe(slices.Concat(allowed, part)...); {
		case r.Allowed():
			allowed = append(allowed, part...)
		case r.Broken != nil, r.FailsInConversion(): // the finding divides it
			b.crashes = append(b.crashes, b.input(slices.Concat(allowed, part)...))
		case len(part) == 1:
			b.rejected = append(b.rejected, part...)
		default:
			parts = append(parts, divide(part, r)...)
		}
	}
	b.undecided = append(b.undecided, slices.Concat(parts...)...)
	return allowed
}

// probe writes the sample with some additions. If a webhook fails for an invalid object, it returns the control,
// which says what is invalid.
func (b *batcher) probe(additions ...generate.Addition) *Result {
	b.probesLeft--
	p := *b.Pass
	p.Input = b.input(additions...)
	r := p.send(p.write())
	if r.Broken != nil && p.Assess(r) == InvalidInput {
		return p.rejectedControl(r)
	}
	return r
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
	words := sets.New(strings.FieldsFunc(r.Reason(), func(c rune) bool { return !unicode.In(c, unicode.L, unicode.N) })...)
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
