package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// flagGroup is a group of flags that the help lists under a title. names is separated by spaces.
type flagGroup struct{ title, names string }

func flagGroups() []flagGroup {
	return []flagGroup{
		{"Flags to Select What Runs", "focus skip labels shard inputs dry-run"},
		{"Flags for the API Server", "target assets kubernetes-version emulated-version feature-gates"},
		{"Flags for an Existing Cluster", "kubeconfig context webhook-address namespace-label long-waits yes"},
		{"Flags for the Verdict and the Reports",
			"strict baseline write-baseline all explain out output junit-flavor junit-prefix"},
		{"Flags for Limits", "max-memory max-cpu-time"},
	}
}

// groupFlags makes the help of a command list its flags under the titles of flagGroups. Call it
// after all flags and subcommands are added.
func groupFlags(command *cobra.Command) {
	const list = "{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}"
	command.InitDefaultHelpFlag()
	output.ShortenSwitches(command.Flags())
	rest := pflag.NewFlagSet("", pflag.ContinueOnError)
	groups, sets := flagGroups(), map[string]*pflag.FlagSet{"": rest}
	for _, group := range groups {
		sets[group.title] = pflag.NewFlagSet("", pflag.ContinueOnError)
	}
	command.LocalFlags().VisitAll(func(f *pflag.Flag) {
		hasFlag := func(g flagGroup) bool { return slices.Contains(strings.Fields(g.names), f.Name) }
		if i := slices.IndexFunc(groups, hasFlag); i >= 0 {
			sets[groups[i].title].AddFlag(f)
		} else {
			rest.AddFlag(f)
		}
	})
	text := rest.FlagUsages()
	for _, group := range groups {
		if sets[group.title].HasAvailableFlags() {
			text += "\n" + group.title + ":\n" + sets[group.title].FlagUsages()
		}
	}
	usual := new(cobra.Command).UsageTemplate()
	command.SetUsageTemplate(strings.Replace(usual, list, strings.TrimRight(text, "\n"), 1))
	for _, sub := range command.Commands() {
		sub.SetUsageTemplate(usual) // otherwise it would inherit its parent's list of flags
	}
}
