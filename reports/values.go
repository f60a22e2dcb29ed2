package reports

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// TrimCommonStart prepares two compared values that the caller will cut after limit bytes. If their
// first difference is far from the start, it replaces most of the text before it with the ellipsis.
func TrimCommonStart(a, b string, limit int, ellipsis string) (string, string) {
	if a == b || max(len(a), len(b)) <= limit {
		return a, b
	}
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	if common <= limit/2 {
		return a, b
	}
	start := common - limit/3
	for start < common && !utf8.RuneStart(a[start]) {
		start++
	}
	return ellipsis + a[start:], ellipsis + b[start:]
}

// credentialsInURL matches a scheme, and all that may be a user and a password after it.
var credentialsInURL = regexp.MustCompile(`(?s)^(\w+://)?.*@`)

// RedactURL returns a URL without its user, password and query. Unlike url.URL.Redacted, it also
// works for an invalid URL, such as one whose password has a slash.
func RedactURL(url string) string {
	url = credentialsInURL.ReplaceAllString(url, "$1[redacted]@")
	if before, _, hasQuery := strings.Cut(url, "?"); hasQuery {
		return before + "?[redacted]"
	}
	return url
}
