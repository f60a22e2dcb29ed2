package properties

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file has the updates that remove finalizers: made-up ones, which stand for those of any
// controller, and the operator's own. Gatehouse learns of the latter by a wait, so a denial of
// their removal alone is at most a warning.

// finalizing returns the update with which a controller removes the finalizers of a deleted object.
func finalizing(p *check.Pass, old object) check.Step {
	step := check.Step{
		ID: "finalize", Title: "UPDATE that removes the last finalizers", Verb: check.Patch, IsDeleting: true,
		Body: object{"metadata": object{"finalizers": nil}}, User: p.Environment().Controller,
	}
	if old != nil {
		finalizers := edit.Path{"metadata", "finalizers"}
		step.Old = edit.Edits{
			{Op: edit.Append, Path: finalizers, Value: check.MadeUpFinalizer},
			{Op: edit.Append, Path: finalizers, Value: check.SecondFinalizer},
		}.Apply(old)
	}
	return step
}

// finalizingOne returns the update with which the garbage collector removes one of several finalizers.
func finalizingOne(p *check.Pass, old object) check.Step {
	step := finalizing(p, old).Named("finalize-one", "UPDATE that removes one of several finalizers")
	if all, _ := edit.Get(step.Old, "metadata", "finalizers").([]any); len(all) > 0 {
		step.Body, step.User = edit.With(step.Body, all[:len(all)-1], "metadata", "finalizers"), garbageCollector()
	}
	return step
}

// finalize sends an update that removes all finalizers of a deleted object, and then one that
// removes a single finalizer. It returns the first result that is denied, or else the last result.
func finalize(p *check.Pass, old object) *check.Result {
	if r := p.Do(finalizing(p, old)); r.Denied() {
		return r
	}
	return p.Do(finalizingOne(p, old))
}

// finalizingOwn returns the update with which the operator removes its own finalizers from old, an
// object that was made from the sample s. If the operator adds none, the step has no object, and is
// not sent.
func finalizingOwn(p *check.Pass, s *check.Sample, old object) check.Step {
	step := finalizing(p, nil).Named("finalize-own", "UPDATE that removes the operator's finalizer")
	own := ownFinalizers(p, s)
	if len(own) == 0 {
		return step
	}
	isOwn := func(name string) bool { return slices.Contains(own, name) }
	others := slices.DeleteFunc(check.FinalizersOf(old), isOwn)
	step.Old, step.Body = withFinalizers(old, slices.Concat(others, own)), withFinalizers(step.Body, others)
	return step
}

func withFinalizers(o object, names []string) object {
	finalizers := []any{}
	for _, name := range names {
		finalizers = append(finalizers, name)
	}
	return edit.With(o, finalizers, "metadata", "finalizers")
}

// ownFinalizers returns the finalizers that the operator puts on s. If s is not a varied sample of
// the run, the first such sample of its kind that gets any stands for it.
func ownFinalizers(p *check.Pass, s *check.Sample) []string {
	candidates := p.Samples
	if s.IsVaried() && slices.Contains(p.Samples, s) {
		candidates = []*check.Sample{s}
	}
	for _, other := range candidates {
		if !other.IsVaried() || other.Object["kind"] != s.Object["kind"] {
			continue
		}
		if added := p.Environment().AddedFinalizers(p.Context(), other); len(added) > 0 {
			return added
		}
	}
	return nil
}

// restoresFinalizer reports whether a patch has undone the removal of a finalizer.
func restoresFinalizer(r *check.Result) bool {
	return r.Allowed() && r.IsChanged() &&
		len(check.FinalizersOf(r.Patcher().Patched())) > len(check.FinalizersOf(r.Body))
}

// staysWith says with which finalizers an object stays forever. own is the result of finalizingOwn.
func staysWith(own *check.Result) string {
	switch {
	case own.Denied(), restoresFinalizer(own):
		return "stays forever with the finalizer that the operator puts on it"
	case own.Allowed():
		return "stays forever, but only with other finalizers, such as foregroundDeletion, not with the operator's own"
	}
	return "stays forever if it has a finalizer or is deleted in the foreground, as Argo CD does"
}
