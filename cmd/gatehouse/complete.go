package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
)

// completeOneOf completes a word from a fixed list.
func completeOneOf(list ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(list, cobra.ShellCompDirectiveNoFileComp)
}

// setCompletion sets how the value of a flag is completed.
func setCompletion(command *cobra.Command, flag string, with cobra.CompletionFunc) {
	if err := command.RegisterFlagCompletionFunc(flag, with); err != nil {
		panic(err) // a bug: the command has no such flag, or the flag already has a completion
	}
}

// completeFiles sets up shell completion for flags that take a path. files maps the name of a flag
// to the file extensions that it accepts. dirs are the names of flags that take a directory.
func completeFiles(command *cobra.Command, files map[string][]string, dirs ...string) {
	for flag, extensions := range files {
		setCompletion(command, flag, cobra.FixedCompletions(extensions, cobra.ShellCompDirectiveFilterFileExt))
	}
	for _, flag := range dirs {
		setCompletion(command, flag, cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
	}
}

// completeLabels completes the last label in a --labels expression, such as "must && ser".
func completeLabels(_ *cobra.Command, _ []string, filter string) ([]string, cobra.ShellCompDirective) {
	listed, err := format.BuiltinBehaviors()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	word := strings.LastIndexAny(filter, "&|!(), ") + 1
	return withPrefix(filter[:word], filter[word:], admission.Labels(listed)), cobra.ShellCompDirectiveNoFileComp
}

// completeFocus completes the area at the start of a case id.
func completeFocus(_ *cobra.Command, _ []string, focus string) ([]string, cobra.ShellCompDirective) {
	listed, err := format.BuiltinBehaviors()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	anchor := ""
	if strings.HasPrefix(focus, "^") {
		anchor = "^"
	}
	var areas []string
	for _, a := range listed.Areas {
		areas = append(areas, a.ID+"/")
	}
	return withPrefix(anchor, strings.TrimPrefix(focus, anchor), areas),
		cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// completeArea completes an area id.
func completeArea(_ *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
	listed, err := format.BuiltinBehaviors()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var found []string
	for _, a := range listed.Areas {
		if strings.HasPrefix(a.ID, word) {
			found = append(found, cobra.CompletionWithDesc(a.ID, a.Title))
		}
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}

// completeBehavior completes a behavior id as the first argument.
func completeBehavior(_ *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	listed, err := format.BuiltinBehaviors()
	switch {
	case err != nil:
		return nil, cobra.ShellCompDirectiveError
	case len(args) > 0:
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var found []string
	for _, b := range listed.Behaviors {
		if strings.HasPrefix(b.ID, word) {
			found = append(found, cobra.CompletionWithDesc(b.ID, b.Statement))
		}
	}
	for _, rule := range rulesWithPrefix(listed, word) {
		found = append(found, cobra.CompletionWithDesc(rule.ID, rule.Statement))
	}
	return found, cobra.ShellCompDirectiveNoFileComp
}

// withPrefix returns the entries of known that start with word. It prepends before to each of them.
func withPrefix(before, word string, known []string) []string {
	var found []string
	for _, k := range known {
		if strings.HasPrefix(k, word) {
			found = append(found, before+k)
		}
	}
	return found
}
