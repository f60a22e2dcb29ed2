package check

import (
	"reflect"
	"regexp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// This file decides whether two findings, or two failed requests, show the same bug. symptom.go
// compares their messages.

// Covers reports whether other, a finding of the same check, is a duplicate of f: it has the same
// key, and nothing shows that it is another bug.
func (f Finding) Covers(other Finding) bool { return f.Key == other.Key && f.showsBugOf(other) }

// showsBugOf reports whether other has the place, the patched field and the message of f, apart
// from values. For a note only the place counts, because baselines do not have notes.
func (f Finding) showsBugOf(other Finding) bool {
	return f.hasPlaceOf(other) && (other.isNote() || f.symptom.matches(other.symptom))
}

func (f Finding) hasPlaceOf(other Finding) bool {
	return other.Place() == "" || other.Place() == f.Place()
}

// isShownBy reports whether one of the others shows the bug of f, at its level or a worse one.
func (f Finding) isShownBy(others []Finding) bool {
	return slices.ContainsFunc(others, func(other Finding) bool { return other.showsBugOf(f) && !f.outweighs(other) })
}

func (f Finding) isCoveredBy(others []Finding) bool {
	return slices.ContainsFunc(others, func(other Finding) bool { return other.Covers(f) })
}

// repeats reports whether f, a finding for a variation, shows the bug of other with the same request.
// Their edited fields must be equal or nested, such as spec and spec.size, unless other is for an
// unedited sample of that kind.
func (f Finding) repeats(other Finding) bool {
	if f.Webhook != other.Webhook || f.KeyPart != other.KeyPart || f.level() != other.level() {
		return false
	}
	a, b := f.keyedField(), other.keyedField()
	isNested := b != nil && (a.HasPrefix(b) || b.HasPrefix(a))
	hasSameKind := f.KeyFor(nil) == other.KeyFor(nil)
	isRelated := isNested || (b == nil && hasSameKind)
	if f.IsCrash() && !f.Result.Broken.HasException() { // different bugs may look the same
		isRelated = isNested && hasSameKind
	}
	// The Cause of a patch names an operation, which can depend on the order of the patch.
	blamesSameField := f.blamedField != "" && f.blamedField == other.blamedField
	hasSameCause := f.IsCrash() || blamesSameField || f.Cause() == other.Cause()
	return isRelated && f.Place() == other.Place() && other.showsBugOf(f) && hasSameCause
}

var numbers = regexp.MustCompile(`\d+`)

// isLike reports whether two findings have the same webhook and, apart from numbers, the same
// message. Shrinking requires this, because a smaller input with a different message may show a
// different bug.
func (f Finding) isLike(other Finding) bool {
	return f.Webhook == other.Webhook &&
		numbers.ReplaceAllString(f.Message, "") == numbers.ReplaceAllString(other.Message, "")
}

// isSameFailure is like isLike, but if both findings are crashes, their source locations must not
// differ either.
func (f Finding) isSameFailure(other Finding) bool {
	if !f.IsCrash() || !other.IsCrash() {
		return f.isLike(other)
	}
	f.Message, other.Message = f.Result.Problem, other.Result.Problem // ignore the text that each check adds
	return f.isLike(other) && (f.hasPlaceOf(other) || other.hasPlaceOf(f))
}

// failure classifies how a webhook failed. It is comparable, so that results with the same failure
// can be grouped.
type failure struct {
	webhook *installation.Webhook
	// isCrash is false for a patch or a conversion that the API server has rejected.
	isCrash bool
	defect  Defect
	code    int
	// ownStep is the step id if the webhook's own process sent the request, and "" otherwise.
	ownStep string
	// lacksSpec is true if the rejected patch was for an object without a spec. That finding may be
	// only a note, so it must not stand in for other rejected patches.
	lacksSpec bool
}

func failureOf(r *Result) failure {
	switch {
	case r.Assessment() == OwnRequest:
		return failure{webhook: r.Broken.Webhook, isCrash: true, ownStep: r.ID}
	case r.Broken != nil:
		return failure{webhook: r.Broken.Webhook, isCrash: true, defect: r.Defect, code: r.Broken.Code}
	case r.FailsInConversion():
		return failure{webhook: r.Calls[len(r.Calls)-1].Webhook}
	}
	return failure{webhook: r.Patcher().Webhook, lacksSpec: r.Patcher().object()["spec"] == nil}
}

// showsFailureOf reports whether r failed in the same way as other. If the source location of
// other's crash is known, r must have crashed there too.
func (r *Result) showsFailureOf(other *Result) bool {
	return r.MayBeWrong() && failureOf(r) == failureOf(other) &&
		slices.Contains([]string{"", r.failedStackTraces().Place()}, other.failedStackTraces().Place())
}

// repeatsCrash reports whether two requests for the same variation crashed at the same source
// location.
func (r *Result) repeatsCrash(first *Result) bool {
	return r.Input.IsEdited() && reflect.DeepEqual(r.Input, first.Input) && r.showsFailureOf(first)
}
