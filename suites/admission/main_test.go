package admission

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/launcher"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
)

var (
	flagSet = pflag.NewFlagSet("conformance", pflag.ContinueOnError)
	flags   = NewFlags(flagSet)
)

// TestMain runs the tests, or launches Ginkgo for hack/conformance:
//
//	admission.test launch GINKGO [GINKGO FLAG...] -- [FLAG...]
func TestMain(m *testing.M) {
	klog.SetLogger(logr.Discard()) // its messages are for operators of a cluster
	if end := slices.Index(os.Args, "--"); end > 2 && os.Args[1] == "launch" {
		status, err := launch(context.Background(), os.Args[2], os.Args[3:end], os.Args[end+1:])
		exitOnError(err)
		os.Exit(status)
	}
	exitOnError(parseFlags(os.Args[1:]))
	if dir := os.Getenv("CONFORMANCE_DIR"); dir != "" { // Ginkgo runs a suite in the directory of its program
		exitOnError(os.Chdir(dir))
	}
	os.Exit(m.Run())
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", output.Escape(err.Error()))
		os.Exit(2)
	}
}

// parseFlags divides the arguments between our flags and those of go test and Ginkgo.
func parseFlags(args []string) error {
	var ours, others []string
	list := &ours
	for _, argument := range args {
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

// launch checks all flags, and asks before a cluster is changed, because Ginkgo's processes have no terminal. It
// runs Ginkgo, writes and prints the reports, and returns the exit status.
func launch(ctx context.Context, ginkgo string, ginkgoArgs, args []string) (status int, _ error) {
	j, ginkgoFlags, err := prepare(ctx, ginkgoArgs, args)
	if err != nil {
		return 0, err
	}
	args = append(args, "--test.run=^TestAdmission$", "--yes")
	if j.Target.Context != "" { // the one that the user has agreed to
		args = append(args, "--context="+j.Target.Context)
	}
	command := exec.Command(ginkgo, slices.Concat(ginkgoFlags.Args, []string{os.Args[0], "--"}, args)...)
	signals, start := make(chan os.Signal, 1), time.Now()
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // by nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // Ctrl-C also ends the reader of our output
	record, ginkgoErr := launcher.Run(command, os.Stderr, signals)
	if ginkgoFlags.IsDryRun {
		return 0, ginkgoErr
	}
	if ginkgoErr != nil && record.Plan.Specs == 0 && record.End == nil {
		record.End = &launcher.End{Error: "Ginkgo has not started the suite: " + ginkgoErr.Error()}
	}
	report, err := j.reportOn(record, start)
	if err != nil {
		return 0, err
	}
	text := reports.TerminalOptions(os.Stdout, os.Getenv)
	text.OmitsSteps = true
	err = errors.Join(flags.Reports.Files().Write(report), flags.Reports.Print(os.Stdout, os.Stderr, report, text))
	if report.ExitStatus == 0 && ginkgoErr != nil {
		err = errors.Join(err, fmt.Errorf("ginkgo: %w", ginkgoErr))
	}
	return report.ExitStatus, err
}

// prepare checks the flags. Unless the run is dry, it then asks for consent, and replaces earlier reports.
func prepare(ctx context.Context, ginkgoArgs, args []string) (j *job, ginkgoFlags launcher.Flags, _ error) {
	if err := parseFlags(args); err != nil {
		return nil, ginkgoFlags, err
	}
	o, err := flags.Options(ctx, os.Stdin, os.Stderr)
	if err != nil {
		return nil, ginkgoFlags, err
	}
	if j, err = newJob(o); err != nil {
		return nil, ginkgoFlags, err
	}
	ports := cmp.Or(webhookserver.Ports(o.Target.WebhookAddress), math.MaxInt) // each process needs one
	hasColor := reports.TerminalOptions(os.Stderr, os.Getenv).Color
	ginkgoFlags, err = launcher.ParseFlags(ginkgoArgs, min(j.procs(), ports), hasColor)
	switch {
	case err != nil:
		return nil, ginkgoFlags, fmt.Errorf("GINKGO_FLAGS: %w", err)
	case ginkgoFlags.Procs > ports:
		return nil, ginkgoFlags, fmt.Errorf("GINKGO_FLAGS: %d processes need as many ports, but --webhook-address "+
			"has %d", ginkgoFlags.Procs, ports)
	case ginkgoFlags.IsDryRun:
		return j, ginkgoFlags, nil
	}
	if err := j.confirm(ctx); err != nil {
		return nil, ginkgoFlags, err
	}
	return j, ginkgoFlags, j.begin(flags.Reports.Files())
}
