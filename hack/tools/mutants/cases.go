package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// outcome is the result of running the conformance cases on a mutant.
type outcome string

const (
	killed     outcome = "killed"
	onlyTests  outcome = "killed by tests only"
	survived   outcome = "survived"
	notReached outcome = "not reached"
	timedOut   outcome = "timed out"
)

// area is a directory of conformance cases.
type area struct {
	name    string
	took    time.Duration
	reached []string // the ids of the mutants whose code its cases run
}

// runAreas runs the cases of each area without a mutant. It returns an error if one fails.
func runAreas(ctx context.Context, root, binary string, jobs int) ([]area, error) {
	files, err := filepath.Glob(filepath.Join(root, "fixtures", "*", "*.yaml"))
	if err != nil {
		return nil, err
	}
	var areas []area
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		if len(areas) == 0 || areas[len(areas)-1].name != name {
			areas = append(areas, area{name: name})
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for i := range areas {
		group.Go(func() error { return areas[i].run(ctx, binary) })
	}
	return areas, group.Wait()
}

func (a *area) run(ctx context.Context, binary string) error {
	start := time.Now()
	reached := binary + "-reached-" + a.name
	if err := os.WriteFile(reached, nil, 0o644); err != nil {
		return err
	}
	failure, err := firstFailure(ctx, binary, []string{a.name}, reachedVariable+"="+reached)
	if err != nil {
		return err
	}
	if failure != "" {
		return fmt.Errorf("the cases of %s fail without a mutant: %s", a.name, failure)
	}
	a.took = time.Since(start)
	ids, err := os.ReadFile(reached)
	a.reached = strings.Fields(string(ids))
	return err
}

// runMutant runs the cases of the areas that reach the mutant, until one fails.
func runMutant(ctx context.Context, binary string, m mutant, areas []area) (outcome, error) {
	var names []string
	limit := time.Minute
	for _, a := range areas {
		if slices.Contains(a.reached, m.id) {
			names = append(names, a.name)
			limit += 3 * a.took
		}
	}
	if len(names) == 0 {
		return notReached, nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	failure, err := firstFailure(ctx, binary, names, selectedVariable+"="+m.id)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return timedOut, nil
	case err != nil:
		return "", err
	case failure != "":
		return killed, nil
	}
	return survived, nil
}

// firstFailure runs the cases of areas until one fails. It returns what gatehouse printed about the
// failure, or "" if all cases pass.
func firstFailure(ctx context.Context, binary string, areas []string, variable string) (string, error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	focus := "^(" + strings.Join(areas, "|") + ")/"
	run := exec.CommandContext(running, binary, "conformance", "--exact", "--procs", "1", "--focus", focus)
	run.Dir = filepath.Dir(binary)
	run.Env = append(os.Environ(), variable, "TMPDIR="+run.Dir)
	// gatehouse runs the cases in child processes. With a process group, Cancel kills these too.
	run.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	run.Cancel = func() error { return syscall.Kill(-run.Process.Pid, syscall.SIGKILL) }
	stderr, err := run.StderrPipe()
	if err != nil {
		return "", err
	}
	if err := run.Start(); err != nil {
		return "", err
	}
	failure := ""
	for lines := bufio.NewScanner(stderr); failure == "" && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "FAIL ") || strings.HasPrefix(lines.Text(), "ERROR ") {
			failure = lines.Text()
			stop()
		}
	}
	err = run.Wait()
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if failure == "" && err != nil {
		failure = err.Error() // such as a crash before the first case
	}
	return failure, nil
}
