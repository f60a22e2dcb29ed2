package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

const introduction = `# Benchmarks

This page is generated: it is the output of make bench, with %s.

Each row compares Gatehouse with a real kube-apiserver and its etcd. Some also compare it with a bare
Go HTTPS server, which only returns the body of each request. Times are CPU times unless stated
otherwise. The speed of a virtual machine can halve within minutes, so compare only the values in
one row, and expect a ratio to vary by half.
`

const serverHeading = `## The server

The start and the time that a webhook adds are wall times. For a comparison with a new gatehouse, the
two servers take turns, 100 requests at a time; a value near 1 means that unrelated objects cost
nothing. Later rows keep the objects of earlier ones, except the first webhook and the 50 policies.
The server records no decisions here. If it does, each webhook and policy costs time, even one that
does not match.`

const requestsHeading = `## Repeated requests

Each request is repeated with client-go, at a usual size and at ten times that. Deployments are read
as protobuf, and the custom resources have the same spec. The first request is not measured, so a
read finds the objects already encoded. Writes gain least, because both servers run the same code
for decoding, validation and managedFields.`

const firstReadsHeading = `## The first read after a write

Each object is patched, and then all are read once. A row is the median of 7 such rounds, or of 3 for
the larger size. The fake API server reuses the response to the write. It cannot do so if the read
asks for another format, or after a write to a subresource such as status.`

const jobsHeading = `## Commands

The time includes the processes that the command starts. Preflight checks generated applications, in
which every fifth object is a Deployment.`

// printHeading prints the text above a table, and the names of its columns.
func printHeading(text string) {
	fmt.Printf("\n%s\n\n", text)
	fmt.Println("| | kube-apiserver and etcd | gatehouse | ÷ kube-apiserver | ÷ bare HTTPS server |")
	fmt.Println("|---|---:|---:|---:|---:|")
}

// printRow prints a row of the table. A value of 0 means that the server was not measured.
func printRow(name, unit string, real, fake, bare float64) {
	cells := []string{name, "", format(fake, unit), "", ""}
	if real > 0 {
		cells[1], cells[3] = format(real, unit), fmt.Sprintf("%.2g", fake/real)
	}
	if bare > 0 {
		cells[4] = fmt.Sprintf("%.1f", fake/bare)
	}
	fmt.Printf("| %s |\n", strings.Join(cells, " | "))
}

// describeMachine returns the versions and the machine.
func describeMachine() string {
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
	return fmt.Sprintf("commit %s, kube-apiserver %s, %d cores (%s) and %s", strings.TrimSpace(string(commit)),
		assets.Version, runtime.NumCPU(), cpu, runtime.Version())
}

// format returns a value with three significant digits.
func format(value float64, unit string) string {
	digits := 0
	for limit := 100.0; value < limit && digits < 2; limit /= 10 {
		digits++
	}
	return fmt.Sprintf("%.*f %s", digits, value, unit)
}
