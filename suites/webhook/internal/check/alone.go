package check

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file finds inputs for bugs that stay hidden when many absent fields are set at once in a
// batch. For example, code that reads field b whenever field a is set crashes only if a is set
// alone. A batch also cannot add a member to a union if the sample already sets another member.

// inputsPerExtra scales the extra inputs of this file with the limit of variations. For every
// inputsPerExtra variations, a sample gets one more alternative member of a union, and one more
// input that sets only a name with dots.
const inputsPerExtra = 10

// nearTop returns the additions from the batches for which IsNearTop is true, except those in the
// status. The least deeply nested fields come first.
func (b *batcher) nearTop() []generate.Addition {
	top := slices.DeleteFunc(slices.Clone(b.batched), func(added generate.Addition) bool {
		return !added.IsNearTop || added.Field[0] == "status"
	})
	slices.SortStableFunc(top, func(x, y generate.Addition) int { return len(x.Field.Field()) - len(y.Field.Field()) })
	return top
}

// failingAlone adds up to limit absent fields to the sample, one per request, and returns the
// inputs that may show a bug. It skips the inputs in planned, which the checks get anyway.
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

// mayShowBug reports whether the result of [Pass.probe] is suspicious enough to run the checks on
// its input.
func (p *Pass) mayShowBug(r *Result) bool {
	return p.Assess(r) == Wrong || r.HasStackTraces() || (r.IsForReader() && !r.Allowed())
}

// otherMembers returns inputs that switch a union to another member, such as a volume from emptyDir
// to hostPath: each removes a field of the sample and adds an absent struct beside it. It tries up
// to limit replacements. For each struct, it keeps the first that is allowed or may show a bug.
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

// replacements finds the absent structs that are rejected or denied when added to the sample, and
// so may be members of a union. It tries up to limit structs, and returns the ways to put each in
// place of a sibling field. The most likely come first: replacing a field that the error names, and
// then replacing another struct.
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

// isInvalidOnlyInside reports whether the API server rejected the request, and all invalid fields
// are below path.
func (r *Result) isInvalidOnlyInside(path edit.Path) bool {
	isOutside := func(field edit.Path) bool { return len(field) <= len(path) || !field.HasPrefix(path) }
	invalid := r.InvalidFields()
	return r.Rejected() && len(invalid) > 0 && !slices.ContainsFunc(invalid, isOutside)
}

// withDottedNames returns inputs that put a name with dots, such as gatehouse-1.example.com, into
// fields that refer to other objects: one batch for the fields that allow it, and single inputs for
// a few of the rest. It has a separate budget of requests, so that it does not displace other
// inputs.
func (b *batcher) withDottedNames(limit int) []Input {
	if !b.Base().Allowed() {
		return nil
	}
	names := generate.DottedNames(b.Sample.Object, b.SchemaOf(b.Sample.Object))
	own := &batcher{Pass: b.Pass, probesLeft: limit / 2}
	allowed := own.allowedPart(names)
	inputs := append(own.failed, b.input(allowed...))
	alone := slices.Concat(own.rejected, own.undecided)
	alone = alone[:min(len(alone), 1+limit/inputsPerExtra)]
	for _, added := range alone {
		inputs = append(inputs, b.input(added))
	}
	return b.distinct(inputs, len(inputs))
}
