package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// addTargetFlags adds the flags that select one of the named API servers. See
// target.Options.AddFlags.
func addTargetFlags(command *cobra.Command, options *target.Options, advice string, names ...string) {
	options.AddFlags(command.Flags(), advice, names...)
	completeTargets(command, names...)
}

func completeTargets(command *cobra.Command, names ...string) {
	setCompletion(command, "target", completeOneOf(names...))
	completeFiles(command, nil, "assets")
}
