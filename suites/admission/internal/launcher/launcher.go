// Package launcher runs Ginkgo for "make conformance". The launcher is the parent process, which
// starts the ginkgo program and collects the results of Ginkgo's parallel processes.
//
// Ginkgo loses all results if one of its processes is killed, does not pass SIGTERM on to them, and
// prints the stack traces of all goroutines on Ctrl-C. So [Run] keeps signals away from Ginkgo, and
// each process has a [Link], a socket connection to the launcher. Through the link, the process
// sends each result immediately and learns when it should stop. [ParseFlags] checks the user's
// flags for Ginkgo.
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

// Record holds everything that Ginkgo's processes have sent to the launcher.
type Record struct {
	Target reports.TargetInfo
	// Cases has the results in the order of their arrival. If Ginkgo repeats specs, a case has several.
	Cases []reports.Case
	// Plan and End describe the last run of the suite; with --repeat, Ginkgo runs it several times.
	// End is nil if that run did not finish, for example because a process was killed.
	Plan Plan
	End  *End
}

// repeatedSignalDelay is the time in which two signals count as one. A supervisor can signal both make and
// its child, and make passes its signal on.
const repeatedSignalDelay = time.Second

// Run runs a Ginkgo command, whose output goes to out. The first signal asks Ginkgo's processes to
// clean up and exit; a later one kills them. Even if the command fails, the Record holds the
// results received so far.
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
	fmt.Fprintln(out, process.End(ginkgo.Output()))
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

// Ginkgo prints a bullet for each passed spec, all on one line. If the output is not a terminal,
// show ends that line after maxBullets bullets or after maxLineTime.
const maxBullets, maxLineTime = 100, 10 * time.Second

// show copies Ginkgo's output to out. CI logs show only complete lines, so if out is not a
// terminal, show periodically ends Ginkgo's line of progress bullets with a count such as "100 of
// 900". It keeps reading even if writing fails, so that Ginkgo can still clean up.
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
