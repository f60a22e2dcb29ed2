package webhook_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// endOnce ends the operator or its review in some way, but only in the first call of all its processes.
func endOnce(how string) {
	if os.Mkdir("ended", 0o700) != nil {
		return
	}
	switch how {
	case "exits":
		os.Exit(2)
	case "is-killed":
		own, _ := os.FindProcess(os.Getpid()) // it exists
		_ = own.Kill()
		select {}
	}
	fmt.Print("panic: nil map\nmain.decide()\n\t/src/webhook.go:7\n")
	panic(http.ErrAbortHandler)
}

func TestProvenCrashFailsAlthoughItDoesNotOccurAgain(t *testing.T) {
	skipIfShort(t, "it restarts a process")
	t.Parallel()
	for _, mode := range []string{"once-exits", "once-panics"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			o := operator{mode: mode}.options(t)
			dir := filepath.Dir(o.ConfigFile)
			o.Focus, o.Inputs = "contract.answers$", 6
			report := check(t, o)
			want := []string{"contract.answers operator.example.com unconfirmed"}
			if got := keys(report, reports.LevelFailure); !slices.Equal(got, want) || report.Findings[0].Saved.Name == "" {
				t.Fatalf("got the failures %q, want %q with a saved request:\n%s", got, want, text(report))
			}
			if err := os.Remove(filepath.Join(dir, "ended")); err != nil {
				t.Fatal(err)
			}
			o.Baseline, o.WriteBaseline = filepath.Join(dir, "baseline.yaml"), true
			check(t, o)
			if written, _ := os.ReadFile(o.Baseline); !strings.Contains(string(written), "sporadic: true") {
				t.Errorf("a run without the crash would remove its entry:\n%s", written)
			}
		})
	}
}

func TestKilledProcessIsAnError(t *testing.T) {
	t.Parallel()
	o := operator{mode: "once-is-killed"}.options(t)
	report, err := webhook.Check(t.Context(), o)
	if !errors.Is(err, deploy.ErrKilled) || report.ExitStatus != 3 {
		t.Errorf("got the error %v and\n%s", err, text(report))
	}
}

func TestUnprovenCrashThatDoesNotOccurAgainIsAGap(t *testing.T) {
	t.Parallel()
	var hasCrashed atomic.Bool
	o := project{samples: blue, focus: "contract.answers", bug: func(c corev1.ConfigMap) {
		// controller-runtime logs the stack trace where Gatehouse does not see it.
		panicIf(c.GenerateName != "" && !hasCrashed.Swap(true), "only once")
	}}.options(t)
	report := check(t, o)
	gaps := gapKeys(report)
	if report.ExitStatus != 4 || len(gaps) != 1 || !strings.HasPrefix(gaps[0], "gap unconfirmed contract.answers colors.") {
		t.Errorf("got the gaps %q:\n%s", gaps, text(report))
	}
	review, err := os.ReadFile(filepath.Join(o.Failures, "webhook.unconfirmed", "1", "review.json"))
	if !strings.Contains(string(review), "generateName") {
		t.Errorf("got the saved review %s and the error %v", review, err)
	}
}

func TestEntryForARareCrashOfACaseStays(t *testing.T) {
	t.Parallel()
	for crashes, isSporadic := range map[int32]bool{1: true, 2: false} {
		var calls atomic.Int32
		bug := func(corev1.ConfigMap) { panicIf(calls.Add(1) <= crashes, "not always") }
		o := project{cases: redIsDenied, bug: bug}.options(t)
		o.Focus, o.Baseline, o.WriteBaseline = "^test/", filepath.Join(t.TempDir(), "baseline.yaml"), true
		check(t, o)
		check(t, o)
		if written, _ := os.ReadFile(o.Baseline); strings.Contains(string(written), "key: case test/") != isSporadic {
			t.Errorf("after %d crashes, and a run without one:\n%s", crashes, written)
		}
	}
}

func TestRestartThatHangsIsAGap(t *testing.T) {
	skipIfShort(t, "it waits for a start")
	t.Parallel()
	p := operator{mode: "waits-for-a-lock"}.project()
	p.settings, p.focus, p.inputs = "run: {ready: {timeout: 10s}}", "", 1
	if report := p.check(t); !slices.Contains(gapKeys(report), "gap restart") {
		t.Errorf("got\n%s", text(report))
	}
}
