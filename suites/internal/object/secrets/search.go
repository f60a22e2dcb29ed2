package secrets

import (
	"encoding/base64"
	"html"
	"regexp"
	"regexp/syntax"
	"sort"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file finds a value in a text, however a program has quoted it. Each language and version has
// its own escapes, and logs quote what is quoted already. So the search decodes the text as it goes,
// instead of listing the forms of each value.

// A text can contain a short Secret value by coincidence. So values shorter than minAnywhere bytes
// are redacted only as whole words, and values shorter than minWord bytes not at all.
const minWord, minAnywhere = 3, 8

// minBeginning is the minimum length in bytes at which a mere prefix of a Secret value is redacted
// too. Messages often truncate long values. Before an ellipsis, a shorter prefix is enough.
const minBeginning = 64

// normalize returns a value without the differences that quoting and wrapping cause: it drops
// backslashes, and shortens each run of quotes or of white space to one byte.
func normalize(value string) string {
	var normal []byte
	var last byte
	for i := range len(value) {
		if b, counts := normalizeByte(last, value[i]); counts {
			normal, last = append(normal, b), b
		}
	}
	return string(normal)
}

// normalizeByte returns the byte that normalize writes for b after last, or false if it writes none.
func normalizeByte(last, b byte) (byte, bool) {
	switch b {
	case '"', '\'':
		return '"', last != '"'
	case ' ', '\t', '\n', '\r':
		return ' ', last != ' '
	}
	return b, b != '\\'
}

// maxIgnored limits the bytes in a row that a search skips, so that a long run of quotes stays cheap.
const maxIgnored = 128

// search looks for a value that begins at text[start].
type search struct {
	text  string
	start int
	// needsWholeValue means that the beginning of a value is not enough.
	needsWholeValue bool
	// end is the offset after the longest value so far, or 0.
	end int
	// followed are the readings that have reached an escape sequence. Different choices can lead to
	// the same reading, and following each would take exponential time.
	followed sets.Set[readingID]
}

// reading is one way to decode the text from the start of a search up to an offset.
type reading struct {
	offset int
	// candidates are the normalized values that begin with the decoded text. They are sorted.
	candidates []string
	// length and last are the length and the last byte of that beginning. ignored counts the bytes
	// that were skipped after it.
	length, ignored int
	last            byte
}

// readingID is the comparable form of a reading.
type readingID struct {
	offset, length int
	first          *string // of the candidates
}

// endOfValue returns the offset after the longest value that begins at text[start]. It returns 0 if
// none begins there.
func (r *Redactor) endOfValue(text string, start int) int {
	s := search{text: text, start: start, needsWholeValue: r.needsWholeValues}
	s.follow(reading{offset: start, candidates: r.values})
	return s.end
}

// follow continues a reading while it has candidates. It follows each meaning of an escape sequence,
// and also reads it literally, because a value can contain "%20".
func (s *search) follow(r reading) {
	for len(r.candidates) > 0 && r.offset < len(s.text) {
		sequence, meanings := escapeAt(s.text[r.offset:])
		if sequence != "" && !s.isNew(r) {
			return
		}
		for _, meaning := range meanings {
			s.follow(s.read(r, meaning, len(sequence)))
		}
		r = s.read(r, s.text[r.offset:r.offset+1], 1)
	}
}

// isNew reports whether the search sees a reading for the first time.
func (s *search) isNew(r reading) bool {
	id := readingID{r.offset, r.length, &r.candidates[0]}
	if s.followed.Has(id) {
		return false
	}
	if s.followed == nil { // most searches end at their first byte
		s.followed = sets.New[readingID]()
	}
	s.followed.Insert(id)
	return true
}

// read returns a reading after width more bytes of the text, which mean decoded. It records the
// value that they complete, if any.
func (s *search) read(r reading, decoded string, width int) reading {
	r.offset += width
	for i := range len(decoded) {
		r.ignored++
		if b, counts := normalizeByte(r.last, decoded[i]); counts {
			r.candidates = withByteAt(r.candidates, r.length, b)
			r.length, r.last, r.ignored = r.length+1, b, 0
		}
	}
	if r.length == 0 || r.ignored > maxIgnored { // no normalized value begins with a skipped byte
		r.candidates = nil
	}
	if len(r.candidates) > 0 && r.length >= minWord {
		s.end = max(s.end, s.endOf(r))
	}
	return r
}

// endOf returns the offset after a reading if it is enough of a value to be redacted, or else 0.
func (s *search) endOf(r reading) int {
	isLong := r.length >= minAnywhere
	if !isLong && splitsWord(s.text, s.start) {
		return 0
	}
	for _, ellipsis := range []string{"...", "…"} {
		if !s.needsWholeValue && strings.HasPrefix(s.text[r.offset:], ellipsis) {
			return r.offset + len(ellipsis)
		}
	}
	isValue := len(r.candidates[0]) == r.length && (isLong || !splitsWord(s.text, r.offset))
	isLongBeginning := !s.needsWholeValue && r.length >= minBeginning
	if r.ignored == 0 && (isValue || isLongBeginning) {
		return r.offset
	}
	return 0
}

// withByteAt returns the texts whose byte at offset is b. It uses binary search, so the texts must
// be sorted, and be equal before that offset.
func withByteAt(texts []string, offset int, b byte) []string {
	from := sort.Search(len(texts), func(i int) bool { return len(texts[i]) > offset && texts[i][offset] >= b })
	texts = texts[from:]
	return texts[:sort.Search(len(texts), func(i int) bool { return texts[i][offset] > b })]
}

// splitsWord reports whether an offset of a text is between two characters of a word. An escape
// sequence such as \n or %3D is not a part of the next word.
func splitsWord(text string, offset int) bool {
	if offset == 0 || offset == len(text) || endsInEscape(text[:offset]) {
		return false
	}
	return syntax.IsWordChar(rune(text[offset-1])) && syntax.IsWordChar(rune(text[offset]))
}

// endsInEscape reports whether a text ends in an escape sequence.
func endsInEscape(text string) bool {
	for start := max(len(text)-len(`\u0000`), 0); start < len(text); start++ {
		if sequence, _ := escapeAt(text[start:]); sequence == text[start:] {
			return true
		}
	}
	return false
}

// escape matches an escape sequence at the beginning of a text.
var escape = regexp.MustCompile(strings.ReplaceAll(`^(?:`+
	`\\u[dD][89abAB]HEX{2}\\+uHEX{4}|`+ // a surrogate pair in JSON
	`\\(?:[abfnrtv]|[0-3][0-7]{2}|xHEX{2}|uHEX{4}|UHEX{8})|`+ // a string of JSON, Go, Python or YAML
	`%HEX{2}|\+|`+ // a URL
	`&#?\w{2,8};|`+ // HTML
	`~[01])`, // the path of a JSON patch
	"HEX", "[[:xdigit:]]"))

// escapeAt returns the escape sequence with which a text begins, and what it can mean. The text must
// not be empty.
func escapeAt(text string) (sequence string, meanings []string) {
	if strings.IndexByte(`\%+&~`, text[0]) < 0 { // the regular expression is slow
		return "", nil
	}
	const maxLength = 32
	sequence = escape.FindString(text[:min(len(text), maxLength)])
	switch {
	case sequence == "":
		return "", nil
	case sequence == "+":
		return sequence, []string{" "}
	case sequence == "~0":
		return sequence, []string{"~"}
	case sequence == "~1":
		return sequence, []string{"/"}
	case sequence[0] == '%':
		return sequence, []string{string([]byte{byte(parseHex(sequence[1:]))})}
	case sequence[0] == '\\':
		return sequence, unquote(sequence)
	case html.UnescapeString(sequence) != sequence:
		return sequence, []string{html.UnescapeString(sequence)}
	}
	return "", nil
}

// unquote returns what an escape sequence with a backslash can mean.
func unquote(sequence string) []string {
	if strings.Count(sequence, "u") == 2 {
		high, low := parseHex(sequence[2:6]), parseHex(sequence[len(sequence)-4:])
		return []string{string(utf16.DecodeRune(high, low))}
	}
	r, isRune, _, err := strconv.UnquoteChar(sequence, 0)
	switch {
	case err != nil:
		return nil
	case isRune || r < utf8.RuneSelf:
		return []string{string(r)}
	}
	return []string{string([]byte{byte(r)}), string(r)} // \xe4 is a byte in Go, and ä in Python
}

func parseHex(digits string) rune {
	number, _ := strconv.ParseUint(digits, 16, 16) // escape has checked the digits
	return rune(number)
}

// findBase64 returns the parts of a text that may be base64, and are long enough for a value with
// other bytes around it. A regular expression would be several times slower.
func findBase64(text string) (spans []span) {
	const minLength = 10
	for start := 0; start < len(text); start++ {
		end := start
		for end < len(text) && isInBase64(text[end]) {
			end++
		}
		if end-start >= minLength {
			spans = append(spans, span{start, len(text) - len(strings.TrimLeft(text[end:], "="))})
		}
		start = end
	}
	return spans
}

func isInBase64(b byte) bool { return (syntax.IsWordChar(rune(b)) && b != '_') || b == '+' || b == '/' }

// decodings returns what a result of findBase64 can mean. It need not begin with a group of four
// characters, because a word or a path can stand before it.
func decodings(encoded string) (all []string) {
	for start := range 4 {
		decoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded[start:], "=")) // it may be cut
		all = append(all, string(decoded))
	}
	return all
}
