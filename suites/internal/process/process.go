package process

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"time"
)

// outputDelay is how long to wait for the last output of a process that has ended. The wait takes
// that long only if a descendant keeps the output open.
const outputDelay = time.Second

// Process is a command that a [Group] has started. Its methods are safe for concurrent use.
type Process struct {
	cmd    *exec.Cmd
	guard  *guard
	output Tail
	pipe   *os.File // the end from which the output is read

	isTerminating atomic.Bool
	outputDone    chan struct{} // closed when the process and its descendants have closed the output
	done          chan struct{}
	err           error // read it only after done is closed
}

// Start starts a command in the group. It keeps the end of the standard error, and of the standard
// output unless cmd.Stdout is set.
func (g *Group) Start(cmd *exec.Cmd) (*Process, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for %s: %w", cmd.Path, err)
	}
	defer writer.Close() // the process has its own copy
	cmd.Stderr = writer
	if cmd.Stdout == nil {
		cmd.Stdout = writer
	}
	if g.guard != nil {
		g.guard.adopt(cmd)
	}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, reader.Close())
	}
	p := &Process{cmd: cmd, guard: g.guard, pipe: reader, outputDone: make(chan struct{}), done: make(chan struct{})}
	g.processes = append(g.processes, p)
	go func() { // kill ends it
		defer close(p.outputDone)
		_, _ = io.Copy(&p.output, reader) // fails only after kill
	}()
	go p.wait() // kill ends it
	return p, nil
}

func (p *Process) wait() {
	defer close(p.done)
	p.err = p.cmd.Wait()
	if p.isTerminating.Load() && p.guard != nil {
		p.guard.terminateAll()
	}
	select {
	case <-p.outputDone:
	case <-time.After(outputDelay):
	}
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Output returns the output so far, or at least its last MiB.
func (p *Process) Output() string { return p.output.Kept() }

// Follow returns a function that returns what the process has printed since Follow was called. Of a
// long output, only the end is kept.
func (p *Process) Follow() func() string { return p.output.Follow() }

// CopyOutputTo writes the output of the process to w, the earlier and the later one.
func (p *Process) CopyOutputTo(w io.Writer) { p.output.CopyTo(w) }

// Done returns a channel that is closed when the process has ended. Descendants may still run.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit returns how the process ended, such as "exit status 0", or nil while it runs.
func (p *Process) Exit() error {
	select {
	case <-p.done:
		if p.err == nil {
			return ErrSucceeded
		}
		return p.err
	default:
		return nil
	}
}

// ErrSucceeded means that a process has ended with exit status 0.
var ErrSucceeded = errors.New("exit status 0")

// Terminate asks the process to end, with SIGTERM as a kubelet does. It does not wait. The rest of
// the group gets the signal when the process has ended, because wrappers such as "go run" do not
// pass it on.
func (p *Process) Terminate() error {
	p.isTerminating.Store(true)
	return p.cmd.Process.Signal(terminateSignal)
}

// Stop asks the process to end, and reports whether it has ended within the grace period.
func (p *Process) Stop(grace time.Duration) bool {
	_ = p.Terminate() // fails if the process has ended
	select {
	case <-p.done:
		return true
	case <-time.After(grace):
		return false
	}
}

// kill kills the process and waits for its goroutines.
func (p *Process) kill() {
	_ = p.cmd.Process.Kill() // fails if the process has ended
	<-p.done
	_ = p.pipe.Close()
	<-p.outputDone
}
