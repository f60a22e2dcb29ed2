package limit

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// variable is the environment variable that marks a process as a worker. Its value is the memory
// limit in bytes and three file descriptors, separated by spaces: standard error, the pipe through
// which the parent interrupts the worker, and Worker.work.
const variable = "GATEHOUSE_WORKER"

// Run runs the command line of this process again, with its standard streams and its other
// inherited files, and returns the exit status. It returns a *StopError if the worker exceeds a
// limit or crashes. When ctx is done, the context of the worker is done too.
func Run(ctx context.Context, o Options) (status int, err error) {
	descriptor, err := unix.MemfdCreate("work", unix.MFD_CLOEXEC)
	if err != nil {
		return 0, fmt.Errorf("create a file for Gatehouse's child process: %w", err)
	}
	work := os.NewFile(uintptr(descriptor), "work")
	defer work.Close()
	interruptions, interrupt, err := os.Pipe()
	if err != nil {
		return 0, fmt.Errorf("create a pipe for Gatehouse's child process: %w", err)
	}
	defer interruptions.Close()
	defer interrupt.Close()

	family, err := newFamily()
	if err != nil {
		return 0, fmt.Errorf("measure the CPU time and memory of the run: %w", err)
	}
	var runtimeOutput strings.Builder
	worker, err := start(o.Limits, &runtimeOutput, os.Stderr, interruptions, work)
	if err != nil {
		return 0, fmt.Errorf("start Gatehouse's child process: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { fmt.Fprintln(interrupt, context.Cause(ctx)) })
	defer stop()
	exceeded := family.supervise(worker, o, func(cause error) { fmt.Fprintln(interrupt, cause) })

	stopped := &StopError{Work: readWork(work)}
	ending, output := worker.ProcessState.Sys().(syscall.WaitStatus), runtimeOutput.String()
	switch {
	case ending.Signal() == syscall.SIGPIPE: // the reader of the output has ended, as head does
		return 128 + int(syscall.SIGPIPE), nil
	case ending.Signaled():
		stopped.Cause = cmp.Or(exceeded, context.Cause(ctx), fmt.Errorf("the run was ended (%v)", worker.ProcessState))
	case outOfMemory.MatchString(output):
		stopped.Cause = o.Explain(ErrMemory)
	case strings.Contains(output, "\ngoroutine "):
		stopped.Cause, stopped.Stacks = errors.New("the run crashed"), output
	default:
		fmt.Fprint(os.Stderr, output)
		return ending.ExitStatus(), nil
	}
	return 0, stopped
}

// outOfMemory matches what the Go runtime prints if the system denies an allocation.
var outOfMemory = regexp.MustCompile(`(?m)^fatal error: .*(out of|cannot allocate) memory`)

// start starts the worker process, which inherits the files at unused descriptor numbers. It avoids
// exec.Cmd.ExtraFiles, which numbers files from 3 and so could replace a descriptor that the user's
// command line names, such as /dev/fd/3.
func start(limits Limits, runtimeOutput io.Writer, files ...*os.File) (*exec.Cmd, error) {
	setting := fmt.Sprintf("%s=%d", variable, limits.Memory)
	for _, file := range files {
		inherited, err := unix.Dup(int(file.Fd()))
		if err != nil {
			return nil, err
		}
		defer unix.Close(inherited)
		setting += fmt.Sprintf(" %d", inherited)
	}
	executable, err := os.Executable()
	if err != nil {
		return nil, err
	}
	worker := &exec.Cmd{
		Path: executable, Args: os.Args, Env: append(os.Environ(), setting),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: runtimeOutput,
	}
	return worker, worker.Start()
}

func readWork(file *os.File) string {
	data, _ := io.ReadAll(file) // only used in an error message
	text, _, _ := strings.Cut(string(data), "\x00")
	return text
}

// Join returns a Worker if Run started this process, and nil otherwise. In a worker, the returned
// context is also canceled when the parent interrupts it, and the process exits when the parent
// ends. Join replaces os.Stderr, so call it before os.Stderr is used.
func Join(ctx context.Context) (context.Context, *Worker) {
	var memory int64
	var stderr, interruptions, work int
	if _, err := fmt.Sscan(os.Getenv(variable), &memory, &stderr, &interruptions, &work); err != nil {
		return ctx, nil
	}
	_ = os.Unsetenv(variable) // no error on Linux
	open := func(descriptor int, name string) *os.File {
		unix.CloseOnExec(descriptor)
		return os.NewFile(uintptr(descriptor), name)
	}
	runtimeOutput := os.Stderr
	os.Stderr = open(stderr, "/dev/stderr")
	debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), memory/4*3)) // collect garbage before the hard limit

	ctx, cancel := context.WithCancelCause(ctx)
	causes := bufio.NewScanner(open(interruptions, "interruptions"))
	go func() { // ends with the process
		for causes.Scan() {
			cancel(errors.New(causes.Text()))
		}
		runtime.KeepAlive(runtimeOutput) // the garbage collector would close it
		os.Exit(1)
	}()
	return ctx, &Worker{work: open(work, "work")}
}
