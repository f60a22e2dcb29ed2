package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// job is a gatehouse command whose total CPU time is measured.
type job struct {
	name string
	// arguments returns the arguments of gatehouse. It may write files to an empty directory.
	arguments func(directory string) ([]string, error)
	// status is the expected exit status.
	status int
	// isOnlyFake means that the job is not measured with a real kube-apiserver, because the command
	// has no flag --target, or would spend most of its time waiting.
	isOnlyFake bool
	// showsWallTime adds a row for the time that the user waits.
	showsWallTime bool
}

var jobs = []job{
	{name: "gatehouse conformance", arguments: fixed("conformance"), showsWallTime: true},
	{name: "gatehouse behaviors ID", arguments: fixed("behaviors", "webhook.rules.operation.create"),
		isOnlyFake: true, showsWallTime: true},
	{name: "a webhook check, with the Python example",
		arguments: fixed("webhook", "--config", "suites/webhook/example/gatehouse.yaml",
			"--tests", "suites/webhook/example/test.yaml"), status: 1, showsWallTime: true},
	{name: "50 webhook cases, with the Python example", arguments: webhookCases, isOnlyFake: true},
	{name: "a webhook check, with controller-runtime and a large CRD", arguments: operatorCheck, isOnlyFake: true},
	{name: "24 webhook cases, with a controller and informers", arguments: controllerCheck("--inputs", "0"),
		isOnlyFake: true, showsWallTime: true},
	{name: "a webhook check, with those cases", arguments: controllerCheck(), isOnlyFake: true, showsWallTime: true},
	{name: "500 policy cases", arguments: policyCases, isOnlyFake: true},
	{name: "preflight of 50 objects", arguments: preflight(50, 0), isOnlyFake: true},
	{name: "preflight of 1,000 objects", arguments: preflight(1000, 0), isOnlyFake: true},
	{name: "preflight of 1,000 objects, with 60 policies", arguments: preflight(1000, 60), isOnlyFake: true},
	{name: "preflight of 20,000 objects", arguments: preflight(20000, 0), isOnlyFake: true},
	{name: "preflight of 14 objects, with 173 CRDs", arguments: manyCRDs, isOnlyFake: true},
	{name: "preflight of 160 charts, with --each", arguments: manyCharts, isOnlyFake: true},
}

func fixed(arguments ...string) func(string) ([]string, error) {
	return func(string) ([]string, error) { return arguments, nil }
}

// policyCases writes an example policy, and a table that repeats its two cases.
func policyCases(directory string) ([]string, error) {
	if err := os.CopyFS(directory, os.DirFS("suites/policy/examples/first-test")); err != nil {
		return nil, err
	}
	table := []byte("cases:\n")
	for i := range 250 {
		table = fmt.Appendf(table, "- {name: good-%d, create: good.yaml, expect: allowed}\n", i)
		table = fmt.Appendf(table, "- {name: bad-%d, create: bad.yaml, expect: {denied: team}}\n", i)
	}
	return []string{"policy", "test", directory}, os.WriteFile(filepath.Join(directory, "test.yaml"), table, 0o600)
}

// webhookCases writes the example of a webhook, and a table that repeats two of its cases.
func webhookCases(directory string) ([]string, error) {
	if err := os.CopyFS(directory, os.DirFS("suites/webhook/example")); err != nil {
		return nil, err
	}
	table := []byte("cases:\n")
	for i := range 25 {
		table = fmt.Appendf(table, "- {name: good-%d, create: large.yaml, expect: allowed}\n", i)
		table = fmt.Appendf(table, "- {name: bad-%d, create: too-many.yaml, expect: {denied: size}}\n", i)
	}
	path := filepath.Join(directory, "test.yaml")
	arguments := []string{"webhook", "--inputs", "0", "--config", directory, "--tests", path}
	return arguments, os.WriteFile(path, table, 0o600)
}

// measureJobs prints a row for each selected job.
func measureJobs(ctx context.Context, program string, selected *regexp.Regexp, onlyFake bool) error {
	const loadName = "`serve --load` of 190 large CRDs, and the deletion of a namespace"
	selectedJobs := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !selected.MatchString(j.name) })
	if len(selectedJobs) > 0 || selected.MatchString(loadName) {
		printHeading(jobsHeading)
	}
	if selected.MatchString(loadName) {
		value, err := loadCRDs(ctx, program)
		if err != nil {
			return fmt.Errorf("%s: %w", loadName, err)
		}
		printRow(loadName, "s", 0, value, 0)
	}
	for _, j := range selectedJobs {
		var real float64
		var realWallTime time.Duration
		start := time.Now()
		fake, err := j.run(ctx, program, "fakeapi")
		fakeWallTime := time.Since(start)
		if err == nil && !onlyFake && !j.isOnlyFake {
			real, err = j.run(ctx, program, "envtest")
			realWallTime = time.Since(start) - fakeWallTime
		}
		if err != nil {
			return fmt.Errorf("%s: %w", j.name, err)
		}
		printRow(j.name, "s", real, fake, 0)
		if j.showsWallTime {
			printRow("… its wall time", "s", realWallTime.Seconds(), fakeWallTime.Seconds(), 0)
		}
	}
	return nil
}

// run returns the CPU time of the job and of the processes that it starts, in seconds.
func (j job) run(ctx context.Context, program, target string) (seconds float64, err error) {
	directory, err := os.MkdirTemp("", "gatehouse-bench-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(directory)) }()
	arguments, err := j.arguments(directory)
	if err != nil {
		return 0, err
	}
	if !j.isOnlyFake {
		arguments = append(arguments, "--target", target)
	}
	command := exec.CommandContext(ctx, program, arguments...)
	command.Env = append(os.Environ(), "TMPDIR="+directory)
	output, err := command.CombinedOutput()
	if command.ProcessState.ExitCode() != j.status {
		return 0, fmt.Errorf("on %s: got %v, want exit status %d:\n%s", target, err, j.status, output)
	}
	return (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds(), nil
}
