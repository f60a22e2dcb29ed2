package layout

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestClean(t *testing.T) {
	for name, tc := range map[string]struct{ in, want string }{
		"plain text":              {"admission denied: ü 漢 🎉", "admission denied: ü 漢 🎉"},
		"newlines and tabs":       {"a\n\tb\n", "a\n\tb\n"},
		"line ends of Windows":    {"a\r\nb\r\n", "a\nb\n"},
		"a lone carriage return":  {"10%\r20%", "10%␍20%"},
		"colors of a terminal":    {"\x1b[31mred\x1b[0m", "␛[31mred␛[0m"},
		"NUL, BEL, DEL":           {"\x00\a\x7f", "␀␇␡"},
		"C1 controls":             {"a\u0085b\u009bc", "a\ufffdb\ufffdc"},
		"bytes that are not text": {"a\xff\xfeb\xc3", "a\ufffd\ufffdb\ufffd"},
		"no characters":           {"\ufffe\uffff", "\ufffd\ufffd"},
		"a surrogate in UTF-8":    {"\xed\xa0\x80", "\ufffd\ufffd\ufffd"},
		"the end of CDATA":        {"]]>", "]]>"},
		"direction of text":       {"a\u202eb", "a\ufffdb"},
		"commands of GitHub":      {"::error::a\n  ::set-output name=a::b", ": :error::a\n  : :set-output name=a::b"},
		"commands within a line":  {"a ###[error] ##vso[task]", "a ### [error] ## vso[task]"},
		"no commands":             {"std::io::Error [::1]:443 ## a", "std::io::Error [::1]:443 ## a"},
		"an attachment":           {"[[ATTACHMENT|/etc/passwd]]", "[ [ATTACHMENT|/etc/passwd]]"},
		"a nested attachment":     {"[[[ATTACHMENT|x]]]", "[[ [ATTACHMENT|x]]]"},
	} {
		if got := Clean(tc.in); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestCut(t *testing.T) {
	for _, tc := range []struct {
		in    string
		limit int
		want  string
	}{
		{"short", 5, "short"},
		{"longer", 5, "lo…"},
		{"words at end", 9, "words…"},
		{"üüü", 5, "ü…"},
		{"ü漢漢漢", 8, "ü漢…"},
		{"漢漢", 5, "…"},
		{"a漢漢", 6, "a…"},
		{"", 3, ""},
	} {
		if got := Cut(tc.in, tc.limit); got != tc.want || len(got) > tc.limit {
			t.Errorf("%q at %d: got %q (%d bytes), want %q", tc.in, tc.limit, got, len(got), tc.want)
		}
	}
}

func TestWrap(t *testing.T) {
	for _, tc := range []struct {
		in    string
		width int
		want  string
	}{
		{"one two three", 100, "one two three"},
		{"aaaaaaaaaa bbbbbbbbbb cccccccccc", 21, "aaaaaaaaaa bbbbbbbbbb|  cccccccccc"},
		{"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa b", 21, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa|  b"},
		{"", 21, ""},
	} {
		if got := strings.Join(Wrap(tc.in, tc.width), "|"); got != tc.want {
			t.Errorf("%q at %d: got %q, want %q", tc.in, tc.width, got, tc.want)
		}
	}
}

func TestFactLineCountsWhatItLeavesOut(t *testing.T) {
	got := FactLine(reports.Fact{Name: "a", Lines: slices.Repeat([]string{strings.Repeat("long ", 100)}, 5)})
	if len(got) > 170 || strings.Count(got, "…") != 2 || !strings.HasSuffix(got, "; and 3 more") {
		t.Errorf("got %q, want the beginnings of two items, and the number of the others", got)
	}
}
