package reports_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestTimes(t *testing.T) {
	report := reports.New(samples.BadRun())
	var whole, times bytes.Buffer
	if err := reports.WriteJSON(&whole, report); err != nil {
		t.Fatal(err)
	}
	if err := reports.WriteTimes(&times, report); err != nil {
		t.Fatal(err)
	}
	want := map[string]time.Duration{}
	for _, name := range []string{"create", "update", "delete", "connect"} { // exec was not run
		want["matching-rules/operations/"+name] = 10 * time.Millisecond
	}
	for name, file := range map[string]*bytes.Buffer{"report.json": &whole, "times.json": &times} {
		got, err := reports.ReadTimes(name, file.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestReadTimesRejects(t *testing.T) {
	for name, tc := range map[string]struct{ file, want string }{
		"no JSON":      {"{\"schemaVersion\": 1,\n]", "f: line 2, column 1: invalid character"},
		"another file": {`{"cases": []}`, "f: not a Gatehouse report or times file"},
		"another version": {`{"schemaVersion": 9}`,
			"f: schemaVersion 9 is not supported: this version of Gatehouse reads 2"},
		"a wrong type": {`{"schemaVersion": 2, "cases": [{"id": "a", "duration": "1s"}]}`, "f: line 1, column"},
		"a negative time": {`{"schemaVersion": 2, "cases": [{"id": "a", "duration": -1}]}`,
			"f: cases[0].duration: -1 is negative"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := reports.ReadTimes("f", []byte(tc.file)); err == nil ||
				!strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %s", err, tc.want)
			}
		})
	}
}
