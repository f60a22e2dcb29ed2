package manifest

import (
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// This file splits input into documents in the same way as apimachinery's YAMLOrJSONDecoder, which
// kubectl uses. That decoder cannot be used here, because it reports no positions and stops at the
// first error. FuzzParse checks that both agree.

// splitter collects the documents of a file.
type splitter struct {
	file      string
	documents []*document
	line      int             // the line number of the next unread byte
	preamble  strings.Builder // the comments and separators before the next document
}

// Text returns the content of a file in UTF-8, without a byte order mark. The file is in UTF-16 if
// such a mark says so. Invalid bytes become U+FFFD.
func Text(data []byte) string {
	text, _, _ := transform.Bytes(textunicode.BOMOverride(textunicode.UTF8.NewDecoder()), data) // it cannot fail
	return string(text)
}

// split returns the documents of a file that have content.
func split(file string, data []byte) []*document {
	const peeked = 4096 // the number of bytes that kubectl reads to detect JSON
	s, rest := &splitter{file: file, line: 1}, Text(data)
	if utilyaml.IsJSONBuffer([]byte(rest[:min(len(rest), peeked)])) {
		rest = s.addJSON(rest)
	}
	s.addYAML(rest)
	return s.documents
}

// addJSON adds a document for each value of a JSON stream. If the first or the second value is not
// valid JSON, kubectl falls back to YAML, so addJSON returns the text from that value on.
func (s *splitter) addJSON(text string) (rest string) {
	decoder := json.NewDecoder(strings.NewReader(text))
	for count := 0; ; count++ {
		start := decoder.InputOffset()
		err := decoder.Decode(new(json.RawMessage))
		if err == nil {
			s.add(text[start:decoder.InputOffset()], syntaxJSON)
			continue
		}
		if errors.Is(err, io.EOF) {
			return ""
		}
		rest = strings.TrimLeftFunc(text[start:], func(r rune) bool { return r != '\n' && unicode.IsSpace(r) })
		// kubectl does not fall back to YAML after two JSON values, or if it cannot decode the next
		// character, for which it needs four bytes.
		if count > 1 || len(rest) < utf8.UTFMax || strings.HasPrefix(rest, "\ufffd") {
			s.add(text[start:], syntaxJSON)
			return ""
		}
		if rest[0] == '\n' {
			s.line++
		}
		return strings.TrimPrefix(rest, "\n")
	}
}

// addYAML adds the parts of a text between its "---" lines.
func (s *splitter) addYAML(text string) {
	var part strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(text, "\r\n", "\n")) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		rest, isSeparator := strings.CutPrefix(line, "---")
		rest = strings.TrimSpace(rest)
		isValid := rest == "" || rest[0] == '#'
		if !isSeparator || (isValid && part.Len() == 0) {
			part.WriteString(line)
			continue
		}
		s.add(part.String(), syntaxYAML)
		part.Reset()
		if isValid {
			s.line++
		} else {
			s.add(line, syntaxSeparator)
		}
	}
	s.add(part.String(), syntaxYAML)
}

// preamble matches blank lines, separators, and comments with printable characters.
var preamble = regexp.MustCompile(`^(?:(?:---|(?:--- )? *(?:#[\t\pL\pM\pN\pP\pS\p{Zs}]*)?)\r?\n)*`)

// add adds the next part of the file, unless it has no content.
func (s *splitter) add(text string, written syntax) {
	comments := preamble.FindString(text)
	s.preamble.WriteString(comments)
	if comments != text || written == syntaxJSON {
		s.documents = append(s.documents, &document{
			file: s.file, number: len(s.documents) + 1, text: text, syntax: written, preamble: s.preamble.String(),
			line: s.line, firstContent: s.line + strings.Count(comments, "\n"),
		})
		s.preamble.Reset()
	}
	s.line += strings.Count(text, "\n")
}
