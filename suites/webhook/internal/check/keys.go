package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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

// withoutNested moves each finding that repeats others into their duplicates. It prefers to keep the
// finding for an unedited sample, then one that removes a field, and among those the one with the
// innermost field.
func withoutNested(findings []Finding) (kept []Finding) {
	for _, f := range slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		if a.Rank() == removes && b.Rank() == removes { // the innermost field is the most precise
			return len(b.keyedField()) - len(a.keyedField())
		}
		return a.Rank() - b.Rank()
	}) {
		isDuplicate := false
		for i := 0; i < len(kept) && f.keyedField() != nil; i++ {
			if f.repeats(kept[i]) {
				kept[i].duplicates, isDuplicate = append(kept[i].duplicates, f), true
			}
		}
		if !isDuplicate {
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
	return f.Input.Edits[0].Path.Field()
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

// MayBeReportedAs reports whether f may end up with another key or alias, which begins with the id of
// a check. For example, Run drops a crash for a missing spec in favor of the same crash for a missing
// spec.size. That is a guess for the progress output, and no reason to accept f.
func (f Finding) MayBeReportedAs(key string) bool {
	own := f.Check.ID + " " + f.KeyFor(f.Input.Edits)
	switch {
	case key == own:
		return false
	case f.Check.Generalize != nil:
		return strings.HasPrefix(own, key)
	case !f.Check.IsKeyedByInput:
		return false
	case !f.Input.IsEdited():
		return strings.HasPrefix(key, own+" ")
	}
	field := f.Input.Edits[0].Path.OutsideLists() // any item of a list can stand for the others
	for _, op := range []edit.Op{edit.Set, edit.Remove} {
		nested := f.Check.ID + " " + f.KeyFor(edit.Edits{{Op: op, Path: field}})
		if strings.HasPrefix(key, nested) || strings.HasPrefix(nested, key) {
			return true
		}
	}
	return false
}

// Numbered returns the findings of a check with unique keys, and with their aliases. If several bugs
// share a key, the second gets the suffix #2, and so on. Dropped duplicates get the next numbers, so
// that an alias is never the key of another bug.
func Numbered(findings []Finding) []Finding {
	reported, dropped := map[string][]Finding{}, map[string][]Finding{}
	for _, f := range findings {
		reported[f.Key] = append(reported[f.Key], f)
		for _, duplicate := range f.duplicates {
			if !duplicate.isCoveredBy(dropped[duplicate.Key]) { // it can repeat several findings
				dropped[duplicate.Key] = append(dropped[duplicate.Key], duplicate)
			}
		}
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		findings[i].Key = numberedKey(f.Key, f.numberAmong(reported[f.Key]))
		for _, duplicate := range f.duplicates {
			number := len(reported[duplicate.Key]) + duplicate.numberAmong(dropped[duplicate.Key])
			findings[i].Aliases = append(findings[i].Aliases, numberedKey(duplicate.Key, number))
		}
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

// SharesKeyWith reports whether f or one of its duplicates has the key of other, before they are
// numbered.
func (f Finding) SharesKeyWith(other Finding) bool {
	return f.Key == other.Key || slices.ContainsFunc(f.duplicates, func(d Finding) bool { return d.Key == other.Key })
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
