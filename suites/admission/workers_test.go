package admission

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// fakeWorkerArgument makes the test program run fakeWorker.
const fakeWorkerArgument = "fake-worker"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == fakeWorkerArgument {
		os.Exit(fakeWorker())
	}
	if len(os.Args) > 1 && os.Args[1] == "worker" { // for the example
		if err := RunWorker(context.Background()); err != nil {
			log.Fatal(err)
		}
		return
	}
	os.Exit(m.Run())
}

// fakeWorker is a worker that does what the last part of each case id says, such as crash.
func fakeWorker() int {
	var plan workerPlan
	stdin := json.NewDecoder(os.Stdin)
	if err := stdin.Decode(&plan); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	messages := json.NewEncoder(os.Stdout)
	for number := 0; ; {
		if err := stdin.Decode(&number); err != nil || number >= len(plan.Cases) {
			return 0
		}
		id := plan.Cases[number]
		messages.Encode(workerMessage{Started: id})
		result := reports.Case{ID: id, Outcome: reports.Pass}
		switch id[strings.LastIndex(id, "/")+1:] {
		case "crash":
			fmt.Fprintln(os.Stderr, "last words")
			self, _ := os.FindProcess(os.Getpid())
			self.Kill()
			select {}
		case "forget":
			return 0
		case "wait": // until the parent closes the pipe
			io.Copy(io.Discard, os.Stdin)
			result.Outcome = reports.Error
			messages.Encode(workerMessage{Result: &result})
			return 0
		case "dead":
			messages.Encode(workerMessage{Dead: "connection refused"})
			result.Outcome = reports.Error
		}
		messages.Encode(workerMessage{Result: &result})
	}
}

func TestWorkers(t *testing.T) {
	for name, test := range map[string]struct {
		cases, serial []string
		procs         int
		interrupt     bool
		want          map[string]string
		interrupted   string
	}{
		"all pass": {
			cases: []string{"1", "2", "3"}, serial: []string{"4"}, procs: 2,
			want: map[string]string{"1": "pass", "2": "pass", "3": "pass", "4": "pass"},
		},
		"one process for many": {
			cases: []string{"1", "2"}, procs: 1, want: map[string]string{"1": "pass", "2": "pass"},
		},
		"a worker is killed": {
			cases: []string{"crash", "2", "3", "4", "5", "6"}, serial: []string{"7"}, procs: 2,
			want: map[string]string{
				"2": "pass", "3": "pass", "4": "pass", "5": "pass", "6": "pass", "7": "pass",
				"crash": "error: the worker process ended before the case did: signal: killed: last words",
			},
		},
		"all workers are killed": {
			cases: []string{"crash", "2"}, serial: []string{"3"}, procs: 1,
			want: map[string]string{
				"crash": "error: the worker process ended before the case did: signal: killed: last words",
			},
			interrupted: "the worker processes ended before all cases ran: signal: killed: last words",
		},
		"a worker sends no result": {
			cases: []string{"forget", "2"}, procs: 2,
			want: map[string]string{"2": "pass",
				"forget": "error: the worker process ended before the case did: exit status 0: "},
		},
		"the API server fails": {
			cases: []string{"dead", "wait", "never"}, serial: []string{"4"}, procs: 3,
			want:        map[string]string{"dead": "error", "wait": "error", "never": "pass"},
			interrupted: "connection refused",
		},
		"an interruption": {
			cases: []string{"wait", "wait", "never"}, serial: []string{"4"}, procs: 1, interrupt: true,
			want: map[string]string{"wait": "error"}, interrupted: "enough",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var cases []*format.LoadedCase
			for _, id := range test.cases {
				cases = append(cases, &format.LoadedCase{ID: id})
			}
			for _, id := range test.serial {
				cases = append(cases, &format.LoadedCase{ID: id, Serial: true})
			}
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			progress := onStart(func() {
				if test.interrupt {
					cancel(errors.New("enough"))
				}
			})
			s := newWorkers(RunOptions{Worker: []string{os.Args[0], fakeWorkerArgument}, Procs: test.procs}, progress)
			if err := s.run(ctx, cases); err != nil {
				t.Fatal(err)
			}
			got := map[string]string{}
			for id, r := range s.results {
				got[id] = string(r.Outcome)
				for _, f := range r.Failures {
					got[id] += ": " + f.Message + ": " + f.Actual
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("results (-want +got):\n%s", diff)
			}
			if s.interrupted != test.interrupted {
				t.Errorf("interrupted %q, want %q", s.interrupted, test.interrupted)
			}
		})
	}
}

// onStart is a display that calls a function when a case starts.
type onStart func()

func (f onStart) Started(string)      { f() }
func (onStart) Print(string)          {}
func (onStart) Finished(reports.Case) {}
func (onStart) Tick()                 {}

func TestRunWorkerWithInvalidPlan(t *testing.T) {
	for name, input := range map[string]string{
		"no plan":      "",
		"unknown case": `{"cases": ["no/such/case"]}`,
	} {
		t.Run(name, func(t *testing.T) {
			var messages bytes.Buffer
			if err := runWorker(t.Context(), strings.NewReader(input), &messages); err == nil {
				t.Error("no error")
			}
			if messages.Len() > 0 {
				t.Errorf("messages: %s", &messages)
			}
		})
	}
}
