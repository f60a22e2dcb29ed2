// Command bench compares the fake API server with a real kube-apiserver and its etcd, and prints a table in
// Markdown. It measures the CPU time of the servers' processes, because other programs affect it less than the
// time that clients wait.
//
//	bench [-focus REGEXP] [-fake] GATEHOUSE
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// row is a line of the table.
type row struct {
	name string
	unit string
	goal string // for the fake API server
	// measure returns the value of a server, in the unit.
	measure func(ctx context.Context, s *server) (float64, error)
}

// rows are in the order in which they are measured. All rows of a run use the same two servers, so the later ones
// have the objects of the earlier ones.
var rows = []row{
	{"start until the first answer", "ms", "60", startTime},
	{"private memory when idle", "MB", "25", idleMemory},
	{"create a small ConfigMap", "µs", "250", createConfigMaps},
	{"… with a mutating webhook", "µs", "500", createWithWebhook},
	{"… with 50 policies that match", "µs", "1,000", createWithPolicies},
	{"time that a webhook adds, compared with its bare HTTPS request", "×", "1.5", webhookLatency},
	{"create a ConfigMap, compared with a new gatehouse", "×", "", relativeCreate},
	{"… when there are 1,000 other namespaces", "×", "", besides(addNamespaces)},
	{"… and 500 webhooks for other namespaces", "×", "", besides(addWebhooks)},
	{"… and 100 webhooks for other resources", "×", "", besides(addPodWebhooks)},
	{"… and 500 policies for other namespaces", "×", "", besides(addPolicies)},
	{"… and 500 bindings of one policy for other namespaces", "×", "", besides(addBindings)},
	{"… and 12,000 ConfigMaps in another namespace", "×", "", besides(addConfigMaps)},
	{"… and 1,000 watches of another namespace", "×", "", besides(addWatches)},
	{"list 12,000 ConfigMaps as JSON", "ms", "35", listConfigMaps},
	{"create 10 small definitions", "ms", "", createDefinitions},
	{"… when there are 60 large ones", "ms", "300", createDefinitionsBesides},
	{"create a ConfigMap then, compared with a new gatehouse", "×", "", relativeCreate},
}

func main() {
	focus := flag.String("focus", "", "measure only the rows that match this `REGEXP`")
	onlyFake := flag.Bool("fake", false, "measure only the fake API server")
	flag.Parse()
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
	describe()
	fmt.Println("| CPU time of the server, unless the row says otherwise | kube-apiserver and etcd | gatehouse | goal |")
	fmt.Println("|---|---:|---:|---:|")
	var servers []*server
	defer func() {
		for _, s := range servers {
			_ = s.stop() // the table is complete
		}
	}()
	if !onlyFake {
		real, err := startReal(ctx)
		if err != nil {
			return err
		}
		servers = append(servers, real)
	}
	fake, err := startFake(ctx, program)
	if err != nil {
		return err
	}
	servers = append(servers, fake)
	for _, s := range servers {
		s.baselineProgram = program
	}
	time.Sleep(3 * time.Second) // until both are idle
	for _, r := range rows {
		if !selected.MatchString(r.name) {
			continue
		}
		fmt.Printf("| %s |", r.name)
		for _, s := range servers {
			value, err := r.measure(ctx, s)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", r.name, s.config.Host, err)
			}
			fmt.Printf(" %s |", format(value, r.unit))
		}
		if r.goal != "" {
			r.goal += " " + r.unit
		}
		fmt.Printf(" %s |\n", r.goal)
	}
	if name := "`serve --load` of 190 large definitions, and the end of a namespace"; selected.MatchString(name) {
		value, err := loadDefinitions(ctx, program)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Printf("| %s | – | %s | 3 s |\n", name, format(value, "s"))
	}
	return nil
}

// describe prints the machine and the versions.
func describe() {
	commit, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		commit = []byte("unknown")
	}
	cpu := runtime.GOARCH
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		if _, rest, ok := strings.Cut(string(info), "model name"); ok {
			name, _, _ := strings.Cut(rest, "\n")
			cpu = strings.TrimLeft(name, "\t :")
		}
	}
	fmt.Printf("Commit %s, kube-apiserver %s, %d cores (%s), %s:\n\n", strings.TrimSpace(string(commit)), assets.Version,
		runtime.NumCPU(), cpu, runtime.Version())
}

// format returns a value with three significant digits.
func format(value float64, unit string) string {
	digits := 0
	for limit := 100.0; value < limit && digits < 2; limit /= 10 {
		digits++
	}
	return fmt.Sprintf("%.*f %s", digits, value, unit)
}
