package main

import (
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// escaping is a writer that makes control characters visible. All commands print through it,
// because any message can quote a webhook, a policy or an object.
type escaping struct{ out io.Writer }

func (e escaping) Write(p []byte) (int, error) {
	if _, err := io.WriteString(e.out, output.Escape(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// hanging indents all lines of a message but the first. So untrusted text in the message cannot
// imitate the line with the verdict, which is not indented.
func hanging(message string) string {
	return strings.ReplaceAll(strings.TrimRight(message, "\n"), "\n", "\n  ")
}

// unescaped returns the writer behind an escaping one. It is for the writers of reports, which
// escape what they quote and then add colors.
func unescaped(out io.Writer) io.Writer {
	if e, ok := out.(escaping); ok {
		return e.out
	}
	return out
}

// textOptions returns the width of the output, and whether it shows colors.
func textOptions(out io.Writer) reports.TextOptions {
	if f, ok := unescaped(out).(*os.File); ok {
		return reports.TerminalOptions(f, os.Getenv)
	}
	return reports.TextOptions{}
}

func isTerminal(out io.Writer) bool {
	f, ok := unescaped(out).(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// surviveClosedOutput keeps the process running if the reader of its output ends, as tee does on
// Ctrl-C, so that it can clean up.
func surviveClosedOutput() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
