package layout

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestDifference(t *testing.T) {
	for name, tc := range map[string]struct{ expected, actual, want string }{
		"nothing":        {"", "", ""},
		"short values":   {"200", "500", "  expected: 200\n  actual:   500\n"},
		"only expected":  {"a\nb\n", "", "  expected:\n    a\n    b\n"},
		"only actual":    {"", "a", "  actual:   a\n"},
		"a line is gone": {"a: 1\nb: 2\n", "b: 2\n", "  expected (-), actual (+):\n  - a: 1\n    b: 2\n"},
		"a line is other": {"a: 1\nb: 2\n", "a: 1\nb: 3\n",
			"  expected (-), actual (+):\n    a: 1\n  - b: 2\n  + b: 3\n"},
		"far apart": {
			"a\n1\n2\n3\n4\n5\n6\n7\nb\n", "A\n1\n2\n3\n4\n5\n6\n7\nB\n",
			"  expected (-), actual (+):\n  - a\n  + A\n    1\n    2\n    3\n    ...\n    5\n    6\n    7\n  - b\n  + B\n",
		},
		"equal values": {"a\nb", "a\nb", "  expected (-), actual (+):\n"},
	} {
		if got := differenceOf(tc.expected, tc.actual).String(); got != tc.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, tc.want)
		}
	}
}

func TestDifferenceOfLongLines(t *testing.T) {
	got := differenceOf(strings.Repeat("x", 1<<20), "y")
	if len(got) != 2 || len(got[0].Text) > diffLineLimit+20 || !strings.HasSuffix(got[0].Text, "…") {
		t.Errorf("%d lines, the first of %d bytes", len(got), len(got[0].Text))
	}
}

func differenceOf(expected, actual string) Text {
	return Difference(Expectation(reports.Failure{Expected: expected, Actual: actual}))
}

func TestShortenedDifferenceShowsFirstDifference(t *testing.T) {
	for name, common := range map[string]string{
		"a long line": strings.Repeat("x", 2*diffLineLimit),
		"many lines":  strings.Repeat("x\n", 2*diffLimit),
		"both":        strings.Repeat("x\n", 2*diffLimit) + strings.Repeat("x", 2*diffLineLimit),
	} {
		got := differenceOf(common+"OLD"+common, common+"NEW"+common).String()
		if !strings.Contains(got, "OLD") || !strings.Contains(got, "NEW") {
			t.Errorf("%s: want OLD and NEW in %.200q", name, got)
		}
	}
}

func TestShortenedValuesShowFirstDifference(t *testing.T) {
	for name, tc := range map[string]struct{ actual, expected, want string }{
		"short":    {"abcdefghijk1", "abcdefghijk2", "got abcdefghijk1, want abcdefghijk2"},
		"equal":    {"abcdefghijklm", "abcdefghijklm", "got abcdefghi…, want abcdefghi…"},
		"start":    {"a1cdefghijklm", "a2cdefghijklm", "got a1cdefghi…, want a2cdefghi…"},
		"middle":   {"abcdefghij1klmnop", "abcdefghij2klmnop", "got …ghij1k…, want …ghij2k…"},
		"a prefix": {"abcdefghijkl", "abcdefghijklm", "got …ijkl, want …ijklm"},
		"UTF-8":    {"üüüüüüä", "üüüüüüö", "got …üä, want …üö"},
	} {
		e := Entry{Result: &reports.Case{Failures: []reports.Failure{{Actual: tc.actual, Expected: tc.expected}}}}
		if got := e.Values(12); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
