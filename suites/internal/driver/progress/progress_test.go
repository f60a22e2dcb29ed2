package progress

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// start is the start time of the runs in these tests.
var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// TestProgressLeft checks the estimate of the remaining time.
func TestProgressLeft(t *testing.T) {
	ids := []string{"a", "b", "c", "d"}
	for name, test := range map[string]struct {
		done  int
		after time.Duration
		want  string
	}{
		"nothing is done":  {0, time.Minute, "0 of 4 cases"},
		"at the beginning": {1, 900 * time.Millisecond, "1 of 4 cases"},
		"in equal parts":   {1, 10 * time.Second, "1 of 4 cases, about 30s left"},
		"further":          {2, 12 * time.Second, "2 of 4 cases, about 12s left"},
		"all are done":     {4, 20 * time.Second, "4 of 4 cases, about 0s left"},
	} {
		t.Run(name, func(t *testing.T) {
			now := start
			p := NewCases(nil, len(ids))
			p.now = func() time.Time { return now }
			p.Started(ids[0])
			for _, id := range ids[:test.done] {
				p.Finished(reports.Case{ID: id, Outcome: reports.Pass})
			}
			now = now.Add(test.after)
			p.shownAt = time.Time{}
			p.showStatus()
			if got := p.status; got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestProgress(t *testing.T) {
	failed := reports.Case{ID: "a/b/c", Outcome: reports.Fail, Failures: []reports.Failure{{Message: "is absent\nat length"}}}
	const clear = "\r\x1b[K"
	for name, test := range map[string]struct {
		display *Display
		want    string
	}{
		"plain lines": {&Display{}, "go\n1 of 3 cases\nFAIL a/b/c: is absent\n2 of 3 cases, 1 not as expected\n"},
		"a terminal": {&Display{terminal: true, width: 20},
			clear + "go\n" + clear + clear + "1 of 3 cases  a/b/c" + clear + "FAIL a/b/c: is absent\n" + clear +
				"1 of 3 cases  a/b/c" + clear + "2 of 3 cases, 1 not" + clear},
		"colors": {&Display{color: true},
			"go\n1 of 3 cases\n\x1b[31mFAIL\x1b[0m a/b/c: is absent\n2 of 3 cases, 1 not as expected\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			now := start
			p := &Cases{Display: test.display, all: 3, causes: map[string]bool{}}
			p.out, p.shownAt, p.now = &out, start, func() time.Time { return now }
			tickLater := func() {
				now = now.Add(plainInterval)
				p.showStatus()
			}
			p.start = start.Add(time.Hour) // this prevents an estimate
			p.Print("go")
			p.Started("a/b/c") // too early for a status
			p.Finished(reports.Case{ID: "a/b/b", Outcome: reports.Pass})
			tickLater()
			tickLater() // nothing new
			p.Finished(failed)
			tickLater()
			p.End()
			if diff := cmp.Diff(test.want, out.String()); diff != "" {
				t.Errorf("written (-want +got):\n%s", diff)
			}
		})
	}
}
