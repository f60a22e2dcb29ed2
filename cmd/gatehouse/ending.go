package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
)

// This file says how a command ends if it is interrupted or panics.

// Grace periods: how long a command may take to end after an interruption, before the process exits
// anyway. They are needed because some work cannot be canceled, such as reading from a pipe or
// parsing a huge file.
const (
	// graceWhileReading applies while the command only reads its input, and has nothing to clean
	// up.
	graceWhileReading = 500 * time.Millisecond
	// graceWhileRunning is enough to write reports and to stop processes.
	graceWhileRunning = 10 * time.Second
	// graceOnCluster gives a command time to remove its objects from a cluster. It can be this long
	// because each request has its own timeout.
	graceOnCluster = time.Hour
)

// execution is the state of the running command that matters when it ends. It is stored in the
// command's context.
type execution struct {
	// grace is the current grace period, as a time.Duration such as graceWhileRunning.
	grace atomic.Int64
	// hasReport is true if this run wrote the reports in --out. If it is false when the command
	// fails, the reports there are removed as outdated.
	hasReport atomic.Bool
}

type executionKey struct{}

// executionOf returns the execution to which a context belongs.
func executionOf(ctx context.Context) *execution {
	if e, ok := ctx.Value(executionKey{}).(*execution); ok {
		return e
	}
	return &execution{}
}

// setGrace sets how long the command of a context may take to end after an interruption.
func setGrace(ctx context.Context, grace time.Duration) { executionOf(ctx).grace.Store(int64(grace)) }

// run executes a command and returns its error. It turns a panic into an error. If the command does
// not end within its grace period after an interruption, run returns without waiting for it, so the
// caller must exit the process.
func (e *execution) run(ctx context.Context, root *cobra.Command) error {
	e.grace.Store(int64(graceWhileReading))
	ended := make(chan error, 1)
	go func() {
		defer func() {
			if reason := recover(); reason != nil {
				ended <- panicError(reason)
			}
		}()
		ended <- root.ExecuteContext(context.WithValue(ctx, executionKey{}, e))
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	for start := time.Now(); time.Since(start) < time.Duration(e.grace.Load()); {
		select {
		case err := <-ended:
			return err
		case <-time.After(graceWhileReading):
		}
	}
	return exitError{exitEnvironment, context.Cause(ctx)}
}

// panicError returns the internalError for a panic. Call it in a deferred function.
func panicError(reason any) error {
	line, _, _ := strings.Cut(fmt.Sprint(reason), "\n")
	return internalError(line, fmt.Sprintf("panic: %v\n\n%s", reason, debug.Stack()))
}

// internalError saves the details of a crash in a file, and returns an error of one line that names
// the file.
func internalError(line, details string) error {
	file, err := os.CreateTemp("", "gatehouse-panic-*.txt")
	if err == nil {
		_, err = io.WriteString(file, details)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return exitError{exitEnvironment, fmt.Errorf("internal error: please report it with this text:\n%s", details)}
	}
	return exitError{exitEnvironment, fmt.Errorf("internal error: %s: please report it with the file %s", line,
		file.Name())}
}

// exitOnPanic reports a panic in a background goroutine and exits the process. It is registered in
// utilruntime.PanicHandlers, so goroutines of Gatehouse and of Kubernetes call it through
// HandleCrash.
func exitOnPanic(_ context.Context, reason any) {
	fmt.Fprintf(escaping{os.Stderr}, "gatehouse: %v\n", panicError(reason))
	os.Exit(exitEnvironment)
}
