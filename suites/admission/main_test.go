package admission

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
)

var (
	flagSet = pflag.NewFlagSet("conformance", pflag.ContinueOnError)
	flags   = NewFlags(flagSet)
)

// TestMain also has the steps that hack/conformance runs before and after Ginkgo, whose processes have
// no terminal.
func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard()) // its messages are for operators of a cluster
	exitOnError(parseFlags())
	if dir := os.Getenv("CONFORMANCE_DIR"); dir != "" { // Ginkgo runs a suite in the directory of its program
		exitOnError(os.Chdir(dir))
	}
	switch os.Getenv("CONFORMANCE_STEP") {
	case "prepare":
		exitOnError(prepare(context.Background()))
	case "print":
		exitOnError(printVerdict())
	default:
		os.Exit(m.Run())
	}
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", output.Escape(err.Error()))
		os.Exit(2)
	}
}

// parseFlags divides the arguments between our flags and those of go test and Ginkgo.
func parseFlags() error {
	var ours, others []string
	list := &ours
	for _, argument := range os.Args[1:] {
		switch name := strings.TrimLeft(argument, "-"); {
		case name == argument: // the value of the last flag
		case strings.HasPrefix(name, "test."), strings.HasPrefix(name, "ginkgo."):
			list = &others
		default:
			list = &ours
		}
		*list = append(*list, argument)
	}
	if err := cmp.Or(flagSet.Parse(ours), flag.CommandLine.Parse(others)); err != nil || flagSet.NArg() == 0 {
		return err
	}
	return fmt.Errorf("got the argument %q, want only flags", flagSet.Arg(0))
}

// prepare checks the flags, asks before a cluster is changed, and replaces earlier reports. It prints the
// number of processes, and the context that the user has agreed to.
func prepare(ctx context.Context) error {
	o, err := flags.Options(ctx, os.Stdin, os.Stderr)
	if err != nil {
		return err
	}
	j, err := newJob(o)
	if err != nil {
		return err
	}
	if err := j.confirm(ctx); err != nil {
		return err
	}
	procs := j.procs()
	if ports := webhookserver.Ports(o.Target.WebhookAddress); ports > 0 { // each process needs one
		procs = min(procs, ports)
	}
	fmt.Println(procs, j.Target.Context)
	return j.begin(flags.Reports.Files())
}

// printVerdict prints the report of the last run, without the steps that Ginkgo has shown.
func printVerdict() error {
	named, err := output.Read(flags.Reports.Out)
	if err != nil {
		return err
	}
	text := reports.TerminalOptions(os.Stdout, os.Getenv)
	text.OmitsSteps = true
	return flags.Reports.Print(os.Stdout, os.Stderr, named.Report, text)
}
