// Package limit limits the CPU time and the memory of a run.
//
// A process cannot stop a library that computes or allocates without end. So [Run] starts the same command
// line again as a worker, measures the worker with its descendants, and kills it. The worker calls [Join].
// Both work only on Linux.
package limit

import (
	"errors"
	"os"
	"runtime"
	"time"
)

// IsSupported reports whether this system can enforce limits.
const IsSupported = runtime.GOOS == "linux"

// Limits are those for a worker and its descendants together.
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
	// Grace, if not 0, is the time that a worker gets to end by itself after it has exceeded a limit. Its context
	// is done then. It is killed earlier if its memory grows by another quarter.
	Grace time.Duration
	// Explain returns the error that users see for ErrCPUTime or ErrMemory.
	Explain func(error) error
}

// The causes of a StopError that are limits.
var (
	ErrCPUTime = errors.New("the run has exceeded its limit of CPU time")
	ErrMemory  = errors.New("the run has exceeded its limit of memory")
)

// StopError means that a worker has not ended by itself.
type StopError struct {
	// Cause is a result of Options.Explain, or describes a crash.
	Cause error
	// Work is the last argument of Worker.SetWork.
	Work string
	// Stacks is what the Go runtime has printed for a crash, or "".
	Stacks string
}

func (e *StopError) Error() string { return e.Cause.Error() }
func (e *StopError) Unwrap() error { return e.Cause }

// maxWork limits the length of StopError.Work in bytes.
const maxWork = 1000

// Worker is the side of the process that Run has started.
type Worker struct {
	work *os.File // the parent reads it after the end of the worker, so a write wakes nobody
}

// SetWork says which file or object the worker is working on.
func (w *Worker) SetWork(text string) {
	_, _ = w.work.WriteAt([]byte(text[:min(len(text), maxWork)]+"\x00"), 0) // it only improves a message
}
