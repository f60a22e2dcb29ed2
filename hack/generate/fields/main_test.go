package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func generated(t *testing.T, path string) string {
	t.Helper()
	text, err := generate(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPagesAreUpToDate(t *testing.T) {
	t.Chdir("../../..")
	for path := range pages {
		if got, err := os.ReadFile(path); err != nil || string(got) != generated(t, path) {
			t.Errorf("%s is out of date (%v): run make generate", path, err)
		}
	}
}

func TestEveryFieldIsDescribed(t *testing.T) {
	t.Chdir("../../..")
	emptyRow := regexp.MustCompile(`(?m)^\| (\S+) .*\|  \|$`)
	for path := range pages {
		for _, row := range emptyRow.FindAllStringSubmatch(generated(t, path), -1) {
			t.Errorf("%s: %s has no description: write a comment for it, and run make generate", path, row[1])
		}
	}
	if !strings.Contains(generated(t, "docs/reference/fixture-fields.md"), "\n## Needs\n") {
		t.Error("the needs are not explained: the constants of format.Need must match its method Values")
	}
}

func TestRowEscapesMarkdown(t *testing.T) {
	p := &page{}
	p.writeRow(sentences("`when`", "When is <<a>> | *b*\nor ${c}, but `<<a>> || ${c}`."))
	want := "| `when` is \\<\\<a\\>\\> \\| \\*b\\* or \\${c}, but `<<a>> \\|\\| ${c}`. |\n"
	if got := string(p.text); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
