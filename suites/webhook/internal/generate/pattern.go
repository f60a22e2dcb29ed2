package generate

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// maxMatches limits the strings that matchesOf returns.
const maxMatches = 6

// matchesOf returns short strings that match a regular expression: one for each of its alternatives.
func matchesOf(pattern string) []string {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(stringsOf(tree), func(text string) bool { return !expression.MatchString(text) })
}

// stringsOf returns at least one candidate string for a parsed regular expression. Some candidates
// may not match, because it ignores assertions such as \b.
func stringsOf(tree *syntax.Regexp) []string {
	repeated := func(times int) (all []string) {
		if times == 0 {
			return []string{""}
		}
		for _, part := range stringsOf(tree.Sub[0]) {
			all = append(all, strings.Repeat(part, min(times, maxValueSize/max(len(part), 1))))
		}
		return all
	}
	switch tree.Op {
	case syntax.OpLiteral:
		return []string{string(tree.Rune)}
	case syntax.OpCharClass:
		return []string{characterOf(tree.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"a"}
	case syntax.OpCapture, syntax.OpPlus:
		return repeated(1)
	case syntax.OpRepeat:
		return repeated(tree.Min)
	case syntax.OpAlternate:
		var all []string
		for _, alternative := range tree.Sub {
			all = append(all, stringsOf(alternative)...)
		}
		return all[:min(len(all), maxMatches)]
	case syntax.OpConcat:
		all := []string{""}
		for _, part := range tree.Sub {
			all = concatenations(all, stringsOf(part))
		}
		return all
	default: // such as ^, and optional parts
		return []string{""}
	}
}

// concatenations returns up to maxMatches strings that consist of one of the beginnings followed by
// one of the ends.
func concatenations(beginnings, ends []string) (all []string) {
	for _, beginning := range beginnings {
		for _, end := range ends[:min(len(ends), maxMatches-len(all))] {
			if len(beginning) > maxValueSize { // it is too long anyway
				end = ""
			}
			all = append(all, beginning+end)
		}
	}
	return all
}

// characterOf returns a character from a character class, preferably a, 0 or A. class holds pairs
// of runes: the first and the last of each range.
func characterOf(class []rune) string {
	for _, preferred := range "a0A" {
		if (&syntax.Inst{Op: syntax.InstRune, Rune: class}).MatchRune(preferred) {
			return string(preferred)
		}
	}
	return string(class[:min(len(class), 1)])
}
