package secrets

import (
	"regexp"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file tells a webhook's words from Gatehouse's, in a sentence that has both. That matters only for
// a value that is a short name or number: the password "object" must be redacted where a webhook says
// it, but not in "the webhook denies the object".

// Hearing returns a Redactor that knows in which phrases some texts of a webhook have a value.
func (r Redactor) Hearing(texts ...string) Redactor {
	const maxPhrases = 1000
	heard := r.heard
	for _, text := range texts {
		r.findAll(text, func(text string, start, end int) bool {
			phrase := phraseAround(text, start, end)
			if heard.Len() >= maxPhrases { // from now on, redact the value in each phrase
				phrase = anyPhrase + text[start:end]
			}
			if isPlainName(text, start, end) && !heard.Has(phrase) {
				heard = heard.Union(sets.New(phrase))
			}
			return false
		})
	}
	r.heard = heard
	return r
}

// anyPhrase stands before a value in Redactor.heard if all its phrases count as heard.
const anyPhrase = "*"

// Sentence is like OwnText for a sentence that may quote a webhook, after a punctuation mark. It also
// redacts short names and numbers in the phrases that Hearing got.
func (r Redactor) Sentence(text string) string {
	return r.replace(text, func(text string, start, end int) bool {
		return isPlainName(text, start, end) && !r.heard.HasAny(phraseAround(text, start, end), anyPhrase+text[start:end])
	})
}

var (
	wordBefore = regexp.MustCompile(`\w+[- ]$`)
	wordAfter  = regexp.MustCompile(`^[- ]\w+`)
)

// phraseAround returns text[start:end] with the words beside it. A quote begins and ends at a punctuation
// mark or with a line, so these words are the same in the quote.
func phraseAround(text string, start, end int) string {
	const maxWord = 16
	before, after := text[max(start-maxWord, 0):start], text[end:min(end+maxWord, len(text))]
	return wordBefore.FindString(before) + text[start:end] + wordAfter.FindString(after)
}
