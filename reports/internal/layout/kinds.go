package layout

import (
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// KindsCaption says what the table of kinds counts.
const KindsCaption = "Your samples, and the requests that reached a webhook. A changed request is also allowed."

// KindTable returns the cells of the table that says what happened to each kind. The first row has
// the headings. It returns nil if there are no kinds.
func KindTable(kinds []reports.KindCounts) [][]string {
	if len(kinds) == 0 {
		return nil
	}
	headings := []string{"Kind", "Samples", "Allowed", "Changed", "Denied"}
	if slices.ContainsFunc(kinds, func(k reports.KindCounts) bool { return k.Converted > 0 }) {
		headings = append(headings, "Converted")
	}
	rows := [][]string{headings}
	for _, k := range kinds {
		version := k.Version
		isNamesake := func(other reports.KindCounts) bool { return other.Kind == k.Kind && other.Group != k.Group }
		if slices.ContainsFunc(kinds, isNamesake) {
			version = path.Join(k.Group, k.Version)
		}
		row := []string{Line(k.Kind + " " + version)}
		for _, count := range []int{k.Samples, k.Allowed, k.Changed, k.Denied, k.Converted} {
			row = append(row, strconv.Itoa(count))
		}
		rows = append(rows, row[:len(headings)])
	}
	return rows
}

// JoinWildcards replaces the kinds that only a wildcard matches with their sum, if there are
// several.
func JoinWildcards(kinds []reports.KindCounts) []reports.KindCounts {
	var named []reports.KindCounts
	var sum reports.KindCounts
	for _, k := range kinds {
		if !k.Wildcard {
			named = append(named, k)
			continue
		}
		sum.Samples += k.Samples
		sum.Allowed += k.Allowed
		sum.Changed += k.Changed
		sum.Denied += k.Denied
		sum.Converted += k.Converted
	}
	joined := len(kinds) - len(named)
	if joined < 2 {
		return kinds
	}
	sum.Kind = fmt.Sprintf("* (%d kinds)", joined)
	return append(named, sum)
}
