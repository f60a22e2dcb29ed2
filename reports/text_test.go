package reports_test

import (
	"math"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestShorten(t *testing.T) {
	for _, test := range []struct {
		text            string
		limit           int
		want, withCount string
	}{
		{"", 0, "", ""},
		{"äöü", 3, "äöü", "äöü"},
		{"äöü", math.MaxInt, "äöü", "äöü"},
		{"äöü", 1, "ä...", "ä... (4 more bytes)"},
		{"a\xffb", 2, "a\xff...", "a\xff... (1 more byte)"},
	} {
		got, withCount := reports.Shorten(test.text, test.limit), reports.ShortenWithCount(test.text, test.limit)
		if got != test.want || withCount != test.withCount {
			t.Errorf("%+v: got %q and %q", test, got, withCount)
		}
	}
}
