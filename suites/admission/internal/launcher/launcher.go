// Package launcher runs Ginkgo for make conformance.
//
// Ginkgo loses all results if one of its processes is killed, does not pass SIGTERM on to them, and answers
// Ctrl-C with the stacks of all goroutines. So [Run] keeps signals away from Ginkgo, and each process has a [Link]
// to the launcher. It sends each result at once, and learns from the link when it should stop. [ParseFlags]
// checks the user's flags for Ginkgo.
package launcher

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// Record is what the processes of a run have sent.
type Record struct {
	Target reports.TargetInfo
	// Cases has the results in the order of their arrival. If Ginkgo repeats specs, a case has several.
	Cases []reports.Case
	// Plan is that of the last repetition. End is nil unless that has ended with all its processes.
	Plan Plan
	End  *End
}

// repeatedSignalDelay is the time in which two signals count as one. A supervisor can signal both make and
// its child, and make passes its signal on.
const repeatedSignalDelay = time.Second

// Run runs a Ginkgo command, whose output goes to out. The first signal asks its processes to clean up and to
// end; a later one kills them. The error is that of the command. The record is valid in any case.
func Run(command *exec.Cmd, out *os.File, signals <-chan os.Signal) (Record, error) {
	group, err := process.NewGroup("ginkgo")
	if err != nil {
		return Record{}, err
	}
	defer group.Close()
	listener, err := group.Listen("link")
	if err != nil {
		return Record{}, fmt.Errorf("listen for the results: %w", err)
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return Record{}, errors.Join(err, listener.Close())
	}
	defer reader.Close()
	command.Stdout = writer
	command.Env = append(command.Environ(), linkVariable+"="+listener.Addr().String())
	ginkgo, err := group.Start(command)
	if err := errors.Join(err, writer.Close()); err != nil {
		return Record{}, errors.Join(err, listener.Close())
	}

	ctx, askToStop := context.WithCancel(context.Background())
	defer askToStop()
	results := collector{out: out}
	var readers sync.WaitGroup
	readers.Go(func() { results.serve(ctx, listener) })
	readers.Go(func() { show(out, reader, results.progress) })
	wait(ginkgo, signals, askToStop)
	closeErr := errors.Join(group.Close(), listener.Close())
	readers.Wait()
	fmt.Fprintln(out, ginkgo.Output())
	if err := ginkgo.Exit(); !errors.Is(err, process.ErrSucceeded) {
		return results.record, err
	}
	return results.record, closeErr
}

// wait waits for the end of Ginkgo, or for a second signal.
func wait(ginkgo *process.Process, signals <-chan os.Signal, askToStop func()) {
	var first time.Time
	for {
		select {
		case <-ginkgo.Done():
			return
		case <-signals:
			if first.IsZero() {
				first = time.Now()
				askToStop()
			} else if time.Since(first) > repeatedSignalDelay {
				return
			}
		}
	}
}

// A line of bullets ends after this number of them, or after this time.
const maxBullets, maxLineTime = 100, 10 * time.Second

// show copies the output of Ginkgo. The logs of CI systems show only whole lines, so without a terminal it ends
// the line of bullets now and then with a count. It reads on if out fails, so that Ginkgo can clean up.
func show(out *os.File, from io.Reader, progress func() string) {
	const bullet = "•"
	isLog := !term.IsTerminal(int(out.Fd()))
	bullets, lineStart := 0, time.Now()
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		text := string(buffer[:n])
		bullets += strings.Count(text, bullet)
		isDue := bullets >= maxBullets || time.Since(lineStart) > maxLineTime
		if isLog && isDue && strings.HasSuffix(strings.TrimSuffix(text, "\x1b[0m"), bullet) {
			text += " " + progress() + "\n"
			bullets, lineStart = 0, time.Now()
		}
		fmt.Fprint(out, text)
		if err != nil {
			return
		}
	}
}
