package samples

import (
	"context"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// survey saves most calls of Sampler.findSetup, which stores all earlier samples for each sample.
// It sends each sample alone, and then creates them one after the other, as kubectl apply would. So
// each is stored once, and only a sample with two different results needs a search.
type survey struct {
	sampler *Sampler
	// alone and inOrder are the results without and with the earlier samples.
	alone, inOrder map[*check.Sample]*check.Result
	// needed are the other samples that the last search has found. Many samples need the same ones.
	needed []Object
}

// survey sends the author's samples. It has no results for those of cases, or if the program reads
// no objects, because findSetup is fast for them.
func (s *Sampler) survey(ctx context.Context, all []*check.Sample) *survey {
	v := &survey{sampler: s, alone: map[*check.Sample]*check.Result{}, inOrder: map[*check.Sample]*check.Result{}}
	if len(all) < 2 || all[0].IsFromCase {
		return v
	}
	for i, sample := range all {
		s.showProgress("sending each sample alone", i, len(all))
		v.alone[sample] = s.sendPrepared(ctx, creationWith(sample, sample.Setup))
	}
	if !s.program.Proxy().IsUsed() { // some programs connect only for their first review
		return v
	}
	var earlier []Object
	for i, sample := range all {
		s.showProgress("sending the samples in their order", i, len(all))
		r, others := v.alone[sample], slices.DeleteFunc(slices.Clone(earlier), edit.IsSameAs(sample.Object))
		if r.Defect == 0 && len(others) > 0 {
			r = s.sendPrepared(ctx, creationWith(sample, sample.Setup, others))
		}
		v.inOrder[sample] = r
		if v.isIndependent(sample) {
			r = v.alone[sample]
		}
		if r.Allowed() && !r.IsConflict && r.Stored() != nil {
			earlier = append(others, r.Stored())
		}
	}
	return v
}

// isIndependent reports whether a sample is allowed alone, and gains nothing from the earlier ones.
func (v *survey) isIndependent(sample *check.Sample) bool {
	alone, inOrder := v.alone[sample], v.inOrder[sample]
	return (inOrder.Allowed() && isAsGood(alone, inOrder)) || (inOrder.Denied() && alone.Allowed())
}

// findSetup is like Sampler.findSetup, but uses the results of the survey.
func (v *survey) findSetup(ctx context.Context, sample *check.Sample, earlier []Object) *check.Result {
	inOrder := v.inOrder[sample]
	isGone := func(object Object) bool {
		return !slices.ContainsFunc(earlier, func(other Object) bool { return reflect.DeepEqual(object, other) })
	}
	switch {
	case inOrder == nil:
		return v.sampler.findSetup(ctx, sample, earlier)
	case v.isIndependent(sample):
		return v.alone[sample]
	case inOrder.Allowed() && len(v.needed) > 0 && !slices.ContainsFunc(v.needed, isGone):
		if r := v.sampler.sendPrepared(ctx, creationWith(sample, sample.Setup, v.needed)); isAsGood(r, inOrder) {
			return r
		}
	}
	r := v.sampler.findSetup(ctx, sample, earlier)
	if r.Allowed() && len(r.Setup) > len(sample.Setup) {
		v.needed = r.Setup[len(sample.Setup):]
	}
	return r
}
