package check

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file finds inputs for the bugs that ordinary batches hide. A batch also has the field that
// the code forgot to check, and it cannot have a second member of a union.

// inputsPerExtra is the number of inputs for which a sample gets one more member of a union, and
// one more single name with dots.
const inputsPerExtra = 10

// nearTop returns the batched additions near the top of the spec, the outermost first.
func (b *batcher) nearTop() []generate.Addition {
	top := slices.DeleteFunc(slices.Clone(b.batched), func(added generate.Addition) bool {
		return !added.IsNearTop || added.Field[0] == "status"
	})
	slices.SortStableFunc(top, func(x, y generate.Addition) int { return len(x.Field.Field()) - len(y.Field.Field()) })
	return top
}

// failingAlone sends up to limit absent fields alone, and returns the inputs for which a webhook
// fails. planned are the inputs that the checks get anyway.
func (b *batcher) failingAlone(planned []Input, limit int) (inputs []Input) {
	unplanned := slices.DeleteFunc(b.nearTop(), func(added generate.Addition) bool {
		return slices.ContainsFunc(planned, func(in Input) bool { return reflect.DeepEqual(in, b.input(added)) })
	})
	for _, added := range unplanned[:min(len(unplanned), limit)] {
		if in := b.input(added); b.mayShowBug(b.probe(in)) {
			inputs = append(inputs, in)
		}
	}
	return inputs
}

// mayShowBug reports whether the checks may have a finding for the result of a probe.
func (p *Pass) mayShowBug(r *Result) bool {
	return p.Assess(r) == Wrong || r.HasStackTraces() || (r.IsForReader() && !r.Allowed())
}

// otherMembers returns inputs with an absent struct in place of a field of the sample. It tries up
// to limit replacements, and keeps the first allowed one for each struct.
func (b *batcher) otherMembers(limit int) (inputs []Input) {
	all, placed := b.replacements(limit), sets.New[string]()
	for _, r := range all[:min(len(all), limit)] {
		if placed.Has(r.Added.String()) || len(placed) > limit/inputsPerExtra {
			continue
		}
		forms := []Input{{Sample: b.Sample, Edits: r.Minimal}, {Sample: b.Sample, Edits: r.Filled}}
		for _, in := range b.distinct(forms, len(forms)) {
			if result := b.probe(in); !result.isTurnedDown() || b.mayShowBug(result) {
				inputs = append(inputs, in)
				placed.Insert(r.Added.String())
			}
		}
	}
	return inputs
}

// replacements returns the replacements for those structs that are not allowed beside the fields
// of the sample. It tries up to limit structs. The most likely replacements come first: those of a
// field that the error names, and then those of other structs.
func (b *batcher) replacements(limit int) []generate.Replacement {
	var named, structs []generate.Replacement
	for _, added := range b.nearTop() {
		isSame := func(other generate.Addition) bool { return other.Key == added.Key }
		all := generate.Replacements(b.Sample.Object, b.SchemaOf(b.Sample.Object), added)
		if len(all) == 0 || limit == 0 || slices.ContainsFunc(b.accepted, isSame) {
			continue
		}
		limit--
		beside := b.probe(b.input(added))
		if !beside.isTurnedDown() || beside.IsForReader() || beside.isInvalidOnlyInside(added.Field) {
			continue
		}
		for _, r := range all {
			_, isStruct := r.Removed.Get(b.Sample.Object).(Object)
			switch {
			case beside.words().Has(r.Removed[len(r.Removed)-1]):
				named = append(named, r)
			case isStruct:
				structs = append(structs, r)
			}
		}
	}
	return append(named, structs...)
}

// isInvalidOnlyInside reports whether the API server has rejected a request, and only for fields
// inside of a struct.
func (r *Result) isInvalidOnlyInside(path edit.Path) bool {
	isOutside := func(field edit.Path) bool { return len(field) <= len(path) || !field.HasPrefix(path) }
	invalid := r.InvalidFields()
	return r.Rejected() && len(invalid) > 0 && !slices.ContainsFunc(invalid, isOutside)
}

// withDottedNames returns a batch of the allowed names with dots, and some of the others alone. It
// has its own probes, so that it displaces no other input.
func (b *batcher) withDottedNames(limit int) []Input {
	if !b.Base().Allowed() {
		return nil
	}
	names := slices.DeleteFunc(generate.DottedNames(b.Sample.Object, b.SchemaOf(b.Sample.Object)), b.isTried)
	own := b.newBatcher(limit/2, b.tried)
	allowed := own.allowedPart(names)
	inputs := append(own.failed, b.input(allowed...))
	alone := slices.Concat(own.rejected, own.undecided)
	alone = alone[:min(len(alone), 1+limit/inputsPerExtra)]
	for _, added := range alone {
		inputs = append(inputs, b.input(added))
	}
	for _, added := range slices.Concat(allowed, alone) {
		b.tried.Insert(b.kind + added.Key)
	}
	return b.distinct(inputs, len(inputs))
}
