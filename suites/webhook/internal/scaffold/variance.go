package scaffold

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// variance is what differs when a review is sent again.
type variance struct {
	// fields are the patched fields with other values, such as timestamps.
	fields         []edit.Path
	hasVaryingText bool
	// problem says why a repetition got no valid response, or is "".
	problem string
}

func (v variance) varies(path edit.Path) bool { return slices.ContainsFunc(v.fields, path.HasPrefix) }

// dropVarying forgets the changes of the fields that vary for the unedited samples. It comes after their
// variations, so that the time has changed too.
func (s *searcher) dropVarying() {
	for _, sample := range s.samples {
		created := s.bases[sample].Result
		s.bases[sample] = base{created, s.varianceOf(created)}
	}
	s.findings = slices.DeleteFunc(s.findings, func(f finding) bool { return s.bases[f.Sample].hides(f.trait) })
}

// hides reports whether a trait is about a field that varies.
func (v variance) hides(t trait) bool {
	return (t.class == changes || t.class == keeps) && v.varies(t.field)
}

// varianceOf repeats the review of a denial or a patch many times. Two runs would often miss a
// dependency on Go's map order: a small map has the same order seven times out of eight.
func (s *searcher) varianceOf(r *check.Result) (v variance) {
	const repetitions = 40
	first := cmp.Or(r.Denial, r.Patcher())
	for i := 0; i < repetitions && first != nil && r.Broken == nil; i++ {
		again := s.webhook.Forwarder.Post(s.ctx, first, first.Review)
		if v.problem == "" && again.Problem() != "" {
			v.problem = failureOf(s.webhook, &check.Result{Calls: []*check.Call{again}, Problem: again.Problem()})
		}
		v.hasVaryingText = v.hasVaryingText || again.Reason() != first.Reason()
		if !bytes.Equal(again.Response.Patch, first.Response.Patch) {
			for _, change := range edit.Diff(nil, first.Patched(), again.Patched()) {
				v.fields = append(v.fields, change.Path)
			}
		}
	}
	return v
}
