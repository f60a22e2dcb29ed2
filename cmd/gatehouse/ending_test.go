//go:build unix

package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

// TestFirstSignalEndsReading interrupts commands that wait for a pipe.
func TestFirstSignalEndsReading(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"preflight pipe --out out", "policy test pipe", "serve --load pipe", "report --from pipe",
		"webhook --config pipe", "conformance --baseline pipe",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			c := newCheckout(t, map[string]string{"pipe": "fifo", "out/junit.xml": `<testsuites name="gatehouse"/>`})
			command := c.command(t, line)
			var output strings.Builder
			command.Stderr = &output
			check(t, command.Start())
			pipe, err := os.OpenFile(filepath.Join(c.dir, "pipe"), os.O_WRONLY, 0) // waits for the reader
			check(t, err)
			defer pipe.Close()
			check(t, command.Process.Signal(syscall.SIGTERM))
			_ = command.Wait() // the status says it, too
			if status := command.ProcessState.ExitCode(); status != exitEnvironment {
				t.Errorf("exit status %d, want %d", status, exitEnvironment)
			}
			expectTexts(t, "the output", output.String(), "terminated")
			if _, err := os.Stat(filepath.Join(c.dir, "out/junit.xml")); err == nil && strings.Contains(line, "--out") {
				t.Error("the report of an earlier run is still there")
			}
		})
	}
}

// TestGraceEnds interrupts a command that has started, and then ignores its context.
func TestGraceEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		command := &cobra.Command{Run: func(cmd *cobra.Command, _ []string) {
			setGrace(cmd.Context(), graceWhileRunning)
			interrupt()
			<-t.Context().Done()
		}}
		start := time.Now()
		status := execute(ctx, command, []string{}, io.Discard, io.Discard)
		if waited := time.Since(start); status != exitEnvironment || waited != graceWhileRunning {
			t.Errorf("exit status %d after %v, want %d after %v", status, waited, exitEnvironment, graceWhileRunning)
		}
	})
}

func TestWrongInputLeavesNoEarlierReport(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	c := newCheckout(t, map[string]string{"a.yaml": plainObject, "out/notes.txt": "of the user"})
	for _, line := range []string{
		"preflight --out out missing.yaml", "preflight --unknown --out out a.yaml", "crd test --out=out",
		"conformance --out out --procs -1", "webhook --out out", "policy test ---x --out out",
	} {
		c.expect(t, "preflight --out out a.yaml", 0)
		c.expect(t, line, exitUsage)
		if left, _ := filepath.Glob(filepath.Join(c.dir, "out", "*")); len(left) != 1 {
			t.Errorf("%s leaves %q, want only the file of the user", line, left)
		}
	}
}

func TestPanic(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	command := &cobra.Command{Use: "gatehouse", Run: func(*cobra.Command, []string) { panic("out of order\nand more") }}
	var output strings.Builder
	if status := execute(t.Context(), command, []string{}, &output, &output); status != exitEnvironment {
		t.Errorf("exit status %d, want %d", status, exitEnvironment)
	}
	line := regexp.MustCompile(`^gatehouse: internal error: out of order: please report it with the file (.*)\n$`)
	match := line.FindStringSubmatch(output.String())
	if match == nil {
		t.Fatalf("got %q, want one line that names a file", &output)
	}
	expectTexts(t, "the file", readFile(t, match[1]), "and more", "TestPanic")
}

func TestWithoutWritableDirectories(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/dev/shm"); err != nil {
		t.Skip("this system has no /dev/shm")
	}
	command := newCheckout(t, map[string]string{"a.yaml": plainObject, "kustomization.yaml": "resources: [a.yaml]"}).
		command(t, "preflight .")
	command.Env = []string{"HOME=/dev/null", "TMPDIR=/dev/null"}
	if output, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
