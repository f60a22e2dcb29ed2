package secrets

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file collects the credentials in the input of a run, so that a Redactor also finds them where
// they stand alone.

// findCredentials returns where a text has credentials, by their name or by their look.
func findCredentials(text string) []span { return append(findByName(text), findByLook(text)...) }

// InVariables returns the credentials in environment variables, which have the form NAME=VALUE.
func InVariables(variables ...string) (credentials []string) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		credentials = append(credentials, inSetting(name, value)...)
	}
	return credentials
}

// MayGrantAccess reports whether an environment variable has a credential, or the path of a file with one.
// Unlike for InVariables, its name is enough, unless the value is only a switch.
func MayGrantAccess(name, value string) bool {
	subject := wordsOf(name)
	if isLocation(value) {
		subject = strings.TrimSuffix(strings.TrimSuffix(subject, " file"), " path")
	}
	isNamed := hintOf(subject) >= hintWeak && !switchName.MatchString(subject) && !placeholder.MatchString(value)
	return isNamed || len(inSetting(name, value)) > 0
}

// InArguments returns the credentials in a command line.
func InArguments(words []string) (credentials []string) {
	for i := range words {
		credentials = append(credentials, inSetting(argumentAt(words, i))...)
	}
	return credentials
}

// InObjects returns the credentials in decoded JSON, such as those in the variables and the
// arguments of a container.
func InObjects[T any](objects ...T) (credentials []string) {
	for _, object := range objects {
		mapTexts("", object, unchanged, func(f textField) string {
			if f.isCredential() {
				credentials = append(credentials, f.text)
			}
			credentials = append(credentials, InText(f.text)...)
			return f.text
		})
	}
	return credentials
}

// argumentAt returns the name and the value of words[i]. It can have the form NAME=VALUE, or follow
// a flag. The value is always the end of the word.
func argumentAt(words []string, i int) (name, value string) {
	word := words[i]
	isAfterFlag := i > 0 && isBareFlag(words[i-1]) && !strings.HasPrefix(word, "-")
	if isAfterFlag && isCredential(words[i-1], word) {
		return words[i-1], word
	}
	name, value, _ = strings.Cut(word, "=")
	isName := !slices.ContainsFunc([]byte(name), func(b byte) bool { return !isInName(b) })
	switch {
	case isName && strings.Trim(value, "=") != "": // base64 can end in =
		return name, value
	case isAfterFlag:
		return words[i-1], word
	}
	return "", word
}

// isBareFlag reports whether a word is a flag without a value.
func isBareFlag(word string) bool {
	return strings.HasPrefix(word, "-") && word != "--" && !strings.ContainsAny(word, "= ")
}

// isConfidential reports whether the value of an argument or a variable is a credential. Unlike in
// other texts, it is enough that the value looks random.
func isConfidential(name, value string) bool {
	looksRandom := isRandom(value) && !location.MatchString(value) // a temporary directory has a random name
	return isCredential(name, value) || (looksRandom && hintOf(name) != hintPublic)
}

// inSetting returns the value of an argument or a variable if it is a credential, and the
// credentials inside it.
func inSetting(name, value string) []string {
	if isConfidential(name, value) {
		return append(InText(value), value)
	}
	return InText(value)
}

// InText returns the credentials inside a text, such as the password in a URL. The text may be in base64.
func InText(text string) (credentials []string) {
	for _, text := range []string{text, decodeText(text)} {
		for _, s := range findCredentials(text) {
			credentials = append(credentials, text[s.start:s.end])
		}
	}
	return credentials
}

// decodeText returns the text that a value in base64 contains, or "".
func decodeText(value string) string {
	decoded, err := base64.StdEncoding.DecodeString(value)
	if err != nil || len(decoded) < minAnywhere || !utf8.Valid(decoded) || !isText(string(decoded)) {
		return ""
	}
	return string(decoded)
}

// meaningsOf returns a credential, and what a program may decode from it.
func meaningsOf(credential string) []string {
	unescaped, _ := url.PathUnescape(credential)           // "" after an error
	unquoted, _ := strconv.Unquote(`"` + credential + `"`) // "" after an error
	decoded := decodeText(credential)
	meanings := []string{credential, unescaped, unquoted, decoded}
	for _, login := range []string{credential, decoded} {
		user, password, _ := strings.Cut(login, ":")
		if isPlain(user) && !strings.ContainsAny(password, " \n") && isPassword(password) {
			meanings = append(meanings, password)
		}
	}
	return sets.List(sets.New(meanings...).Delete(""))
}

// WithCredentials returns a Redactor that also redacts some credentials, such as those from
// [InVariables], and each other value that is a credential by its name or its look.
func (r Redactor) WithCredentials(credentials ...string) Redactor {
	var added Redactor
	for _, credential := range sets.List(sets.New(credentials...)) {
		for _, meaning := range meaningsOf(credential) {
			added.addCredential(meaning)
		}
	}
	r.findsCredentials, r.plainCredentials = true, r.plainCredentials.Clone()
	for _, value := range added.values {
		if _, isKnown := slices.BinarySearch(r.values, value); !isKnown && isPlain(value) {
			r.plainCredentials.Insert(value)
		}
	}
	r.values = slices.Concat(r.values, added.values)
	slices.Sort(r.values)
	r.values = slices.Compact(r.values)
	return r
}

// addCredential records the forms of a credential. Of a file with several lines, it skips the short
// ones and the BEGIN and END lines of PEM, which other files have too.
func (r *Redactor) addCredential(credential string) {
	r.addEncoded([]byte(credential))
	lines := strings.Split(strings.TrimSpace(credential), "\n")
	for _, line := range lines {
		line = strings.TrimSpace(line)
		isCommon := len(line) < minAnywhere || strings.HasPrefix(line, "-----")
		if len(lines) == 1 || !isCommon {
			r.addText(line)
		}
	}
}
