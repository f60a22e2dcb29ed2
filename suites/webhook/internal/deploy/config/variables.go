package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// This file handles the placeholder ${env:NAME}, which keeps a credential out of gatehouse.yaml.

var (
	variablePattern = regexp.MustCompile(`\$\{env:([A-Za-z_]\w*)\}`)
	// variableName matches the usual name of an environment variable.
	variableName = regexp.MustCompile(`^[A-Z_][A-Z_0-9]*$`)
)

// Reference returns the placeholder for an environment variable.
func Reference(variable string) string { return "${env:" + variable + "}" }

// ExpandVariables replaces each ${env:NAME} by the value that lookup returns for NAME. It returns an
// error for each variable that is not set or empty, as a CI system leaves a missing secret. An image
// can be a stranger's, so it gets no variable.
func (r *Run) ExpandVariables(lookup func(name string) string) error {
	problems := map[string]error{}
	replace := func(reference string) string {
		name := variablePattern.FindStringSubmatch(reference)[1]
		switch {
		case r.Image:
			problems[name] = fmt.Errorf("an image gets no variables of this machine: remove %s", reference)
			return reference
		case lookup(name) == "":
			problems[name] = fmt.Errorf("%s has no value: set the environment variable %s", reference, name)
		}
		return lookup(name)
	}
	expand := func(text string) string { return variablePattern.ReplaceAllStringFunc(text, replace) }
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
