package reports

import "unicode/utf8"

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
