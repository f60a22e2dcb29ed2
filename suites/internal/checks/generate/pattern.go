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
func matchesOf(pattern string) []string { return style{}.matches(pattern) }

// Matches returns strings that match a regular expression: the shortest ones, and others with its optional parts,
// with repetitions, with other characters of its classes, and last the longest ones.
func Matches(pattern string) (all []string) {
	for _, s := range []style{{}, {repeats: 1}, {repeats: 3, span: 1}, {repeats: 1, span: 2}, {repeats: 1, span: 3},
		{isLongest: true}} {
		for _, match := range s.matches(pattern) {
			if !slices.Contains(all, match) {
				all = append(all, match)
			}
		}
	}
	return all
}

// style says which of the strings that match a pattern to choose.
type style struct {
	// repeats is how often a part occurs that is optional or may repeat.
	repeats int
	// span is the number of the range in a class whose last character is used, or 0 for a plain character.
	span int
	// isLongest repeats each part as often as its upper bound allows.
	isLongest bool
}

func (s style) matches(pattern string) []string {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(s.stringsOf(tree), func(text string) bool { return !expression.MatchString(text) })
}

// stringsOf returns at least one string. Some may not match, because it ignores conditions such as \b.
func (s style) stringsOf(tree *syntax.Regexp) []string {
	repeated := func(times int) (all []string) {
		if times == 0 {
			return []string{""}
		}
		for _, part := range s.stringsOf(tree.Sub[0]) {
			all = append(all, strings.Repeat(part, min(times, maxValueSize/max(len(part), 1))))
		}
		return all
	}
	switch tree.Op {
	case syntax.OpLiteral:
		return []string{string(tree.Rune)}
	case syntax.OpCharClass:
		return []string{s.characterOf(tree.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"a"}
	case syntax.OpCapture:
		return repeated(1)
	case syntax.OpPlus:
		return repeated(max(s.repeats, 1))
	case syntax.OpStar:
		return repeated(s.repeats)
	case syntax.OpQuest:
		return repeated(min(s.repeats, 1))
	case syntax.OpRepeat:
		if tree.Max >= 0 && s.isLongest {
			return repeated(tree.Max)
		}
		if tree.Max >= 0 {
			return repeated(max(tree.Min, min(s.repeats, tree.Max)))
		}
		return repeated(max(tree.Min, s.repeats))
	case syntax.OpAlternate:
		var all []string
		for _, alternative := range tree.Sub {
			all = append(all, s.stringsOf(alternative)...)
		}
		return all[:min(len(all), maxMatches)]
	case syntax.OpConcat:
		all := []string{""}
		for _, part := range tree.Sub {
			all = concatenations(all, s.stringsOf(part))
		}
		return all
	default: // such as ^
		return []string{""}
	}
}

// concatenations returns the first strings that have one of the beginnings and one of the ends.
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

// characterOf returns a character of a class, which has the first and the last one of each range.
func (s style) characterOf(class []rune) string {
	if last := 2*s.span - 1; last > 0 && last < len(class) && class[last] >= ' ' && class[last] <= '~' {
		return string(class[last])
	}
	for _, preferred := range "a0A" {
		if (&syntax.Inst{Op: syntax.InstRune, Rune: class}).MatchRune(preferred) {
			return string(preferred)
		}
	}
	return string(class[:min(len(class), 1)])
}
