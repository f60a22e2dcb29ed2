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
