package manifest

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

// The errors of YAML libraries quote the text that they cannot parse, which may be the value of a
// Secret. So these errors are never shown. They only select one of the fixed messages below.

// errorPattern maps one kind of error of a YAML library to the message that Gatehouse shows
// instead.
type errorPattern struct {
	// pattern is a regular expression for a part of the library's message.
	pattern *regexp.Regexp
	message string
}

var syntaxErrorPatterns = sync.OnceValue(func() []errorPattern {
	like := regexp.MustCompile
	return []errorPattern{
		{like(`unknown anchor|alphabetic or numeric`), "a value that begins with * or & needs quotes"},
		{like(`(invalid|unsupported) map key`), "a key is not a string: put a value that begins with { in quotes, or render the template"},
		{like(`cannot decode|!!binary|\btag\b`), "a YAML tag is invalid: a value that begins with ! needs quotes"},
		{like(`tab character`), "the indentation has a tab: use spaces"},
		{like(`cannot start any token`), "the indentation has a tab, or a value that begins with @, % or ` needs quotes"},
		{like(`not allowed in this context`), `the indentation is wrong, or a value with ": " or "- " needs quotes`},
		{like(`expected ',' or '\]'`), `a list lacks "," or "]"`},
		{like(`expected ',' or '\}'`), `a mapping lacks "," or "}"`},
		{like(`expected ':'`), `a key lacks ": "`},
		{like(`expected (key|'-')`), "the indentation is wrong here or below, or text follows a closing quote"},
		{like(`expected node content`), "a value is missing, or needs quotes"},
		{like(`unexpected (end of stream|document indicator)`), "a quote is not closed"},
		{like(`escape|hexdecimal`), `a value in double quotes has an invalid escape: write \\ for a backslash`},
		{like(`UTF-|control characters|Unicode`), "the text has a control character, or is not UTF-8"},
		{like(`map merge`), "the value of << is not a mapping or a list of mappings"},
		{like(`unsupported value`), "JSON does not support infinity or NaN: the value needs quotes"},
		{like(`excessive aliasing`), "the values have too many aliases"},
		{like(`max depth`), tooDeep()},
		{like(``), "a value may need quotes"},
	}
})

var (
	errorLine = regexp.MustCompile(`^yaml: line (\d+): `)
	// parserError matches the errors of the library's parser, which counts lines from 0. Its scanner counts
	// them from 1.
	parserError   = regexp.MustCompile(`did not find expected (<|node content|'-' indicator|key|',' or)`)
	unknownAnchor = regexp.MustCompile(`unknown anchor '(.*)' referenced`)
)

// DescribeSyntax turns the error of a YAML library for text into a line number and a message for
// the user. The line counts from 1, and is 0 if it is unknown. The message never quotes text, which
// may contain a Secret.
func DescribeSyntax(text string, err error) (line int, message string) {
	if match := errorLine.FindStringSubmatch(err.Error()); match != nil {
		line, _ = strconv.Atoi(match[1])
	}
	if parserError.MatchString(err.Error()) {
		line++
	}
	if match := unknownAnchor.FindStringSubmatch(err.Error()); match != nil {
		before, _, _ := strings.Cut(text, "*"+match[1])
		line = strings.Count(before, "\n") + 1
	}
	lastLine := strings.Count(strings.TrimRightFunc(text, unicode.IsSpace), "\n") + 1
	matches := func(p errorPattern) bool { return p.pattern.MatchString(err.Error()) }
	i := slices.IndexFunc(syntaxErrorPatterns(), matches)
	return min(line, lastLine), "YAML syntax: " + syntaxErrorPatterns()[i].message
}
