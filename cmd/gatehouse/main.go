package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/heap"
	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/kubeapiserver"
	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/limit"
	_ "github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/tempdir"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// The exit statuses.
const (
	exitNotConformant = 1
	exitUsage         = 2
	exitEnvironment   = 3
)

// exitError is an error with the exit status of the program. An empty message means that the output
// already says what is wrong.
type exitError struct {
	code int
	err  error
}

func (e exitError) Error() string { return e.err.Error() }
func (e exitError) Unwrap() error { return e.err }

// exitWith returns an error without a message for an exit status, or nil for 0.
func exitWith(status int) error {
	if status == 0 {
		return nil
	}
	return exitError{status, errors.New("")}
}

func usageError(format string, args ...any) error {
	return exitError{exitUsage, fmt.Errorf(format, args...)}
}

func main() {
	defer runtime.KeepAlive(heap.Ballast)
	utilruntime.PanicHandlers = []func(context.Context, any){exitOnPanic}
	if len(os.Args) == 2 && os.Args[1] == builderArgument {
		signal.Ignore(os.Interrupt) // the parent gets Ctrl-C too, and ends this process
		os.Exit(serveBuilds())
	}
	ctx := untilSignal()
	switch filepath.Base(os.Args[0]) { // the name of a link, see assetsCommand
	case "kube-apiserver":
		os.Exit(kubeapiserver.Run(untilParentEnds(ctx)))
	case "etcd":
		os.Exit(execute(untilParentEnds(ctx), etcdCommand(), os.Args[1:], os.Stdout, os.Stderr))
	}
	// The log messages of the Kubernetes libraries are meant for operators of a cluster.
	klog.SetLogger(logr.Discard())
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		klog.SetLogger(errorLogger(escaping{os.Stderr}))
	}
	ctx, worker := limit.Join(ctx)
	os.Exit(run(context.WithValue(ctx, workerKey{}, worker), os.Args[1:], os.Stdout, os.Stderr))
}

// untilSignal returns a context that is done when the user asks the command to stop and clean up,
// or closes the terminal. After that, SIGINT and SIGTERM end the process. SIGHUP does not, because
// a terminal that is closed may send it twice.
func untilSignal() context.Context {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // not started by nohup
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	context.AfterFunc(ctx, stop)
	return ctx
}

// run executes the command line of gatehouse and returns the exit status.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return execute(ctx, rootCommand(), args, stdout, stderr)
}

// execute executes a command line and returns the exit status.
func execute(ctx context.Context, root *cobra.Command, args []string, stdout, stderr io.Writer) int {
	stdout, stderr = escaping{stdout}, escaping{stderr}
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.InitDefaultCompletionCmd()
	for _, command := range root.Commands() {
		if command.Name() == "completion" {
			groupCommand(command)
		}
	}
	root.InitDefaultHelpCmd()
	command, rest, _ := root.Find(args) // e.run reports an unknown command below
	hasOut := command.Flags().Lookup("out") != nil
	var isParsed atomic.Bool
	root.PersistentPreRun = func(*cobra.Command, []string) { isParsed.Store(true) }
	var e execution
	err := e.run(ctx, root)
	if err == nil {
		return 0
	}
	if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) { // an interruption is never an input error
		err = exitError{exitEnvironment, err}
	}
	if hasOut && !e.hasReport.Load() {
		err = errors.Join(err, removeReports(ctx, outIn(rest)))
	}
	if text := err.Error(); text != "" {
		fmt.Fprintf(stderr, "%s: %s\n", root.Name(), hanging(text))
	}
	if !isParsed.Load() && !errors.As(err, new(exitError)) {
		fmt.Fprintf(stderr, "Run '%s --help' for usage.\n", command.CommandPath())
		return exitUsage
	}
	return exitStatus(err)
}

// exitStatus returns the exit status for the error of a command.
func exitStatus(err error) int {
	var exit exitError
	switch {
	case err == nil:
		return 0
	case isDiskError(err), errors.Is(err, source.ErrBuilder):
		return exitEnvironment
	case errors.As(err, &exit):
		return exit.code
	case errors.As(err, new(*reports.InputError)):
		return exitUsage
	default:
		return exitEnvironment
	}
}

// isDiskError reports whether an error shows that a disk is full or a directory is not writable.
// That is a failure of the environment, even if it happens while a command processes the user's
// input.
func isDiskError(err error) bool {
	var path *fs.PathError
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS) ||
		(errors.As(err, &path) && path.Op == "mkdir" && errors.Is(path, fs.ErrPermission))
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "gatehouse",
		Short: "Test Kubernetes admission: API servers, webhooks and policies",
		Long: `Gatehouse tests Kubernetes admission. It contains a fake API server for tests, a conformance
suite for API servers, and checks for manifests, webhooks and admission policies.
Manual: ` + reports.Home + `#readme

` + exitStatuses,
		Example: `  gatehouse conformance --out out
  gatehouse serve --explain
  gatehouse behaviors webhook.rules.
  source <(gatehouse completion bash)`,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	var version strings.Builder
	_ = writeVersion(&version, buildInfo()) // a Builder returns no errors
	root.Version = version.String()
	root.SetVersionTemplate("{{.Version}}")
	root.SetFlagErrorFunc(flagError)
	usage := root.UsageFunc()
	root.SetUsageFunc(func(command *cobra.Command) error {
		output.ShortenSwitches(command.Flags())
		return usage(command)
	})
	addGroup(root, "Main Commands:", conformanceCommand(), webhookCommand(), serveCommand())
	experimental := []*cobra.Command{policyCommand(), crdCommand(), preflightCommand()}
	markExperimental(experimental)
	addGroup(root, "Experimental Commands:", experimental...)
	root.AddCommand(behaviorsCommand(), reportCommand(), assetsCommand(), versionCommand())
	return root
}

// markExperimental adds a notice to the help of commands and of their subcommands.
func markExperimental(commands []*cobra.Command) {
	for _, command := range commands {
		command.Long += "\n\nThis command is experimental: it can change or be removed in any release."
		markExperimental(command.Commands())
	}
}

// addGroup adds commands that the help lists under a title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, command := range commands {
		command.GroupID = title
		root.AddCommand(command)
	}
}
