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
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/launcher"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
)

// main is the entry point of the suite's test binary, and returns its exit status. It normally
// calls runTests. It launches Ginkgo instead if the arguments have the form that hack/conformance
// uses:
//
//	launch GINKGO [GINKGO FLAG...] -- [FLAG...]
func (f *Flags) main(args []string, runTests func() int) (status int, _ error) {
	if end := slices.Index(args, "--"); end > 1 && args[0] == "launch" {
		return f.launch(context.Background(), args[1], args[2:end], args[end+1:])
	}
	if err := f.parse(args); err != nil {
		return 0, err
	}
	if dir := os.Getenv("CONFORMANCE_DIR"); dir != "" { // Ginkgo runs a suite in the directory of its program
		if err := os.Chdir(dir); err != nil {
			return 0, err
		}
	}
	return runTests(), nil
}

// parse divides the arguments into Gatehouse's flags and the flags of go test and Ginkgo, and
// parses both. If there is any Ginkgo flag, only TestAdmission runs: otherwise, each Ginkgo process
// would also run the unit tests of this package.
func (f *Flags) parse(args []string) error {
	var ours, others []string
	list := &ours
	for _, argument := range args {
		switch name := strings.TrimLeft(argument, "-"); {
		case name == argument: // the value of the last flag
		case strings.HasPrefix(name, "ginkgo."):
			list, others = &others, slices.Insert(others, 0, "--test.run=^TestAdmission$")
		case strings.HasPrefix(name, "test."):
			list = &others
		default:
			list = &ours
		}
		*list = append(*list, argument)
	}
	output.ShortenSwitches(f.set)
	if err := cmp.Or(f.set.Parse(ours), flag.CommandLine.Parse(others)); err != nil || f.set.NArg() == 0 {
		return err
	}
	return fmt.Errorf("got the argument %q, want only flags", f.set.Arg(0))
}

// launch runs the suite under the ginkgo program, writes and prints the reports, and returns the
// exit status. It validates the flags and asks for consent to change a cluster beforehand, because
// Ginkgo's processes have no terminal.
func (f *Flags) launch(ctx context.Context, ginkgo string, ginkgoArgs, args []string) (status int, _ error) {
	j, ginkgoFlags, err := f.prepare(ctx, ginkgoArgs, args)
	if err != nil {
		return 0, err
	}
	args = append(args, "--yes")
	if j.Target.Context != "" { // pin the kubeconfig context that the user confirmed
		args = append(args, "--context="+j.Target.Context)
	}
	command := exec.Command(ginkgo, slices.Concat(ginkgoFlags.Args, []string{os.Args[0], "--"}, args)...)
	signals, start := make(chan os.Signal, 1), time.Now()
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // Ctrl-C also ends the reader of our output
	record, ginkgoErr := launcher.Run(command, os.Stderr, signals)
	if ginkgoFlags.IsDryRun {
		return 0, ginkgoErr
	}
	if ginkgoErr != nil && record.Plan.Specs == 0 && record.End == nil {
		record.End = &launcher.End{Error: "Ginkgo did not start the suite: " + ginkgoErr.Error()}
	}
	report, err := j.reportOn(record, start)
	if err != nil {
		return 0, err
	}
	text := reports.TerminalOptions(os.Stdout, os.Getenv)
	text.OmitsSteps = true
	err = errors.Join(f.Reports.Files().Write(report), f.Reports.Print(os.Stdout, os.Stderr, report, text))
	if report.ExitStatus == 0 && ginkgoErr != nil {
		err = errors.Join(err, fmt.Errorf("ginkgo: %w", ginkgoErr))
	}
	return report.ExitStatus, err
}

// prepare parses and validates the flags. Except in Ginkgo's --dry-run, it then asks for consent to
// change a cluster, and overwrites the report files of any earlier run (see job.begin).
func (f *Flags) prepare(
	ctx context.Context, ginkgoArgs, args []string,
) (j *job, ginkgoFlags launcher.Flags, _ error) {
	if err := f.parse(args); err != nil {
		return nil, ginkgoFlags, err
	}
	o, err := f.Options(ctx, os.Stdin, os.Stderr)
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
	return j, ginkgoFlags, j.begin(f.Reports.Files())
}
