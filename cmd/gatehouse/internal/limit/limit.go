// Package limit limits the CPU time and the memory of a run.
//
// A process cannot stop a library that computes or allocates without end. So [Run] starts the same
// command line again in a child process, the worker. It measures the worker with its descendants,
// and kills it if they exceed a limit. The worker calls [Join]. Both work only on Linux.
package limit

import (
	"errors"
	"os"
	"runtime"
	"time"
)

// IsSupported reports whether this system can enforce limits.
const IsSupported = runtime.GOOS == "linux"

// Limits are the maximum CPU time and memory of a worker process and its descendants together. The
// type also holds measured usage.
type Limits struct {
	CPUTime time.Duration
	// Memory is the resident memory in bytes.
	Memory int64
}

// Options say how a worker is limited.
type Options struct {
	Limits
	// OnlyWorker means that the descendants of the worker do not count.
	OnlyWorker bool
	// Grace, if not 0, is how long a worker may take to end by itself after it exceeds a limit. Its
	// context is canceled at the start of that period. It is killed earlier if its memory exceeds
	// the limit by more than a quarter.
	Grace time.Duration
	// Explain returns the error that users see for ErrCPUTime or ErrMemory.
	Explain func(error) error
}

// The errors for exceeded limits. Options.Explain turns them into the Cause of a StopError.
var (
	ErrCPUTime = errors.New("the run exceeded its limit of CPU time")
	ErrMemory  = errors.New("the run exceeded its limit of memory")
)

// StopError means that the worker process was killed or crashed.
type StopError struct {
	// Cause is a result of Options.Explain, or describes a crash.
	Cause error
	// Work names the file or object that the worker was processing, as last passed to
	// Worker.SetWork.
	Work string
	// Stacks holds the stack traces that the Go runtime printed if the worker crashed, or "".
	Stacks string
}

func (e *StopError) Error() string { return e.Cause.Error() }
func (e *StopError) Unwrap() error { return e.Cause }

// maxWork limits the length of StopError.Work in bytes.
const maxWork = 1000

// Worker is used in the child process that Run started, to tell the parent what the child is
// working on.
type Worker struct {
	work *os.File // a file in memory that the parent reads only after the worker ends, so writes are cheap
}

// SetWork says which file or object the worker is working on.
func (w *Worker) SetWork(text string) {
	_, _ = w.work.WriteAt([]byte(text[:min(len(text), maxWork)]+"\x00"), 0) // only used in an error message
}
