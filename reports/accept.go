package reports

import (
	"cmp"
	"slices"
)

// Accept marks the findings and the gaps that a baseline accepts. reasonFor returns why the baseline
// accepts a key, or "" if it does not.
func (r *Result) Accept(reasonFor func(key string) string) {
	for i, f := range r.Findings {
		r.Findings[i].Accepted = reasonFor(f.Key)
	}
	for i, gap := range r.Gaps {
		r.Gaps[i].Accepted = cmp.Or(reasonFor(gap.Key), reasonForAll(r.causesOf(gap), reasonFor))
	}
}

// causesOf returns the keys of the failures, the warnings and the unrepeated wrong responses from which
// a gap follows.
func (r *Result) causesOf(gap Gap) (keys []string) {
	for _, f := range r.Findings {
		if f.Rule == gap.Follows && f.Level != LevelNote {
			keys = append(keys, f.Key)
		}
	}
	for _, other := range r.Gaps {
		isRule := func(item Item) bool { return item.Kind == KindRule && item.Name == gap.Follows }
		if other.IsSporadic && other.Follows == "" && slices.ContainsFunc(other.Items, isRule) {
			keys = append(keys, other.Key)
		}
	}
	return keys
}

// reasonForAll returns the reason for the first of some keys if each of them has one, and otherwise "".
func reasonForAll(keys []string, reasonFor func(string) string) string {
	if len(keys) == 0 || slices.ContainsFunc(keys, func(key string) bool { return reasonFor(key) == "" }) {
		return ""
	}
	return reasonFor(keys[0])
}
