package layout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// The maximum number of lines of an expected or actual value, and of bytes in each line.
const (
	diffLimit     = 500
	diffLineLimit = 4 << 10
)

// Difference compares two values. If both have several lines, it shows a line-by-line diff.
func Difference(d reports.Difference) Text {
	var t Text
	a, b := ValueLines(d)
	first, second := Line(d.Names[0]), Line(d.Names[1])
	if len(a) <= 1 && len(b) <= 1 {
		width := max(len(first), len(second)) + len(": ")
		t.addValue(Removed, fmt.Sprintf("%-*s", width, first+":"), a)
		t.addValue(Added, fmt.Sprintf("%-*s", width, second+":"), b)
		return t
	}
	if len(a) == 0 || len(b) == 0 {
		t.addValue(Removed, first+":", a)
		t.addValue(Added, second+":", b)
		return t
	}
	t.Add(Faint, 2, "%s (-), %s (+):", first, second)
	const context = 3
	for i, group := range difflib.NewMatcher(a, b).GetGroupedOpCodes(context) {
		if i > 0 {
			t.Add(Faint, 2, "  ...")
		}
		for _, op := range group {
			if op.Tag == 'e' {
				t.addLines(Plain, "    ", a[op.I1:op.I2])
				continue
			}
			t.addLines(Removed, "  - ", a[op.I1:op.I2])
			t.addLines(Added, "  + ", b[op.J1:op.J2])
		}
	}
	return t
}

// addValue adds a value without comparing it. A single line follows its label; several lines start
// below it.
func (t *Text) addValue(s Style, label string, lines []string) {
	switch {
	case len(lines) == 1:
		t.addLines(s, "  "+label, lines)
	case len(lines) > 1:
		t.Add(Faint, 2, "%s", label)
		t.addLines(s, "    ", lines)
	}
}

// ValueLines returns the cleaned lines of both values. It shortens very long values, but keeps
// their first difference.
func ValueLines(d reports.Difference) (a, b []string) {
	a, b = cleanLines(d.Values[0]), cleanLines(d.Values[1])
	common, shorter := 0, min(len(a), len(b))
	for common < shorter && a[common] == b[common] {
		common++
	}
	if common < shorter {
		a[common], b[common] = reports.TrimCommonStart(a[common], b[common], diffLineLimit, ellipsis)
	}
	if common >= diffLimit && !slices.Equal(a, b) {
		omitted := common - diffLimit/3
		mark := fmt.Sprintf("... %d equal lines", omitted)
		a, b = slices.Replace(a, 0, omitted, mark), slices.Replace(b, 0, omitted, mark)
	}
	return cutLines(a), cutLines(b)
}

func cleanLines(s string) []string {
	s = strings.TrimRight(Clean(s), "\n")
	if s == "" {
		return nil
	}
	return strings.Split(s, "\n")
}

func cutLines(lines []string) []string {
	if len(lines) > diffLimit {
		lines = append(slices.Clip(lines[:diffLimit]), fmt.Sprintf("... %d more lines", len(lines)-diffLimit))
	}
	for i := range lines {
		lines[i] = Cut(lines[i], diffLineLimit)
	}
	return lines
}
