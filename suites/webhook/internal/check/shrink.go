package check

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file shrinks the input of a finding to the edits that the bug needs.

const (
	// maxShrunk is the number of findings of a check whose input is shrunk.
	maxShrunk = 10
	// maxShrinks is the number of smaller inputs that are tried for a finding.
	maxShrinks            = 40
	maxShrinksWithRestart = 4
)

// shrinkFirst shrinks the input of the first finding with each Cause, because reports show findings
// with the same Cause as one. It shrinks at most maxShrunk findings, and no notes.
func (r *run) shrinkFirst(findings []Finding) {
	shrunk := sets.New[string]()
	for i, f := range Numbered(findings) {
		if !f.isNote() && r.canShrink(f) && !shrunk.Has(f.Cause()) && len(shrunk) < maxShrunk {
			r.progress("looking for the smallest object that breaks " + f.Check.ID)
			shrunk.Insert(f.Cause())
			r.shrink(&findings[i])
		}
	}
}

// shrink drops the edits and the fields of an input that a finding does not need.
func (r *run) shrink(f *Finding) {
	original := *f
	if f.Input.IsBatch {
		*f = r.narrow(*f)
	}
	s := &shrinker{run: r, finding: *f, latest: *f, smallest: f.Input, triesLeft: maxShrinks}
	if f.Result.Defect == EndsProcess {
		s.triesLeft = maxShrinksWithRestart
	}
	s.dropEdits()
	unshrunk := s.latest
	s.dropFields()
	if found := s.find(s.smallest, rerunOptions{awaitsInformers: true, isShort: true}); found != nil {
		*f = *found
		f.Unshrunk = &unshrunk
	}
	f.Key, f.symptom = original.Key, original.symptom
	if f.Check.Generalize != nil {
		f.Field = original.Field
	}
}

// narrow reduces the input of f to the edits that are needed to reproduce f. It tries to drop halves
// of the edits, then quarters, and so on.
func (r *run) narrow(f Finding) Finding {
	const maxNeeded = 4 // a finding that seems to need more edits is probably flaky
	isSame := func(other Finding) bool {
		if other.Check != f.Check || other.KeyPart != f.KeyPart || other.Webhook != f.Webhook {
			return false
		}
		if f.Input.IsBatch && f.Check.IsKeyedByInput { // the message can have the errors of several edits
			return other.hasPlaceOf(f) && !r.isSeenWithoutEdits(other)
		}
		return other.showsBugOf(f)
	}
	for size := len(f.Input.Edits); size > 1 && len(f.Input.Edits) <= maxNeeded*size; {
		size = (size + 1) / 2
		for end := len(f.Input.Edits); end > 0 && len(f.Input.Edits) > min(size, end); end -= size {
			in := f.Input
			in.Edits = slices.Delete(slices.Clone(in.Edits), max(end-size, 0), end)
			found := r.rerun(f, in, rerunOptions{isShort: true}).findings
			if i := slices.IndexFunc(found, isSame); i >= 0 {
				f = found[i]
			}
		}
	}
	f.Input.IsBatch = f.Input.IsBatch && len(f.Input.Edits) > maxNeeded
	return f
}

// canShrink reports whether the input of a finding is worth shrinking: it comes from a check that
// takes variations, the baseline does not accept the finding, and the webhook answers fast enough
// for many more requests.
func (r *run) canShrink(f Finding) bool {
	// The report suggests a case for this sample. A case with a smaller object might not resolve
	// the finding.
	showsSample := f.ShowsCase && !f.Input.IsEdited()
	hasVariations := f.Origin.Scope == Inputs || f.Origin.Scope == References
	if !hasVariations || f.Result == nil || showsSample {
		return false
	}
	if r.IsKnown != nil && r.IsKnown(f) {
		return false
	}
	return !slices.ContainsFunc(f.Result.Calls, func(c *Call) bool { return c.Took > 2*time.Second })
}

// shrinker looks for the smallest input that still reproduces a finding.
type shrinker struct {
	*run
	finding Finding
	// latest is the finding for smallest.
	latest    Finding
	smallest  Input
	triesLeft int
}

// dropEdits tries the input without each of its edits, until only one is left.
func (s *shrinker) dropEdits() {
	for i := len(s.smallest.Edits) - 1; i >= 0 && len(s.smallest.Edits) > 1; i-- {
		in := s.smallest
		in.Edits = slices.Delete(slices.Clone(in.Edits), i, i+1)
		s.try(in)
	}
}

// dropFields tries the input without each field of its sample that no edit needs. An object that is
// valid without the webhooks stays so: the API server does not validate what a patch replaces.
func (s *shrinker) dropFields() {
	mayBeInvalid := !s.isValid(s.smallest)
	edit.Shrink(s.smallest.Sample.Object, func(smaller Object, removed edit.Path) bool {
		in := s.smallest
		in.Sample = new(*in.Sample)
		in.Sample.Object, in.Sample.unshrunk = smaller, s.finding.Input.Sample
		return !in.Edits.Touch(removed...) && s.triesLeft > 0 && (mayBeInvalid || s.isValid(in)) && s.try(in)
	})
}

// isValid reports whether the API server accepts an input without the webhooks.
func (s *shrinker) isValid(in Input) bool {
	return s.newPass(nil, in, s.newAttempt()).Control(Creation(in.Object()), AllWebhooks).Allowed()
}

// try reports whether an input still reproduces the finding. If so, it stores the input in
// s.smallest.
func (s *shrinker) try(in Input) bool {
	if s.triesLeft == 0 || s.err() != nil {
		return false
	}
	s.triesLeft--
	fast := rerunOptions{isShort: true}
	found := s.find(in, fast)
	if found == nil {
		return false
	}
	if in.IsEdited() && s.find(Input{Sample: in.Sample}, fast) != nil {
		return false // the edits are no longer the cause, so this is another bug
	}
	s.smallest, s.latest = in, *found
	return true
}

// find runs the check on an input and returns the finding that matches s.finding, or nil.
func (s *shrinker) find(in Input, o rerunOptions) *Finding {
	f := s.finding
	for _, other := range s.rerun(f, in, o).findings {
		isSame := other.Check == f.Check && other.KeyPart == f.KeyPart && other.isLike(f) && other.showsBugOf(f)
		if isSame && other.keepsOperationOf(f) {
			return &other
		}
	}
	return nil
}

// keepsOperationOf reports whether f blames the same kind of patch operation as original, so that
// shrinking does not change the Cause. It is always true for a lost field, because the operation that
// loses it depends on the neighboring fields.
func (f Finding) keepsOperationOf(original Finding) bool {
	if f.Operation == nil || original.Operation == nil || f.Check.Generalize != nil {
		return true
	}
	return f.Operation.Cause() == original.Operation.Cause()
}
