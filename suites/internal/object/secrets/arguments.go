package secrets

import "strings"

// Arguments returns a command line without its credentials. As in [Redactor.OwnText], a short
// lowercase name stays, unless its flag says that it is a credential.
func (r Redactor) Arguments(words []string) []string {
	return r.ReplaceInArguments(words, func(string, string) string { return mark })
}

// ReplaceInArguments is like [Redactor.Arguments], but it replaces each credential by the result of
// replace. name is the flag or the variable whose whole value is the credential, or "".
func (r Redactor) ReplaceInArguments(words []string, replace func(name, credential string) string) (all []string) {
	for i, word := range words {
		name, value := argumentAt(words, i)
		if isConfidential(name, value) {
			all = append(all, strings.TrimSuffix(word, value)+replace(name, value))
			continue
		}
		all = append(all, replaceSpans(word, r.findAll(word, isPlainName), func(credential string) string {
			if credential == value {
				return replace(name, credential)
			}
			return replace("", credential)
		}))
	}
	return all
}
