// Command bench compares the fake API server with a real kube-apiserver and its etcd, and with a bare HTTPS
// server. It prints the page docs/reference/benchmarks.md, or the selected rows of it.
// It measures the CPU time of the servers' processes, because other programs affect it less than the
// time that clients wait.
//
//	bench [-focus REGEXP] [-fake] GATEHOUSE
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"time"
)

// row is one measurement, which is printed as a row of the Markdown table.
type row struct {
	name string
	unit string
	// measure runs the measurement on an API server, and returns the result in unit.
	measure func(ctx context.Context, s *server) (float64, error)
	// bare, if not nil, runs the measurement on the HTTPS server of serveBare, for comparison.
	bare func(ctx context.Context, s *server) (float64, error)
}

// section is a table whose rows share their servers, so the later rows have the objects of the
// earlier ones.
type section struct {
	heading string
	rows    []row
}

// rows are in the order in which they are measured.
var rows = []row{
	{"start until the first response", "ms", startTime, startTime},
	{"private memory when idle", "MB", idleMemory, idleMemory},
	{"create a small ConfigMap", "µs", createConfigMaps, createBare},
	{"… with a mutating webhook", "µs", createWithWebhook, createBare},
	{"… with 50 policies that match, each with a variable", "µs", createWithPolicies, createBare},
	{"time that a webhook adds, compared with its bare HTTPS request", "×", webhookLatency, nil},
	{"create a ConfigMap, compared with a new gatehouse", "×", relativeCreate, nil},
	{"… when there are 1,000 other namespaces", "×", afterAdding(addNamespaces), nil},
	{"… and 500 webhooks for other namespaces", "×", afterAdding(addWebhooks), nil},
	{"… and 100 webhooks for other resources", "×", afterAdding(addPodWebhooks), nil},
	{"… and 500 policies for other namespaces", "×", afterAdding(addPolicies), nil},
	{"… and 500 bindings of one policy for other namespaces", "×", afterAdding(addBindings), nil},
	{"… and 12,000 ConfigMaps in another namespace", "×", afterAdding(addConfigMaps), nil},
	{"… and 1,000 watches of another namespace", "×", afterAdding(addWatches), nil},
	{"list 12,000 ConfigMaps as JSON", "ms", listConfigMaps, nil},
	{"create 10 small CRDs", "ms", createCRDs, nil},
	{"… when there are 60 large ones", "ms", createCRDsBesides, nil},
	{"create a ConfigMap then, compared with a new gatehouse", "×", relativeCreate, nil},
}

func main() {
	focus := flag.String("focus", "", "measure only the rows that match this `REGEXP`")
	onlyFake := flag.Bool("fake", false, "measure only the fake API server")
	flag.Parse()
	if flag.Arg(0) == "serve" {
		if err := serveBare(); err != nil {
			log.Fatal(err)
		}
		return
	}
	if flag.Arg(0) == "operator" || flag.Arg(0) == "controller" {
		newWebhook := onlyWebhook
		if flag.Arg(0) == "controller" {
			newWebhook = withController
		}
		if err := runOperator(flag.Arg(1), flag.Arg(2), newWebhook); err != nil {
			log.Fatal(err)
		}
		return
	}
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: bench [-focus REGEXP] [-fake] GATEHOUSE")
		os.Exit(2)
	}
	if err := run(context.Background(), flag.Arg(0), *focus, *onlyFake); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, program, focus string, onlyFake bool) error {
	selected, err := regexp.Compile(focus)
	if err != nil {
		return err
	}
	fmt.Printf(introduction, describeMachine())
	for _, s := range []section{
		{serverHeading, slices.Clone(rows)}, {requestsHeading, requestRows()}, {firstReadsHeading, firstReadRows()},
	} {
		s.rows = slices.DeleteFunc(s.rows, func(r row) bool { return !selected.MatchString(r.name) })
		if len(s.rows) == 0 {
			continue
		}
		printHeading(s.heading)
		if err := measureRows(ctx, program, s.rows, onlyFake); err != nil {
			return err
		}
	}
	return measureJobs(ctx, program, selected, onlyFake)
}

// measureRows starts the servers and prints the rows.
func measureRows(ctx context.Context, program string, rows []row, onlyFake bool) (err error) {
	var real, fake, bare *server
	defer func() {
		for _, s := range []*server{real, fake, bare} {
			if s != nil {
				_ = s.stop() // an error here does not affect the measurements
			}
		}
	}()
	if !onlyFake {
		if real, err = startReal(ctx); err != nil {
			return err
		}
		real.baselineProgram = program
	}
	if fake, err = startFake(ctx, program); err != nil {
		return err
	}
	fake.baselineProgram = program
	if bare, err = startFake(ctx, os.Args[0]); err != nil { // see serveBare
		return err
	}
	time.Sleep(3 * time.Second) // until all are idle
	for _, r := range rows {
		var values [3]float64
		var errs [3]error
		if real != nil {
			values[0], errs[0] = r.measure(ctx, real)
		}
		values[1], errs[1] = r.measure(ctx, fake)
		if r.bare != nil {
			values[2], errs[2] = r.bare(ctx, bare)
		}
		if err := errors.Join(errs[:]...); err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		printRow(r.name, r.unit, values[0], values[1], values[2])
	}
	return nil
}
