package secrets

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// This file finds the credentials in a text that follow their name: in a file with settings, in a
// command line, in the query of a URL, or in a log.

// setting is a name with a value in a text.
type setting struct {
	name  string
	value span
	// mayBeProse means that the text may be a sentence, such as "invalid token: expired".
	mayBeProse bool
}

// findByName returns where a text has values whose names say that they are credentials.
func findByName(text string) (spans []span) {
	for start := 0; start < len(text); {
		end := start
		for end < len(text) && isInName(text[end]) {
			end++
		}
		if s, ok := settingAt(text, span{start, end}); ok && s.isCredential(text) {
			spans, end = append(spans, s.value), s.value.end
		}
		start = end + 1
	}
	return spans
}

func isInName(b byte) bool { return syntax.IsWordChar(rune(b)) || b == '-' || b == '.' }

// isCredential reports whether the value of a setting in a text is a credential.
func (s setting) isCredential(text string) bool {
	value := text[s.value.start:s.value.end]
	return isCredential(s.name, value) && !(s.mayBeProse && isPlain(strings.TrimRight(value, ":")))
}

var (
	// separator matches what stands between a name and its value. Its groups are:
	//   - the quote that ends the name
	//   - the field "value", if the name is that of a variable in a container
	//   - the operator, which is ">" in XML, and a comma or a dash between the items of a list
	//   - the quote that begins the value
	separator = regexp.MustCompile(`^(\\*["'])?(,?\s*\\*["']?[vV]alue\\*["']?)?` +
		`([ \t]*(?:=>|[=:])[ \t]*|>|, ?|\n *- | )(\\*["'])?`)
	// bareValue matches a value without quotes, up to the next setting if the text has several. It
	// leaves out the brackets and the punctuation around the setting, but not those of a placeholder.
	bareValue = regexp.MustCompile(`^((?:\[redacted\]|\$\(\S*?\)|\$\{\S*?\}|[^\s"'\\])*?)` +
		`(?:[,;&][\w.-]+[=:]|[.,;)\]}]*(?:[\s"'\\]|</|$))`)
	// code matches the beginning of an expression, as in the source line of a stack trace.
	code = regexp.MustCompile(`^([A-Za-z_][A-Za-z_.]*[(\[]|[a-z_]+(\.[A-Za-z_]+)+$|[=:\[{(])`)
)

// maxSetting limits how many bytes after a name are read, so that a long line stays cheap.
const maxSetting = 4096

// settingAt returns the setting with a name, if the name has a value and may be that of a credential.
func settingAt(text string, at span) (_ setting, ok bool) {
	name, rest := text[at.start:at.end], text[at.end:min(at.end+maxSetting, len(text))]
	if name == "" || rest == "" || !mayNameCredential(name) {
		return setting{}, false
	}
	parts := separator.FindStringSubmatch(rest)
	if parts == nil {
		return setting{}, false
	}
	hasQuotedName, isVariable := parts[1] != "", parts[2] != ""
	operator, quote, before := parts[3], parts[4], text[:at.start]
	rest, start := rest[len(parts[0]):], at.end+len(parts[0])
	length := lengthOfValue(rest, quote)
	s, isFlag := setting{name: name, value: span{start, start + length}}, name[0] == '-'
	if quote == "" && !isFlag && code.MatchString(rest[:length]) {
		return s, false
	}
	s.name = prefixAt(before) + name
	switch strings.TrimSpace(operator) {
	case "": // --token VALUE, or a sentence about that flag
		s.mayBeProse = true
		return s, isFlag && !strings.HasPrefix(rest, "-")
	case ",", "-": // [--token, VALUE]
		s.mayBeProse = quote == "" && !endsItem(rest[length:])
		return s, isFlag && !strings.HasPrefix(rest, "-")
	case ">":
		return s, strings.HasSuffix(before, "<") && strings.HasPrefix(rest[length:], "</")
	case ":":
		isWholeItem := startsItem(before) && endsItem(rest[length:])
		s.mayBeProse = quote == "" && !isVariable && !isWholeItem
		if quote == "" && operator == ":" && !isVariable { // a struct of Go, but also an image or HOST:PORT
			return s, !hasQuotedName && hintOf(s.name) == hintStrong
		}
		return s, quote != "" || !hasQuotedName // a number in JSON cannot be replaced
	default:
		return s, true
	}
}

// prefixAt returns the prefix of a name such as checksum/secret with which a text ends, or "".
func prefixAt(before string) string {
	if !strings.HasSuffix(before, "/") {
		return ""
	}
	start := len(before) - 1
	for start > 0 && isInName(before[start-1]) {
		start--
	}
	return before[start:]
}

// lengthOfValue returns the length of the value with which a text begins. quote is what has opened
// the value, with its backslashes, or "".
func lengthOfValue(text, quote string) int {
	if quote == "" {
		return len(bareValue.FindStringSubmatch(text)[1])
	}
	line, _, _ := strings.Cut(text, "\n")
	for i := range len(line) {
		if strings.HasPrefix(line[i:], quote) && !strings.HasSuffix(line[:i], `\`) {
			return i
		}
	}
	return 0 // the quote ends a text, as in "enter a password:"
}

// startsItem reports whether a line, or an item of a list or a map in YAML, starts after a text.
func startsItem(before string) bool {
	before = strings.TrimRight(before, " \t-")
	return before == "" || strings.ContainsAny(before[len(before)-1:], "\n{,")
}

// endsItem reports whether a line, or an item of a list or a map in YAML, ends before a text.
func endsItem(after string) bool {
	after = strings.TrimLeft(after, " \t\r")
	return after == "" || strings.ContainsAny(after[:1], "\n}],")
}
