package casetext_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/casetext"
)

func generated(text string) casetext.Document {
	return casetext.Document(text).WithChecksums()
}

// TestOnlyTheMessageChanges tries each style of a text in each position, with messages that need quotes.
func TestOnlyTheMessageChanges(t *testing.T) {
	messages := []string{"new", "it's", "a: b # c", "a\nb", "{a, b}", "größer", "123", strings.Repeat("long ", 40)}
	for _, expect := range []string{
		"{denied: old}", `{denied: "old, #1", code: 403} # c`, "\n    denied: old # c", "\n    warned: 'it''s old'",
		"\n    denied: >- # c\n      old\n      text", "\n    denied: old\n      text\n    code: 403",
		"\n    denied: old\t# c",
	} {
		for _, rest := range []string{"", "\n# next\n- {name: b, expect: {denied: old}}\n", "labels: {a: b}\n"} {
			table := generated("# head\ncases:\n- name: ä\n  merge: {size: 1}\n  expect: " + expect + "\n" + rest)
			for _, message := range messages {
				got, isReplaced := table.WithMessage(table.Entries()[0], message)
				if e := got.Entries()[0]; !isReplaced || e.Message != message || !got.IsGenerated(e) {
					t.Errorf("want the message %q and its checksum in\n%s", message, got)
				}
				_, tail, _ := strings.Cut(string(table), "\n# next")
				hasLostComment := strings.Contains(expect, "# c") && !strings.Contains(string(got), "# c\n")
				if !strings.HasSuffix(string(got), tail) || hasLostComment {
					t.Errorf("got\n%s\nfor\n%s", got, table)
				}
			}
		}
	}
}

func TestMessageWithAnAnchorStays(t *testing.T) {
	table := generated("cases:\n- name: a\n  expect: {denied: &m old}\n- name: b\n  expect: {denied: *m}\n")
	if got, isReplaced := table.WithMessage(table.Entries()[0], "new"); isReplaced {
		t.Errorf("got\n%s", got)
	}
}

func TestChecksumFitsOnlyTheSameContent(t *testing.T) {
	table := string(generated("cases:\n- name: a\n  merge: {size: 1}\n  expect: {denied: old}\n"))
	for replacement, want := range map[[2]string]bool{
		{"{size: 1}", "\n    size: 1 # the limit"}: true,
		{"old", `"old"`}:       true,
		{"old", "ol"}:          false,
		{"size: 1", "size: 2"}: false,
		{"name: a", "name: b"}: false,
	} {
		edited := casetext.Document(strings.Replace(table, replacement[0], replacement[1], 1))
		if got := edited.IsGenerated(edited.Entries()[0]); got != want {
			t.Errorf("got %t for\n%s", got, edited)
		}
	}
}

func TestCasesAreAppended(t *testing.T) {
	for table, want := range map[casetext.Document]casetext.Document{
		"cases:\n- name: a\n# end\n":                 "cases:\n- name: a\n# end\n- name: b\n",
		"cases:\n  - name: a\n# shared\nsetup: []\n": "cases:\n  - name: a\n  - name: b\n# shared\nsetup: []\n",
		"cases: [{name: a}]\n":                       "",
	} {
		if got, err := table.WithCases("- name: b\n"); (err != nil) != (want == "") || (err == nil && got != want) {
			t.Errorf("got the error %v and\n%s\nwant\n%s", err, got, want)
		}
	}
}
