package secrets

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// The beginning of a value is redacted wherever a text was cut.
func TestShortenedValue(t *testing.T) {
	const before, value = "got ", "Zq7-päss wörd-8Hk2LmN4"
	r := redactorOf(value)
	for kept := minWord; kept <= len(value); kept++ {
		for _, shorten := range []func(string, int) string{reports.Shorten, reports.ShortenWithCount} {
			text := shorten(before+value+" and more", len(before)+kept)
			if got := r.Text(text); !strings.HasPrefix(got, before+mark) {
				t.Errorf("%q: got %q", text, got)
			}
		}
	}
}
