package terminal

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func write(t *testing.T, r reports.Report, o reports.TextOptions) string {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, r, o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTextGolden(t *testing.T) {
	for name, tc := range map[string]struct {
		run     reports.Run
		options reports.TextOptions
	}{
		"text-not-conformant.txt": {samples.BadRun(), reports.TextOptions{}},
		"text-narrow.txt":         {samples.BadRun(), reports.TextOptions{Width: 60}},
		"text-color.txt":          {samples.BadRun(), reports.TextOptions{Color: true}},
		"text-conformant.txt":     {samples.Run(samples.Passing()...), reports.TextOptions{}},
		"text-nothing.txt":        {samples.Run(), reports.TextOptions{}},
		"text-policies.txt":       {samples.PolicyRun(90), reports.TextOptions{}},
		"text-definitions.txt":    {samples.DefinitionRun(), reports.TextOptions{}},
	} {
		t.Run(name, func(t *testing.T) {
			samples.Golden(t, name, []byte(write(t, reports.New(tc.run), tc.options)))
		})
	}
}

// TestTextWidth checks that the text fits into the width. The table needs at least 80 columns.
func TestTextWidth(t *testing.T) {
	run := samples.BadRun()
	for i := range 30 {
		run.Results = append(run.Results, samples.Result(fmt.Sprintf("more-%d", i), 100+i, reports.NotRun))
		run.Results[len(run.Results)-1].Reason = strings.Repeat("many words ", i)
	}
	for _, width := range []int{80, 100, 132} {
		for l := range strings.Lines(write(t, reports.New(run), reports.TextOptions{Width: width})) {
			l = strings.TrimRight(l, "\n")
			if strings.Contains(l, "POST") || strings.Contains(l, "ATTACHMENT") ||
				strings.Contains(l, "run it again: ") {
				continue // values and commands are not wrapped
			}
			if n := utf8.RuneCountInString(l); n > width {
				t.Errorf("at width %d, %d columns: %s", width, n, l)
			}
		}
	}
}

// TestTextNoColor checks that the text has no escape sequences without colors, and is the same with
// colors.
func TestTextNoColor(t *testing.T) {
	r := reports.New(samples.BadRun())
	without := write(t, r, reports.TextOptions{})
	if strings.Contains(without, "\x1b") {
		t.Error("an escape sequence without colors")
	}
	with := write(t, r, reports.TextOptions{Color: true})
	for _, code := range []string{"1;31", "1;32", "1", "2", "31", "32", "33", "0"} {
		with = strings.ReplaceAll(with, "\x1b["+code+"m", "")
	}
	if with != without {
		t.Errorf("colors change the text:\n%q\n%q", with, without)
	}
}

// TestTextPartial checks that the table omits areas without executed cases only if the run was a
// selection.
func TestTextPartial(t *testing.T) {
	other := samples.Result("more", 100, reports.NotRun, "webhook.match.wildcard")
	other.Area = "webhook-contract"
	run := samples.Run(append(samples.Passing(), other)...)
	const idle = "1 area in which no case was run\n"
	for focus, want := range map[string]bool{"": false, "^rules/": true} {
		run.Selection.Focus = focus
		out := write(t, reports.New(run), reports.TextOptions{})
		if strings.Contains(out, idle) != want || strings.Contains(out, "\nwebhook-contract ") == want {
			t.Errorf("focus %q: got\n%s", focus, out)
		}
	}
}

// TestTextNotRun checks that reasons are counted and the most common one comes first.
func TestTextNotRun(t *testing.T) {
	run := samples.Run(samples.Passing()...)
	for i, reason := range []string{"since 1.40", "target cannot: nodes", "target cannot: nodes", ""} {
		r := samples.Result(fmt.Sprintf("more-%d", i), 100+i, reports.NotRun, "webhook.match.wildcard")
		r.Cause, r.Reason = reports.CauseTarget, reason
		run.Results = append(run.Results, r)
	}
	run.Results[0].LeftOut = []string{"steps[1]: target cannot: audit", "steps[2]: target cannot: audit"}
	want := "not run: 2 cases: target cannot: nodes\nnot run: 1 case: since 1.40\nnot run: 1 case: target\nleft out: 2 steps: target cannot: audit\n\n"
	if out := write(t, reports.New(run), reports.TextOptions{}); !strings.Contains(out, want) {
		t.Errorf("got\n%s\nwithout\n%s", out, want)
	}
}

// TestTextManyFailures checks that only some of many failures are described in detail, but all are
// named.
func TestTextManyFailures(t *testing.T) {
	run := samples.Run()
	for i := range 500 {
		r := samples.Result(fmt.Sprintf("case-%03d", i), 10+i, reports.Fail, "webhook.match.operations.create")
		r.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect.code", Message: "code differs", Expected: "200",
			Actual: "500"}}
		run.Results = append(run.Results, r)
	}
	out := write(t, reports.New(run), reports.TextOptions{})
	if got := strings.Count(out, "expected: 200"); got != detailLimit {
		t.Errorf("%d cases at length, want %d", got, detailLimit)
	}
	if got := strings.Count(out, "FAIL "); got != 500 {
		t.Errorf("%d cases named, want 500", got)
	}
	if !strings.HasSuffix(out, "verdict: not conformant\n") {
		t.Error("the verdict is not the last line")
	}
}

func TestTextHugeValues(t *testing.T) {
	run := samples.Run(samples.Result("create", 12, reports.Fail, "webhook.match.operations.create"))
	run.Results[0].Failures = []reports.Failure{{Message: "differs", Expected: strings.Repeat("a\n", 100000),
		Actual: strings.Repeat("b\n", 100000)}}
	if out := write(t, reports.New(run), reports.TextOptions{}); strings.Count(out, "\n") > 1500 ||
		!strings.Contains(out, "... 99500 more lines") {
		t.Errorf("%d lines", strings.Count(out, "\n"))
	}
}

func TestWriteTextError(t *testing.T) {
	if err := Write(brokenWriter{}, reports.New(samples.BadRun()), reports.TextOptions{}); err == nil {
		t.Error("a writer's error is lost")
	}
}

// TestDescribe checks the description that Ginkgo shows for a failed case.
func TestDescribe(t *testing.T) {
	r := samples.BadRun().Results[3]
	samples.Golden(t, "describe.txt", []byte(Describe(r)))
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// TestTextSelectedCases checks that the text does not list the cases that --focus leaves out.
func TestTextSelectedCases(t *testing.T) {
	run := samples.PolicyRun(0)
	run.Selection.Focus = "owned"
	for i := range run.Results[1:] {
		run.Results[i+1].Outcome, run.Results[i+1].Cause = reports.NotRun, reports.CauseDeselected
	}
	text := write(t, reports.New(run), reports.TextOptions{})
	if !strings.Contains(text, "owned") || strings.Contains(text, "no-owner") {
		t.Errorf("want only the case owned:\n%s", text)
	}
}
