// Command sizes measures the Go packages of Gatehouse and some kinds of webhook checks, at a usual size
// and at ten times that. It prints a table in Markdown. It is not a part of the command bench, whose
// bare HTTPS server and operator would otherwise link Gatehouse.
//
//	sizes [-focus REGEXP] GATEHOUSE
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

const heading = `
## The Go packages, conversion and images

Each job runs at a usual size N and at ten times that. DecisionsOn searches the whole history, so it
slows down until the history is full. The row for images needs GATEHOUSE_ENGINE, and its CPU time
excludes the container.

| | N | CPU time | wall time | CPU time for 10 N | wall time for 10 N |
|---|---:|---:|---:|---:|---:|
`

// row is a job whose size can be chosen.
type row struct {
	name  string
	usual int
	// measure writes its files to an empty directory, and returns the cost of the job alone.
	measure func(ctx context.Context, directory string, size int) (cost, error)
}

func rows(gatehouse string) []row {
	all := []row{
		{"`fakeapi.Start` with N objects in `Options.Load`", 100, startWithObjects},
		{"`fakeapi.Start` with N CRDs and an object of each in `Options.Load`", 10, startWithCRDs},
		{"N denied creates, each with `BeDeniedBy`, `DecisionsOn` and `HaveCalledWebhook`", 400, assertDenials},
		{"`webhook.Specs` with a handler, N cases and all rules", 30, runSpecs},
		{"`webhook.Check` of a conversion webhook, for a CRD with N fields", 20, checkConversion},
	}
	if engine := os.Getenv("GATEHOUSE_ENGINE"); engine != "" {
		all = append(all, row{"`gatehouse webhook --image` with N samples", 1, image{gatehouse, engine}.check})
	}
	return all
}

func main() {
	focus := flag.String("focus", "", "measure only the rows that match this `REGEXP`")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: sizes [-focus REGEXP] GATEHOUSE")
		os.Exit(2)
	}
	klog.SetLogger(logr.Discard())
	ctrllog.SetLogger(logr.Discard())
	if err := run(context.Background(), flag.Arg(0), *focus); err != nil {
		fmt.Fprintln(os.Stderr, "sizes:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, gatehouse, focus string) error {
	pattern, err := regexp.Compile(focus)
	if err != nil {
		return err
	}
	selected := slices.DeleteFunc(rows(gatehouse), func(r row) bool { return !pattern.MatchString(r.name) })
	if len(selected) == 0 {
		return nil
	}
	fmt.Print(heading)
	for _, r := range selected {
		usual, usualErr := r.run(ctx, r.usual)
		large, largeErr := r.run(ctx, 10*r.usual)
		if err := errors.Join(usualErr, largeErr); err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		fmt.Printf("| %s | %d | %s | %s |\n", r.name, r.usual, usual, large)
	}
	return nil
}

func (r row) run(ctx context.Context, size int) (cost, error) {
	directory, err := os.MkdirTemp("", "gatehouse-bench-")
	if err != nil {
		return cost{}, err
	}
	c, err := r.measure(ctx, directory, size)
	return c, errors.Join(err, os.RemoveAll(directory))
}

// cost is the time of a job. Its CPU time includes the processes that the job has waited for.
type cost struct{ cpu, wall time.Duration }

// String returns two cells of the table.
func (c cost) String() string {
	return fmt.Sprintf("%.2f s | %.2f s", c.cpu.Seconds(), c.wall.Seconds())
}

func costOf(job func() error) (cost, error) {
	cpu, start := cpuTime(), time.Now()
	err := job()
	return cost{cpuTime() - cpu, time.Since(start)}, err
}

func cpuTime() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var used syscall.Rusage
		_ = syscall.Getrusage(who, &used) // no error for these two
		sum += time.Duration(used.Utime.Nano() + used.Stime.Nano())
	}
	return sum
}

// writeRepeated writes a file with a head, and then count times a format, which gets the numbers from 0.
func writeRepeated(path, head, format string, count int) error {
	text := []byte(head)
	for i := range count {
		text = fmt.Appendf(text, format, i)
	}
	return os.WriteFile(path, text, 0o600)
}
