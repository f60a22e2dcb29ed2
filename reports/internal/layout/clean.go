package layout

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Clean returns text that is safe to show, whatever bytes a server sent. The result is valid UTF-8
// and contains only characters that XML 1.0 allows. Control characters other than newline and tab
// become visible symbols, CRLF becomes a newline, and invalid characters become U+FFFD. It also
// breaks the markers with which JUnit readers find attachments, and with which CI systems find
// commands in a log, such as ::error::. Cleaning a text twice has no further effect.
func Clean(s string) string {
	s = strings.ReplaceAll(s, "\r\n", "\n")
	s = strings.Map(cleanRune, s)
	s = strings.ReplaceAll(s, "[[ATTACHMENT", "[ [ATTACHMENT")
	if strings.Contains(s, "##") {
		s = commandInLine.ReplaceAllString(s, "## $1")
	}
	return breakLineCommands(s)
}

// The commands that CI systems find in a log: anywhere in a line, and at its beginning.
var (
	commandInLine = regexp.MustCompile(`##((?:vso|teamcity)?\[)`)
	lineCommand   = regexp.MustCompile(`(?m)^([\s\pZ]*):(:[\w-]+(?: |::|$))`)
)

func breakLineCommands(s string) string {
	if !strings.Contains(s, "::") {
		return s
	}
	return lineCommand.ReplaceAllString(s, "$1: $2")
}

// cleanRune returns the replacement for a rune. strings.Map passes utf8.RuneError for bytes that
// are not UTF-8.
func cleanRune(r rune) rune {
	const pictures = '\u2400' // the symbol for U+0000; the others follow in order
	switch {
	case r == '\n' || r == '\t':
		return r
	case r < ' ':
		return pictures + r
	case r == 0x7f:
		return '\u2421'
	case 0x80 <= r && r < 0xa0, r == 0xfffe, r == 0xffff, unicode.Is(unicode.Bidi_Control, r):
		return utf8.RuneError
	default:
		return r
	}
}

// Line returns the cleaned text on one line. Each run of white space, including newlines, becomes
// one space.
func Line(s string) string { return reports.OneLine(Clean(s)) }

const ellipsis = "…"

// Cut returns at most limit bytes of the text. If it removes something, the result ends in an
// ellipsis.
func Cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	end := limit - len(ellipsis)
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return strings.TrimRight(s[:end], " ") + ellipsis
}

// Wrap breaks a text at spaces into lines of at most width columns. Words longer than that are not
// broken. All lines but the first are indented.
func Wrap(s string, width int) []string {
	const indent = "  "
	var lines []string
	current := ""
	for word := range strings.FieldsSeq(s) {
		switch {
		case current == "":
			current = word
		case len([]rune(current))+1+len([]rune(word)) > max(width, 20):
			lines = append(lines, current)
			current = indent + breakLineCommands(word)
		default:
			current += " " + word
		}
	}
	return append(lines, current)
}
