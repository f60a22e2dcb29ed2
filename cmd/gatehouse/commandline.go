package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commandLine returns the command line that runs a command again with the same arguments and flags,
// except the named flags.
func commandLine(command *cobra.Command, args []string, except ...string) []string {
	return slices.Concat(strings.Fields(command.CommandPath()), flagArguments(command.Flags(), except...), args)
}

// flagArguments returns arguments that set the same flags again, except the named flags.
func flagArguments(set *pflag.FlagSet, except ...string) []string {
	var args []string
	set.Visit(func(f *pflag.Flag) {
		if slices.Contains(except, f.Name) {
			return
		}
		if f.Value.String() == f.NoOptDefVal && f.Value.Type() == "bool" {
			args = append(args, "--"+f.Name)
			return
		}
		values := []string{f.Value.String()}
		if several, ok := f.Value.(pflag.SliceValue); ok {
			values = several.GetSlice()
		}
		for _, value := range values {
			args = append(args, "--"+f.Name+"="+value)
		}
	})
	return args
}
