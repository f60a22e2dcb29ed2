package reports

import (
	"fmt"
	"strings"
)

// OneLine returns a text with one space in place of each run of white space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Shorten returns the first limit characters of a text, and "..." if there are more. The mark
// follows without a space, which lets redaction recognize the beginning of a Secret's value.
func Shorten(text string, limit int) string {
	if start := firstCharacters(text, limit); len(start) < len(text) {
		return start + "..."
	}
	return text
}

// ShortenWithCount is like [Shorten], and also says how many bytes it left out.
func ShortenWithCount(text string, limit int) string {
	if start := firstCharacters(text, limit); len(start) < len(text) {
		return fmt.Sprintf("%s... (%s)", start, Count(len(text)-len(start), "more byte"))
	}
	return text
}

func firstCharacters(text string, count int) string {
	for offset := range text {
		if count == 0 {
			return text[:offset]
		}
		count--
	}
	return text
}
