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

// How long a command may take to end after an interruption. Some work cannot be canceled: a read from a pipe, or
// the parser of a large file or number.
const (
	// graceWhileReading applies until the command has something to clean up.
	graceWhileReading = 500 * time.Millisecond
	// graceWhileRunning is enough to write reports and to stop processes.
	graceWhileRunning = 10 * time.Second
	// graceOnCluster lets a command remove its objects. Each of its requests has a timeout.
	graceOnCluster = time.Hour
)

// execution is the state of a command line that runs. It is a value of the command's context.
type execution struct {
	// grace is one of the constants above.
	grace atomic.Int64
	// hasReport means that the reports in --out are those of this run.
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

// run executes a command and returns its error, or one for its panic. If the command does not react to an
// interruption, run returns while it still runs, so the process must exit.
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

// internalError saves the details of a crash in a file, and returns an error of one line that names the file.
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

// exitOnPanic ends the process for a panic in another goroutine than that of the command. Goroutines of
// Gatehouse and of Kubernetes call it through HandleCrash.
func exitOnPanic(_ context.Context, reason any) {
	fmt.Fprintf(escaping{os.Stderr}, "gatehouse: %v\n", panicError(reason))
	os.Exit(exitEnvironment)
}
