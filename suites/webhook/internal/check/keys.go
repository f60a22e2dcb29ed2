package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file gives the findings of a check the keys that baselines have.

// withoutDuplicates returns the findings of a check with one for each key and bug. Several samples
// of a kind can have the same finding, and so can several fields after [Check.Generalize].
func withoutDuplicates(findings []Finding) (kept []Finding) {
	byKey := map[string][]Finding{}
	worstFirst := func(a, b Finding) int { return b.severity() - a.severity() }
	for _, f := range slices.SortedStableFunc(slices.Values(findings), worstFirst) {
		if f.Check.Generalize != nil {
			general := f // f keeps its KeyPart, by which shrinking finds it again
			general.KeyPart, f.Field = f.Check.Generalize(f)
			f.Key = general.KeyFor(f.Input.Edits)
		}
		if !f.isCoveredBy(byKey[f.Key]) {
			byKey[f.Key] = append(byKey[f.Key], f)
			kept = append(kept, f)
		}
	}
	return kept
}

func (f Finding) isCoveredBy(others []Finding) bool {
	return slices.ContainsFunc(others, func(other Finding) bool { return other.Covers(f) })
}

// withCausesOf returns the findings of a check, linked to those with the same keys among the
// findings of [Check.ImpliedBy].
func withCausesOf(implying, findings []Finding) []Finding {
	findings = slices.Clone(findings)
	for i, f := range findings {
		if at := slices.IndexFunc(implying, func(other Finding) bool { return other.Key == f.Key }); at >= 0 {
			findings[i].impliedBy = new(implying[at])
		}
	}
	return findings
}

// withoutNested drops each finding that repeats another. It prefers to keep the finding for an
// unedited sample, then one that removes a field, and among those the one with the innermost field.
func withoutNested(findings []Finding) (kept []Finding) {
	for _, f := range slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		if a.Rank() == removes && b.Rank() == removes { // the innermost field is the most precise
			return len(b.keyedField()) - len(a.keyedField())
		}
		return a.Rank() - b.Rank()
	}) {
		if f.keyedField() == nil || !slices.ContainsFunc(kept, f.repeats) {
			kept = append(kept, f)
		}
	}
	return kept
}

// keyedField returns the first edited field in the key of a finding, or nil.
func (f Finding) keyedField() edit.Path {
	if !f.Input.IsEdited() || !f.Check.IsKeyedByInput {
		return nil
	}
	return f.Input.Sample.forKey(f.Input.Edits)[0].Path.Field()
}

// forKey returns edits of the sample as a key names them. An object without its only label has no
// labels at all, because API servers drop the empty map. The same holds for annotations.
func (s *Sample) forKey(edits edit.Edits) edit.Edits {
	edits = slices.Clone(edits)
	for i, e := range edits {
		entries, _ := e.Path[:len(e.Path)-1].Get(s.Object).(Object)
		if e.Op == edit.Remove && e.Path.IsLabelOrAnnotation() && len(entries) == 1 {
			edits[i].Path = e.Path[:2]
		}
	}
	return edits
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
	return isRelated && f.Place() == other.Place() && other.showsBugOf(f) && (f.IsCrash() || f.Cause() == other.Cause())
}

// Numbered returns the findings of a check with unique keys. If several bugs share a key, the second
// gets the suffix #2, and so on.
func Numbered(findings []Finding) []Finding {
	byKey := map[string][]Finding{}
	for _, f := range findings {
		byKey[f.Key] = append(byKey[f.Key], f)
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		findings[i].Key = numberedKey(f.Key, f.numberAmong(byKey[f.Key]))
	}
	return findings
}

// numberAmong returns the position of f among all findings with its key, starting at 1.
func (f Finding) numberAmong(all []Finding) int {
	number := 1
	for _, other := range all {
		if len(all) > 1 && compareBugs(other, f) < 0 {
			number++
		}
	}
	return number
}

// compareBugs orders the findings with one key, whatever their inputs are. Crashes are in source
// order, which stays the same when lines are added to the webhook.
func compareBugs(a, b Finding) int {
	place := func(f Finding) string {
		return numbers.ReplaceAllStringFunc(f.Place(), func(line string) string { return fmt.Sprintf("%9s", line) })
	}
	return cmp.Or(b.severity()-a.severity(), cmp.Compare(place(a), place(b)),
		cmp.Compare(a.symptom.checksum(), b.symptom.checksum()))
}

// numberedKey returns the key for one of the bugs that share a key. The first has the number 1.
func numberedKey(key string, number int) string {
	if number == 1 {
		return key
	}
	return fmt.Sprintf("%s#%d", key, number) // no space: " #" would start a comment in a YAML baseline
}
