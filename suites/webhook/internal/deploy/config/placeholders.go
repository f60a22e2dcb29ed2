package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// This file handles placeholders such as ${port}. ${env:NAME} keeps a credential out of gatehouse.yaml.

var (
	variablePattern = regexp.MustCompile(`^env:[A-Za-z_]\w*$`)
	// variableName matches the usual name of an environment variable.
	variableName = regexp.MustCompile(`^[A-Z_][A-Z_0-9]*$`)
)

// Placeholders returns the names that Run may contain as ${NAME}.
func Placeholders() []string { return []string{"certDir", "configDir", "kubeconfig", "port"} }

func isPlaceholder(name string) bool {
	return slices.Contains(Placeholders(), name) || variablePattern.MatchString(name)
}

func placeholder(name string) string { return "${" + name + "}" }

// Reference returns the placeholder for an environment variable.
func Reference(variable string) string { return placeholder("env:" + variable) }

// namesIn returns each NAME that a text has as ${NAME}.
func namesIn(text string) (names []string) {
	tree.ReplaceReferences(text, false, func(name string) string {
		names = append(names, name)
		return ""
	})
	return names
}

// placeholders reports unknown placeholders.
func (c *checker) placeholders(n *tree.Node) {
	for _, name := range slices.DeleteFunc(namesIn(n.Text), isPlaceholder) {
		const orLiteral = "; for a literal ${, write $${"
		advice := tree.Suggest(name, Placeholders())
		switch {
		case tree.DidYouMean(name, Placeholders()) != "":
		case variableName.MatchString(name):
			advice = "for an environment variable, write " + Reference(name) + orLiteral
		default:
			advice += orLiteral
		}
		c.problems.Addf(n, "unknown placeholder ${%s}: %s", name, advice)
	}
}

// ForFile returns an argument of the command line as gatehouse.yaml must have it. On the command line,
// a ${NAME} that is not a placeholder is text for the program, such as a variable of a shell.
func ForFile(argument string) string {
	return tree.ReplaceReferences(argument, false, func(name string) string {
		if isPlaceholder(name) {
			return placeholder(name)
		}
		return tree.Escape(placeholder(name))
	})
}

// Expand replaces the placeholders in a text, and each $${ by ${. It keeps placeholders that have no value.
func Expand(text string, values map[string]string) string {
	return tree.ReplaceReferences(text, true, func(name string) string {
		if value, ok := values[name]; ok {
			return value
		}
		return placeholder(name)
	})
}

// Uses reports whether the command or a variable has the placeholder with a name, such as "port".
func (r Run) Uses(name string) bool {
	texts := slices.AppendSeq(slices.Concat(r.Command, r.Args), maps.Values(r.Env))
	return slices.ContainsFunc(texts, func(text string) bool { return slices.Contains(namesIn(text), name) })
}

// ExpandVariables replaces each ${env:NAME} by the value that lookup returns for NAME. It returns an
// error for each variable that is not set or empty, as a CI system leaves a missing secret. An image
// can be a stranger's, so it gets no variable.
func (r *Run) ExpandVariables(lookup func(name string) string) error {
	problems := map[string]error{}
	replace := func(written string) string {
		name, reference := strings.TrimPrefix(written, "env:"), placeholder(written)
		switch {
		case !variablePattern.MatchString(written):
			return reference
		case r.Image:
			problems[name] = fmt.Errorf("an image gets no variables of this machine: remove %s", reference)
			return reference
		case lookup(name) == "":
			problems[name] = fmt.Errorf("%s has no value: set the environment variable %s", reference, name)
		}
		return tree.Escape(lookup(name)) // Expand comes next
	}
	expand := func(text string) string { return tree.ReplaceReferences(text, false, replace) }
	for _, words := range [][]string{r.Command, r.Args} {
		for i, word := range words {
			words[i] = expand(word)
		}
	}
	for name, value := range r.Env {
		r.Env[name] = expand(value)
	}
	r.Dir = expand(r.Dir)
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		errs = append(errs, problems[name])
	}
	return errors.Join(errs...)
}
