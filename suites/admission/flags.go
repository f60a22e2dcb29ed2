package admission

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Flags are the flags of gatehouse conformance, and of the Ginkgo suite in this directory.
type Flags struct {
	// Reports holds the reporting flags that all Gatehouse commands share, such as --baseline.
	Reports output.Flags
	options Options
	consent Consent
	set     *pflag.FlagSet
}

// NewFlags defines the flags in set. After parsing set, call [Flags.Options].
func NewFlags(set *pflag.FlagSet) *Flags {
	f := &Flags{set: set}
	f.Reports.AddTo(set, "the cases whose id or title matches this regular `EXPRESSION`")
	f.consent.AddTo(set)
	o := &f.options
	o.Target.Name = target.FakeAPI
	o.Target.AddFlags(set, "", target.FakeAPI, target.Envtest, target.Kubeconfig)
	target.AddEmulationFlags(set)
	set.StringVar(&o.Target.WebhookAddress, "webhook-address", "",
		"the address at which the cluster reaches webhook servers on this machine, as `HOST[:PORT[-LAST]]`")
	set.StringArrayVar(&o.Target.NamespaceLabels, "namespace-label", nil,
		"add a label that the cluster's own policies require to all namespaces of the run, as `KEY=VALUE`; may be repeated")
	set.StringVar(&o.Selection.Skip, "skip", "",
		"leave out the cases whose id or title matches this regular `EXPRESSION`")
	set.StringVar(&o.Selection.Labels, "labels", "",
		"run only the cases that match this Ginkgo label `FILTER`, such as 'must && !serial'")
	set.StringVar(&o.Selection.Shard, "shard", "", "run only part I of N of the selected cases, as `I/N`")
	set.StringArrayVar(&o.Fixtures, "fixtures", nil,
		"also run the cases in this `DIR`, which has its own list of behaviors; may be repeated")
	set.StringVar(&o.Builtin, "builtin", "",
		"read the built-in cases from this `DIR`, such as fixtures/ in a checkout, instead of the binary")
	set.BoolVar(&o.Exact, "exact", false,
		"also require the wording, the optional behaviors and the known faults of kube-apiserver")
	set.BoolVar(&o.LongWaits, "long-waits", false,
		"for a cluster that has several API servers or applies changes late: wait seconds after each change")
	set.IntVar(&o.Procs, "procs", 0,
		"the number of cases that run at the same time; 0 chooses a number for the target and the machine")
	return f
}

// Options returns the options for the parsed flags, or a *reports.InputError. The progress and questions go
// to stderr. For fakeapi, it sets the emulated version of this process.
func (f *Flags) Options(ctx context.Context, stdin io.Reader, stderr io.Writer) (Options, error) {
	o := f.options
	if err := o.Target.Emulate(f.set); err != nil {
		return o, &reports.InputError{Err: err}
	}
	command := output.RerunLine("gatehouse conformance", f.set, "skip", "labels", "shard", "procs", "yes")
	o.Reporting = f.Reports.Reporting(command, stderr)
	o.Selection.Focus, o.Failures = f.Reports.Focus, f.Reports.Failures()
	o.Confirm = f.consent.Confirm(ctx, stdin, stderr)
	return o, f.Reports.Check()
}

// Consent is the flag --yes, which allows changes of an existing cluster.
type Consent bool

// AddTo defines the flag.
func (c *Consent) AddTo(set *pflag.FlagSet) {
	set.BoolVar((*bool)(c), "yes", false, "change the cluster without asking")
}

// Confirm returns a confirmation function for Options.Confirm and Cleanup. With --yes, the function
// always agrees. Otherwise it asks the user, or returns an error if stdin is not a terminal.
func (c Consent) Confirm(ctx context.Context, stdin io.Reader, stderr io.Writer) func(question string) error {
	return func(question string) error {
		if c {
			return nil
		}
		if file, isFile := stdin.(*os.File); !isFile || !term.IsTerminal(int(file.Fd())) {
			err := errors.New("standard input is not a terminal, so nobody can confirm this: add --yes")
			return &reports.InputError{Err: err}
		}
		fmt.Fprint(stderr, question+" [y/N] ")
		return readYes(ctx, stdin)
	}
}

// readYes reads a line from stdin, and returns an error unless it is "y" or "yes".
func readYes(ctx context.Context, stdin io.Reader) error {
	reply := make(chan string, 1)
	go func() { // a read from a terminal cannot be canceled; the process ends soon after the command
		line, _ := bufio.NewReader(stdin).ReadString('\n')
		reply <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case word := <-reply:
		if word == "y" || word == "yes" {
			return nil
		}
		return errors.New("canceled: nothing was changed")
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
