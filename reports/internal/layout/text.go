// Package layout holds what the writers of reports have in common: cleaning and wrapping text,
// styles and colors, and descriptions of cases, areas and verdicts.
//
// Text is clean if it has passed through [Clean], which makes untrusted text safe to show. An
// [Entry] is a finding that is prepared for display.
package layout

import (
	"fmt"
	"strings"
)

// Style is the role of a line of text. Writers choose colors and line breaks by it.
type Style int

const (
	Plain   Style = iota
	Faint         // less important
	Wrong         // an expectation that did not hold
	Removed       // a line that was expected
	Added         // an actual line that was not expected
	Good          // a good verdict
	Bad           // a bad verdict
)

// TextLine is one line of text with its style. The text has passed through Clean.
type TextLine struct {
	Style Style
	Text  string
}

// Text is a description for people, line by line.
type Text []TextLine

// NewText returns the cleaned lines of a text.
func NewText(s Style, text string) (t Text) {
	t.Add(s, 0, "%s", text)
	return t
}

// Add formats and cleans a text, and adds its lines with the given indentation.
func (t *Text) Add(s Style, indent int, format string, args ...any) {
	for l := range strings.SplitSeq(strings.TrimRight(Clean(fmt.Sprintf(format, args...)), "\n"), "\n") {
		*t = append(*t, TextLine{s, strings.TrimRight(strings.Repeat(" ", indent)+l, " ")})
	}
}

// addLines adds lines that are already clean, each after a prefix.
func (t *Text) addLines(s Style, mark string, lines []string) {
	for _, l := range lines {
		*t = append(*t, TextLine{s, mark + l})
	}
}

// String returns the text without styles.
func (t Text) String() string {
	var b strings.Builder
	for _, l := range t {
		b.WriteString(l.Text)
		b.WriteByte('\n')
	}
	return b.String()
}
