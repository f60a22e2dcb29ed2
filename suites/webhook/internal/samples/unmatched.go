package samples

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds the samples that no webhook gets, and that no other sample needs. That the program
// reads their kind proves nothing: an operator still does that after its chart has lost a webhook.

// findUnmatched gives the role Unmatched to the samples in the shared setup that no sample with a
// webhook refers to, and that do not change the result of one.
func (s *Sampler) findUnmatched(ctx context.Context, setup []Object) {
	isOutside := func(sample *Written) bool {
		return edit.NameOf(sample.Object) != "" && !slices.ContainsFunc(setup, edit.IsSameAs(sample.Object))
	}
	var needed []Object
	var others []*Written
	for _, sample := range s.written {
		// An object outside the setup changes one that exists anyway, or is the namespace of a sample.
		if sample.Role == OnlySetup && !isOutside(sample) {
			others = append(others, sample)
		} else if sample.Role == Usable || sample.Role == OnlySetup {
			needed = append(needed, sample.Object)
		}
	}
	others = withoutReferenced(others, needed)
	needed = nil
	for _, kind := range byKind(others) {
		if objects := objectsOf(kind); s.changesResults(ctx, objects) {
			needed = append(needed, objects...)
			others = slices.DeleteFunc(others, func(sample *Written) bool { return slices.Contains(kind, sample) })
		}
	}
	for _, sample := range withoutReferenced(others, needed) {
		sample.Role = Unmatched
	}
}

// withoutReferenced returns the samples to which no chain of references leads from the given objects.
func withoutReferenced(samples []*Written, from []Object) []*Written {
	for queue := slices.Clone(from); len(queue) > 0; queue = queue[1:] {
		var rest []*Written
		for _, sample := range samples {
			if refersTo(queue[0], sample.Object) {
				queue = append(queue, sample.Object)
			} else {
				rest = append(rest, sample)
			}
		}
		samples = rest
	}
	return samples
}

// refersTo reports whether a field of an object has the name of another one, and looks like a reference
// to its kind. Names alone would mislead: the objects of one application often share their name with
// each other, with their labels and with their containers.
func refersTo(object, other Object) bool {
	name, kind := edit.NameOf(other), fmt.Sprint(other["kind"])
	noun := strings.ToLower(kind[max(strings.LastIndexFunc(kind, unicode.IsUpper), 0):]) // such as claim or class
	return slices.ContainsFunc(edit.Leaves(object), func(path edit.Path) bool {
		value, _ := path.Get(object).(string)
		if name == "" || (value != name && value != edit.NamespaceOf(other)+"/"+name) || len(path) < 2 {
			return false
		}
		parent := path[:len(path)-1]
		if stated, hasKind := parent.Child("kind").Get(object).(string); hasKind {
			return stated == kind
		}
		field := path.Field()
		names := strings.ToLower(strings.Join(field[max(len(field)-2, 0):], " "))
		return strings.Contains(names, noun) || strings.HasSuffix(strings.TrimSuffix(names, " name"), "ref")
	})
}

// byKind groups samples by their kinds, in their order.
func byKind(samples []*Written) (groups [][]*Written) {
	for _, sample := range samples {
		i := slices.IndexFunc(groups, func(group []*Written) bool { return isSameKind(group[0].Object, sample.Object) })
		if i < 0 {
			groups = append(groups, []*Written{sample})
		} else {
			groups[i] = append(groups[i], sample)
		}
	}
	return groups
}

func isSameKind(a, b format.Object) bool {
	return a.Unstructured().GroupVersionKind().GroupKind() == b.Unstructured().GroupVersionKind().GroupKind()
}

// changesResults reports whether some sample gets another result without the given setup objects.
func (s *Sampler) changesResults(ctx context.Context, objects []Object) bool {
	isLeftOut := func(object Object) bool { return slices.ContainsFunc(objects, edit.IsSameAs(object)) }
	hasObjects := func(sample *check.Sample) bool {
		return !sample.IsFromCase && slices.ContainsFunc(sample.Setup, isLeftOut)
	}
	for _, group := range check.GroupBySetup(s.usable, hasObjects) {
		var usual []*check.Result
		for _, sample := range group {
			usual = append(usual, s.sendPrepared(ctx, creationWith(sample, sample.Setup)))
		}
		for i, sample := range group {
			without := s.sendPrepared(ctx, creationWith(sample, slices.DeleteFunc(slices.Clone(sample.Setup), isLeftOut)))
			if !haveSameResult(usual[i], without) {
				return true
			}
		}
	}
	return false
}

func haveSameResult(a, b *check.Result) bool {
	return a.Allowed() == b.Allowed() && sets.New(traits(a)...).Equal(sets.New(traits(b)...))
}

// Unmatched returns the author's samples with the role Unmatched, grouped by kind.
func (s Set) Unmatched() [][]*Written {
	var unmatched []*Written
	for _, sample := range s.Written {
		if sample.Role == Unmatched {
			unmatched = append(unmatched, &sample)
		}
	}
	return byKind(unmatched)
}

// IsExpectedToSkip reports whether a case expects that no webhook gets objects of a sample's kind. A
// case with a user, a namespace or labels of its own does not count, because it may test an exemption.
func (s Set) IsExpectedToSkip(sample Object, cases []*format.LoadedCase) bool {
	for _, c := range cases {
		for _, step := range c.KnownSteps() {
			skipsAll := step.Expect.Skipped != nil && *step.Expect.Skipped == ""
			if !skipsAll || step.User != nil || step.Create == nil || !isSameKind(step.Create, sample) {
				continue
			}
			if slices.ContainsFunc(s.Written, func(w Written) bool { return isLike(step.Create, w.Object) }) {
				return true
			}
		}
	}
	return false
}

// isLike reports whether an object has the kind of a sample, and no other namespace or label.
func isLike(object, sample format.Object) bool {
	o, s := object.Unstructured(), sample.Unstructured()
	hasLabels := labels.SelectorFromValidatedSet(o.GetLabels()).Matches(labels.Set(s.GetLabels()))
	return isSameKind(object, sample) && hasLabels && (o.GetNamespace() == "" || o.GetNamespace() == s.GetNamespace())
}
