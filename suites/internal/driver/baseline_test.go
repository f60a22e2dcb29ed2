package driver_test

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
)

func writeBaseline(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "baseline.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// newResult returns a result in which one of two webhooks is a gap, with findings of some levels.
func newResult(levels ...reports.Level) reports.Result {
	r := reports.Result{
		Name: "webhook", Unit: reports.KindWebhook, Start: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC),
		Checked: []reports.Item{{Kind: reports.KindWebhook, Name: "a"}},
		Gaps: []reports.Gap{
			{Key: "gap webhook b", Reason: "no request", Items: []reports.Item{{Kind: reports.KindWebhook, Name: "b"}}},
		},
	}
	for _, level := range levels {
		r.Add(reports.Rule{ID: "rule", Level: level}, reports.Finding{Key: string(level)})
	}
	return r
}

// apply applies a baseline to a result. The run would have found all keys but "untried".
func apply(t *testing.T, path string, isWritten bool, r reports.Result) reports.Report {
	t.Helper()
	baseline, err := driver.ReadBaseline(path, isWritten)
	if err == nil {
		baseline.Apply(&r, driver.Scope{WouldFind: func(_ reports.Result, key string) bool { return key != "untried" }})
		if _, isWritten := baseline.Outlook(r); isWritten {
			err = baseline.Write()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return reports.New(r)
}

func TestBaselineAccepts(t *testing.T) {
	path := writeBaseline(t, `
- {key: rule failure, reason: ticket 7, expires: 2026-03-01}
- {key: rule warning, expires: 2026-02-28}
- {key: gap webhook b}
- {key: gone}
- {key: untried}`)
	report := apply(t, path, false, newResult(reports.LevelFailure, reports.LevelWarning))
	var got []string
	for _, f := range report.Findings {
		got = append(got, fmt.Sprintf("%s %s, line %d: %s", f.Level, f.Key, f.Position.Line, f.Accepted))
	}
	want := []string{
		"failure rule failure, line 0: ticket 7", "warning rule warning, line 0: ",
		"note baseline.expired rule warning, line 3: ", "note baseline.unused gone, line 5: ",
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if want := "passed: 1 warning, 2 accepted by the baseline; checked 1 of 2 webhooks"; report.Summary != want {
		t.Errorf("got %q, want %q", report.Summary, want)
	}
}

func TestBaselineAcceptsKeysWithoutItsFile(t *testing.T) {
	for _, isWritten := range []bool{false, true} {
		path := writeBaseline(t, "[{key: lasting}, {key: future, expires: 9999-01-01}, {key: past, expires: 2000-01-01}]")
		baseline, err := driver.ReadBaseline(path, isWritten)
		if err := errors.Join(err, os.Remove(path)); err != nil {
			t.Fatal(err)
		}
		for key, want := range map[string]bool{"lasting": true, "future": true, "past": isWritten, "new": isWritten} {
			if got := baseline.Accepts(key); got != want {
				t.Errorf("with isWritten=%t: Accepts(%q) = %t, want %t", isWritten, key, got, want)
			}
		}
	}
	if (*driver.Baseline)(nil).Accepts("new") {
		t.Error("a run without a baseline accepts a key")
	}
}

func TestBaselineWithoutEntries(t *testing.T) {
	for _, text := range []string{"", "[]", "# none\n\n  # - key: a", "---\r\n# none\r\n"} {
		if _, err := driver.ReadBaseline(writeBaseline(t, text), false); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestBaselineIsWritten(t *testing.T) {
	const before = "[{key: rule failure, reason: 'see: #7', expires: 2030-01-01}, {key: gap webhook a}, {key: old}, " +
		"{key: untried}]"
	path := writeBaseline(t, before)
	result := func() reports.Result {
		r := newResult(reports.LevelFailure, reports.LevelNote)
		r.Add(reports.Rule{ID: "odd", Level: reports.LevelWarning}, reports.Finding{
			Key: "a: [b] #c", Message: "the first: line\nthe second",
		})
		r.Add(reports.Rule{ID: "old", Level: reports.LevelWarning}, reports.Finding{Message: "not a reason"})
		return r
	}
	interrupted := result()
	interrupted.Error = "signal: interrupt"
	apply(t, path, true, interrupted)
	if data, _ := os.ReadFile(path); string(data) != before {
		t.Errorf("an interrupted run has written\n%s", data)
	}
	written := apply(t, path, true, result())
	data, _ := os.ReadFile(path)
	const want = `- {key: rule failure, reason: 'see: #7', expires: 2030-01-01}
- {key: old}
- {key: untried}
- key: gap webhook b
  reason: no request
  origin: [gatehouse webhook, webhook b]
- key: 'odd a: [b] #c'
  reason: 'the first: line'
  origin: [gatehouse webhook]
`
	if string(data) != want {
		t.Errorf("got\n%s\nwant\n%s", data, want)
	}
	if read := apply(t, path, false, result()); read.Verdict != reports.VerdictPassed ||
		read.Summary != written.Summary {
		t.Errorf("got %q while writing, and %q later", written.Summary, read.Summary)
	}
}

func TestAnyMessageCanBeAReason(t *testing.T) {
	parts := []string{" ", "#", ": ", "- ", "'", `"`, `\`, "{", "*a", "null", "1", "\r", "\t", "\x1b[2J", "\xff", "\u2028", "ä"}
	random := rand.New(rand.NewPCG(1, 0))
	r := newResult()
	for i := range 300 {
		var message strings.Builder
		for range i%5 + i/290*1000 {
			message.WriteString(parts[random.IntN(len(parts))])
		}
		r.Add(reports.Rule{ID: "rule", Level: reports.LevelWarning}, reports.Finding{
			Key: strconv.Itoa(i), Message: message.String(),
		})
	}
	path := writeBaseline(t, "")
	apply(t, path, true, r)
	for _, f := range apply(t, path, false, r).Findings {
		want := cmp.Or(driver.Brief(f.Message), "it is in "+path)
		if f.Accepted != want || utf8.RuneCountInString(want) > 203 {
			t.Errorf("got the reason %q, want %q, with at most 200 characters of the message", f.Accepted, want)
		}
	}
}

func TestReadBaselineRejects(t *testing.T) {
	for text, want := range map[string]string{
		"PASSWORD=sesame":                 ":1:1: got a single value, want a list of entries",
		"- {reason: x}":                   `"key" is missing`,
		"- {key: a, until: 2030-01-01}":   `unknown field "until"`,
		"- {key: a}\n- {key: a}":          ":2:9: key: line 1 has the same key",
		"- {key: a, expires: 31.12.2030}": `expires: got "31.12.2030", want the last day`,
	} {
		_, err := driver.ReadBaseline(writeBaseline(t, text), false)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
	if _, err := driver.ReadBaseline(filepath.Join(t.TempDir(), "absent"), false); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an absent file: got %v", err)
	}
}

// FuzzBaseline checks that a written baseline accepts what it was written for, and keeps the reasons.
func FuzzBaseline(f *testing.F) {
	for _, text := range []string{"4711", "no", "null", "a: b #c", "\x7f", "\xff", "a\n b\n", "\u0085"} {
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, name, reason string) {
		result := func() reports.Result {
			r := newResult(reports.LevelFailure)
			r.Add(reports.ValidRule(), reports.Finding{Key: name})
			var list reports.Checklist
			list.Add(reports.Item{Kind: reports.KindFile, Name: name}, reports.Gap{})
			r.AddChecklist(&list)
			return r
		}
		reason = strings.ToValidUTF8(reason, "")
		path := writeBaseline(t, fmt.Sprintf("- {key: rule failure, reason: %+q, expires: 2999-01-01}", reason))
		apply(t, path, true, result())
		report := apply(t, path, false, result())
		got := report.Findings[0].Accepted
		if report.Verdict != reports.VerdictPassed || (reason != "" && got != reason) {
			t.Errorf("got %q with the reason %q, want passed with %q", report.Summary, got, reason)
		}
	})
}
