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
func matchesOf(pattern string) []string { return matches(pattern, false) }

// Matches returns short strings that match a regular expression, with and without its optional parts.
func Matches(pattern string) []string {
	return slices.Compact(append(matches(pattern, false), matches(pattern, true)...))
}

func matches(pattern string, hasOptional bool) []string {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(stringsOf(tree, hasOptional), func(s string) bool { return !expression.MatchString(s) })
}

// stringsOf returns at least one string. Some may not match, because it ignores conditions such as \b.
func stringsOf(tree *syntax.Regexp, hasOptional bool) []string {
	switch tree.Op {
	case syntax.OpLiteral:
		return []string{string(tree.Rune)}
	case syntax.OpCharClass:
		for _, preferred := range "a0A" {
			if class := (&syntax.Inst{Op: syntax.InstRune, Rune: tree.Rune}); class.MatchRune(preferred) {
				return []string{string(preferred)}
			}
		}
		return []string{string(tree.Rune[:min(len(tree.Rune), 1)])}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"a"}
	case syntax.OpCapture, syntax.OpPlus:
		return stringsOf(tree.Sub[0], hasOptional)
	case syntax.OpQuest, syntax.OpStar:
		if hasOptional {
			return stringsOf(tree.Sub[0], hasOptional)
		}
		return []string{""}
	case syntax.OpRepeat:
		return []string{strings.Repeat(stringsOf(tree.Sub[0], hasOptional)[0], tree.Min)}
	case syntax.OpAlternate:
		var all []string
		for _, alternative := range tree.Sub {
			all = append(all, stringsOf(alternative, hasOptional)...)
		}
		return all[:min(len(all), maxMatches)]
	case syntax.OpConcat:
		all := []string{""}
		for _, part := range tree.Sub {
			var longer []string
			for _, beginning := range all {
				for _, end := range stringsOf(part, hasOptional) {
					longer = append(longer, beginning+end)
				}
			}
			all = longer[:min(len(longer), maxMatches)]
		}
		return all
	default: // such as ^
		return []string{""}
	}
}
