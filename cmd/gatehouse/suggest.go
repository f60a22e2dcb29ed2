package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// groupCommand makes a command print its help when it is called without a subcommand, and return an
// error for an unknown subcommand.
func groupCommand(command *cobra.Command) *cobra.Command {
	command.Args = func(command *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		var known []string
		for _, sub := range command.Commands() {
			known = append(known, sub.Name())
		}
		return usageError("unknown command %q%s", command.CommandPath()+" "+args[0], tree.DidYouMean(args[0], known))
	}
	command.RunE = func(command *cobra.Command, _ []string) error { return command.Help() }
	return command
}

// flagError improves the errors of the flag parser. For an unknown flag, it suggests the most
// similar one. For --image=NAME, it explains that the flag takes no image name.
func flagError(command *cobra.Command, err error) error {
	if invalid, found := errors.AsType[*pflag.InvalidValueError](err); found && invalid.GetFlag().Name == "image" {
		return errors.New(imageHasNoName)
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	var known []string
	command.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, "--"+f.Name)
		}
	})
	return fmt.Errorf("%w%s", err, tree.DidYouMean("--"+unknown.GetSpecifiedName(), known))
}
