package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// debugWebhook checks the webhook for --debug. It prints the report, and then keeps the servers
// running until the command is interrupted.
func debugWebhook(cmd *cobra.Command, flags webhookFlags) error {
	var session *webhook.Session
	err := flags.run(cmd, func(onStart func(reports.Report) error) (report reports.Report, err error) {
		flags.OnStart = onStart
		report, session, err = webhook.Debug(cmd.Context(), flags.Options)
		return report, err
	})
	if session == nil {
		return err
	}
	out := cmd.ErrOrStderr()
	fmt.Fprintf(out, "\nThe API server and the webhook keep running until Ctrl-C. To use kubectl:\n  export KUBECONFIG=%s\n",
		output.CommandLine([]string{session.Kubeconfig}))
	fmt.Fprintln(out, "To send a saved review again, which is the review.json of a failure:")
	for _, words := range session.Resend {
		fmt.Fprintln(out, " ", output.CommandLine(words))
	}
	<-cmd.Context().Done()
	return errors.Join(session.Stop(), err)
}
