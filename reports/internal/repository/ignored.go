package repository

import (
	"os"
	"path"
	"strings"
)

// This file reads .gitignore files as gitignore(5) describes them. It cannot ask git, which is missing
// in the image of Gatehouse, and rejects the checkout of many container jobs.

// canCommit reports whether a file is outside of submodules, and no .gitignore excludes it or one of its
// directories. Code scanning cannot show other files, such as the output of a compiler.
func canCommit(repository *os.Root, file string) bool {
	names := strings.Split(file, "/")
	var patterns []pattern
	for depth := range names {
		directory := path.Join(names[:depth]...)
		if _, err := repository.Lstat(path.Join(directory, ".git")); err == nil && depth > 0 {
			return false
		}
		text, _ := repository.ReadFile(path.Join(directory, ".gitignore")) // most directories have none
		patterns = append(patterns, parsePatterns(string(text), depth)...)
		isDirectory, isIgnored := depth < len(names)-1, false
		for _, p := range patterns { // the last match decides
			if (isDirectory || !p.needsDirectory) && matches(p.names, names[p.depth:depth+1]) {
				isIgnored = !p.isNegated
			}
		}
		if isIgnored {
			return false
		}
	}
	return true
}

// pattern is a line of a .gitignore that lies depth directories below the root.
type pattern struct {
	depth                     int
	names                     []string
	isNegated, needsDirectory bool
}

func parsePatterns(text string, depth int) (patterns []pattern) {
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		line, isNegated := strings.CutPrefix(strings.TrimRight(line, " \r\n"), "!")
		line, needsDirectory := strings.CutSuffix(strings.ReplaceAll(line, "[!", "[^"), "/")
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		if strings.HasSuffix(line, "/**") { // it matches what is inside, but not the directory itself
			line += "/*"
		}
		names := strings.Split(strings.TrimPrefix(line, "/"), "/")
		patterns = append(patterns, pattern{depth, names, isNegated, needsDirectory})
	}
	return patterns
}

// matches reports whether the names in a path match those of a pattern, where ** stands for any number
// of names. A recursive search would take exponential time for a stranger's pattern.
func matches(pattern, names []string) bool {
	// fits[i] means that the pattern so far matches names[:i].
	fits := make([]bool, len(names)+1)
	fits[0] = true
	for _, glob := range pattern {
		next := make([]bool, len(fits))
		next[0] = glob == "**" && fits[0]
		for i, name := range names {
			if glob == "**" {
				next[i+1] = next[i] || fits[i+1]
			} else if fits[i] {
				next[i+1], _ = path.Match(glob, name) // an invalid pattern matches nothing
			}
		}
		fits = next
	}
	return fits[len(names)]
}
