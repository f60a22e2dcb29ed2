package main

import (
	"bytes"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// ginkgoRun is a run of make conformance.
type ginkgoRun struct {
	command *exec.Cmd
	printed bytes.Buffer
	out     string
}

// startMake starts make conformance, in a process group as on a terminal.
func startMake(t *testing.T, out string, variables ...string) *ginkgoRun {
	t.Helper()
	root, err := filepath.Abs("../..")
	check(t, err)
	relative, err := filepath.Rel(root, out)
	check(t, err)
	r := &ginkgoRun{out: out, command: exec.Command("make", append(variables, "conformance", "OUT="+relative)...)}
	r.command.Dir, r.command.Stdout, r.command.Stderr = root, &r.printed, &r.printed
	r.command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	check(t, r.command.Start())
	return r
}

// expect waits for the end of the run, and checks its verdict, its exit status and its output.
func (r *ginkgoRun) expect(t *testing.T, want reports.Verdict, texts ...string) conformanceResult {
	t.Helper()
	status := r.command.Wait()
	named, err := output.Read(r.out)
	if err != nil || named.Report.Verdict != want || (status == nil) != (want.ExitStatus() == 0) {
		t.Fatalf("got %q (%v) and the status %v, want %q:\n%s", named.Report.Verdict, err, status, want, &r.printed)
	}
	expectTexts(t, "the output", r.printed.String(), append(texts, named.Report.Summary)...)
	junit, err := os.ReadFile(filepath.Join(r.out, "junit.xml"))
	check(t, err)
	return conformanceResult{out: r.out, report: named.Report, junit: string(junit), stdout: r.printed.String()}
}

const (
	rightRow = "- {name: right, set: {want: \"y\"}}\n"
	wrongRow = "- {name: wrong, set: {want: z}}\n"
)

func TestGinkgoAgreesWithCommand(t *testing.T) {
	failing := "--builtin " + writeFixtures(t, rightRow+wrongRow)
	baseline := writeFile(t, t.TempDir(), "b.yaml", "- key: case demo-objects/read/wrong\n")
	passing := "--builtin " + writeFixtures(t, rightRow) + " --baseline " + baseline
	tests := regexp.MustCompile(`<testsuite name="[^"]*"|<testcase( \w*name="[^"]*"){2}|<(failure|error|skipped)`)
	for name, test := range map[string]struct {
		flags string
		want  reports.Verdict
	}{
		"a correct server": {"--focus ^reinvocation/ --shard 1/2", reports.VerdictPassed},
		"a failure":        {failing, reports.VerdictNotConformant},
		"a baseline":       {failing + " --baseline " + baseline, reports.VerdictPassed},
		"a stale baseline": {passing, reports.VerdictConformant},
	} {
		t.Run(name, func(t *testing.T) {
			want := runConformance(t, t.Context(), strings.Fields(test.flags+" --exact")...)
			got := startMake(t, t.TempDir(), "FLAGS="+test.flags).expect(t, test.want, want.report.Summary)
			if diff := cmp.Diff(want.outcomes(), got.outcomes()); diff != "" {
				t.Errorf("outcomes (-command +Ginkgo):\n%s", diff)
			}
			wantTests := tests.FindAllString(want.junit, -1)
			if diff := cmp.Diff(wantTests, tests.FindAllString(got.junit, -1)); diff != "" {
				t.Errorf("JUnit (-command +Ginkgo):\n%s", diff)
			}
			expectTexts(t, "JUnit", strings.Join(wantTests, ""), "<testcase")
			if n := strings.Count(got.stdout, "has the wrong value"); n != test.want.ExitStatus() {
				t.Errorf("the failure is shown %d times:\n%s", n, got.stdout)
			}
		})
	}
}

func TestGinkgoFlags(t *testing.T) {
	dir := t.TempDir()
	const file = "--focus-file fixtures/matching-rules/operations.yaml"
	startMake(t, dir, "GINKGO_FLAGS="+file+" --repeat=1 --junit-report=own.xml --output-dir="+dir).
		expect(t, reports.VerdictPassed, "a selection", "attempt 1 of 2")
	own, err := os.ReadFile(filepath.Join(dir, "own.xml"))
	check(t, err)
	if !regexp.MustCompile(`operations/create-validating [^>]*status="passed"`).Match(own) {
		t.Error("Ginkgo's JUnit file does not show that a case has passed")
	}

	fixtures := writeFixtures(t, wrongRow+"- {name: other, set: {want: z}}\n")
	got := startMake(t, dir, "PROCS=1", "GINKGO_FLAGS=--fail-fast", "FLAGS=--builtin "+fixtures).
		expect(t, reports.VerdictNotConformant, "1 failure")
	if !slices.Contains(slices.Collect(maps.Values(got.outcomes())), reports.NotRun) {
		t.Errorf("got %v, want a case that has not run", got.outcomes())
	}
}

// TestGinkgoWithoutMake runs the command in README.md.
func TestGinkgoWithoutMake(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	check(t, err)
	command := exec.Command("sh", "-c", string(regexp.MustCompile(`hack/go tool ginkgo .*`).Find(readme)))
	command.Dir = "../.."
	printed, err := command.CombinedOutput()
	if err != nil || !regexp.MustCompile(`Ran [1-9]\d* of \d+ Specs`).Match(printed) {
		t.Errorf("got the error %v, want specs that pass:\n%s", err, printed)
	}
}

func TestGinkgoOnCluster(t *testing.T) {
	cluster := startCluster(t, fakeapi.Options{}, nil)
	variables := []string{"TARGET=kubeconfig", "KUBECONFIG=" + cluster.kubeconfig, "PROCS=2", "FOCUS=^warnings/"}
	unasked := startMake(t, t.TempDir(), variables...)
	if unasked.command.Wait() == nil {
		t.Error("the run needs no consent")
	}
	expectTexts(t, "the output", unasked.printed.String(), "add --yes")

	startMake(t, t.TempDir(), append(variables, "FLAGS=--yes")...).expect(t, reports.VerdictPartial)
	startMake(t, t.TempDir(), append(variables, "FLAGS=--yes --strict")...).expect(t, reports.VerdictFailed)
	startMake(t, t.TempDir(), append(variables, "FLAGS=--yes --webhook-address=127.0.0.1:19443-19444")...).
		expect(t, reports.VerdictPassed, "2 procs")
	expectClean(t, cluster)
}

func TestGinkgoLeavesNoOldVerdict(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		hasBegun, hasSignal := make(chan struct{}), make(chan struct{})
		begin := sync.OnceFunc(func() { close(hasBegun) })
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isCreateOfConfigMap(r) {
				begin()
				<-hasSignal
			}
			next.ServeHTTP(w, r)
		})
		out := runCases(t, t.Context(), rightRow).out
		r := startMake(t, out, "TARGET=kubeconfig", "KUBECONFIG="+cluster.kubeconfig, "PROCS=2", "FLAGS=--yes")
		select {
		case <-hasBegun:
		case <-time.After(5 * time.Minute):
			t.Error("no case has begun")
		}
		check(t, syscall.Kill(-r.command.Process.Pid, signal))
		close(hasSignal)
		status := r.command.Wait()
		if got, err := output.Read(out); status == nil || err != nil || got.Report.Verdict != reports.VerdictError {
			t.Errorf("%s: got %q (%v) and the status %v:\n%s", signal, got.Report.Verdict, err, status, &r.printed)
		}
		if signal == syscall.SIGINT {
			expectClean(t, cluster)
		}
	}
}
