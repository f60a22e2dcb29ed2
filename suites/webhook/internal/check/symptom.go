package check

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file tells different bugs apart if their findings have one key.

// symptom is how a bug shows, apart from the place of a crash. An empty text is not known, and
// matches any other.
type symptom struct {
	reason, exception, field string
	// values returns the values of the request, which the texts may quote. It is nil if all texts
	// are empty.
	values func() []string
}

func symptomOf(f Finding) (s symptom) {
	if f.Result == nil {
		return s
	}
	s.values = sync.OnceValue(func() []string { return valuesOf(f.Result, f.Input) })
	s.exception = withoutDumps(f.StackTraces.Exception())
	switch c := f.Result.FailedCall(); {
	case c == nil || c.Problem() == "" || f.Reason == "":
		s.reason = "message " + withoutDumps(f.Reason)
	case c.Err != nil: // one bug gives various network errors
		s.reason = fmt.Sprint("defect", f.Result.Defect)
	default: // f.Reason has only the start of the response
		s.reason = fmt.Sprint("status", c.Code, " ", string(c.Body))
	}
	// The key of a lost field names it, or joins several on purpose.
	if f.blamedField != "" && f.Check.Generalize == nil {
		s.field = f.blamedField
	}
	return s
}

// dump matches an innermost struct or map in a message, unless that is the whole message. It also
// matches a string as the value of a field.Error.
var dump = regexp.MustCompile(`(?s)(.)(\{[^{}]*\}|map\[[^][]*\])|(value: )"[^"]*"`)

// withoutDumps returns a message without the parts of objects that it prints.
func withoutDumps(message string) string {
	const maxDepth = 20
	for i := 0; i < maxDepth && dump.MatchString(message); i++ {
		message = dump.ReplaceAllString(message, "$1$3")
	}
	return message
}

// valuesOf returns the values in the objects of a request, in its setup and in its input.
func valuesOf(r *Result, in Input) []string {
	objects := append([]Object{r.Body, r.Old, r.Mutated}, r.Setup...)
	if in.Sample != nil {
		objects = append(objects, in.Object())
	}
	values := valuesIn(objects...)
	for _, c := range r.Calls {
		if c.Request != nil { // a name may be generated
			values.Insert(c.Request.Name, c.Request.UserInfo.Username)
		}
	}
	return sets.List(values.Delete(""))
}

// literal matches a uid, a hash, a word that begins with a digit, and one for an absent value.
var literal = regexp.MustCompile(`\b[0-9a-f]{8}[0-9a-f-]*\b|\b\d\w*|\b(null|nil|None)\b`)

// wordsOf returns the words of a text without the given values and without literals. They are
// sorted, because many webhooks list their errors in a random order.
func wordsOf(text string, values []string) []string {
	quoted := slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !strings.Contains(text, value) })
	slices.SortStableFunc(quoted, func(a, b string) int { return len(b) - len(a) })
	for _, value := range quoted {
		// A part of a word or of a field path, as in spec.tls, is not a value.
		if alone, err := regexp.Compile(`(^|[^\pL\pN.])` + regexp.QuoteMeta(value) + `($|[^\pL\pN])`); err == nil {
			text = alone.ReplaceAllString(text, "$1$2")
			text = alone.ReplaceAllString(text, "$1$2") // two neighbors share a separator
		}
	}
	return sets.List(sets.New(strings.FieldsFunc(literal.ReplaceAllString(text, ""), isSeparator)...))
}

func isSeparator(c rune) bool { return !unicode.In(c, unicode.L, unicode.N) }

// matches reports whether two symptoms differ only in the values of their requests. It ignores the
// values of both, because a name such as "store" can also be an ordinary word of a message.
func (s symptom) matches(other symptom) bool {
	match := func(a, b string) bool {
		if a == "" || b == "" || a == b {
			return true
		}
		values := slices.Concat(s.values(), other.values())
		return slices.Equal(wordsOf(a, values), wordsOf(b, values))
	}
	return match(s.field, other.field) && match(s.reason, other.reason) && match(s.exception, other.exception)
}

// checksum differs for symptoms that do not match.
func (s symptom) checksum() uint32 {
	var words []byte
	for _, text := range []string{s.reason, s.exception, s.field} {
		if text != "" {
			words = fmt.Appendln(words, wordsOf(text, s.values()))
		}
	}
	return crc32.ChecksumIEEE(words)
}

// crashSymptom returns the symptom of the call that got no valid response.
func (r *Result) crashSymptom() symptom {
	return symptomOf(Finding{Diagnostic: Diagnostic{Result: r, Reason: r.Problem}})
}

// crashSymptom is equal for the findings of all checks about one crash. It is empty if the message
// varies by itself.
func (f Finding) crashSymptom() symptom {
	if f.symptom.reason == "" {
		return symptom{}
	}
	return f.Result.crashSymptom()
}
