package admission

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/remote"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// workerGrace is how long workers may take to clean up after they were asked to stop.
const workerGrace = 60 * time.Second

// workerPlan tells a worker which cases there are. The worker reads it from its standard input. After it come the
// numbers of the cases that this worker has to run, one each time it has finished a case. They count the specs in the
// order in which Ginkgo runs them, which is the same in all workers. A number after the last one means that no cases
// are left. The worker stops early when its standard input is closed.
type workerPlan struct {
	Target remote.Handover `json:"target"`
	Source source          `json:"source"`
	Cases  []string        `json:"cases"`
	Exact  bool            `json:"exact"`
}

// workerMessage is a line that a worker prints for its parent process. Exactly one field is set.
type workerMessage struct {
	// Started is the id of a case that starts.
	Started string        `json:"started,omitempty"`
	Result  *reports.Case `json:"result,omitempty"`
	// Dead says why the API server is considered dead.
	Dead string `json:"dead,omitempty"`
}

// workers runs cases in several worker processes, because a process can run Ginkgo only once, and
// Ginkgo runs one case after the other.
type workers struct {
	outcome
	options  RunOptions
	progress display
	plan     workerPlan

	cases    []*format.LoadedCase // the cases of the running workers
	next     int                  // the number of the next case that no worker has yet
	lastExit string               // why the last worker ended, or the last that failed, with its output
}

// display shows the progress of a run. See progress.Cases.
type display interface {
	Print(text string)
	Started(id string)
	Finished(reports.Case)
	Tick()
}

func newWorkers(o RunOptions, progress display) *workers {
	return &workers{
		outcome: outcome{target: reports.TargetInfo{Name: o.Target.Name}, results: map[string]reports.Case{}},
		options: o, progress: progress, plan: workerPlan{Source: o.source(), Exact: o.Exact},
	}
}

// run runs the cases in several processes, and then the serial ones in a single process.
func (w *workers) run(ctx context.Context, cases []*format.LoadedCase) error {
	parallel, serial := splitSerial(cases)
	if err := w.runAll(ctx, parallel, w.options.Procs); err != nil || w.interrupted != "" {
		return err
	}
	return w.runAll(ctx, serial, 1)
}

// splitSerial separates the cases that can run in parallel from the serial ones.
func splitSerial(cases []*format.LoadedCase) (parallel, serial []*format.LoadedCase) {
	for _, c := range cases {
		if c.Serial {
			serial = append(serial, c)
		} else {
			parallel = append(parallel, c)
		}
	}
	return parallel, serial
}

// runAll starts up to procs workers, which share the cases, and returns when all workers have ended.
func (w *workers) runAll(ctx context.Context, cases []*format.LoadedCase, procs int) error {
	if len(cases) == 0 {
		return nil
	}
	group, err := process.NewGroup("workers")
	if err != nil {
		return err
	}
	group.Foreground = true // a credential plugin of the kubeconfig may ask for a password
	w.cases, w.plan.Cases = cases, nil
	for _, c := range cases {
		w.plan.Cases = append(w.plan.Cases, c.ID)
	}
	events := make(chan workerEvent)
	var live []*worker
	var errs []error
	for w.next = 0; w.next < min(procs, len(cases)); w.next++ {
		started, err := w.start(group, events)
		if err != nil {
			errs = append(errs, fmt.Errorf("start worker %d: %w", w.next, err))
			w.interrupt("a worker process could not be started", live)
			break
		}
		live = append(live, started)
	}
	interruption, tick := ctx.Done(), time.NewTicker(time.Second)
	defer tick.Stop()
	var overdue <-chan time.Time
	for len(live) > 0 {
		select {
		case e := <-events:
			w.handle(e, live)
			if e.ended {
				live = slices.DeleteFunc(live, func(one *worker) bool { return one == e.worker })
			}
		case <-interruption:
			interruption = nil
			w.interrupt(context.Cause(ctx).Error(), live)
		case <-overdue:
			errs = append(errs, group.Close()) // the ends of the processes arrive as events
		case <-tick.C:
			w.progress.Tick()
		}
		if w.interrupted != "" && overdue == nil {
			overdue = time.After(workerGrace)
		}
	}
	missing := func(c *format.LoadedCase) bool { _, done := w.results[c.ID]; return !done }
	if w.interrupted == "" && slices.ContainsFunc(cases, missing) {
		w.interrupted = "the worker processes ended before all cases ran: " + w.lastExit
	}
	return errors.Join(append(errs, group.Close())...)
}

// interrupt asks all workers to stop.
func (w *workers) interrupt(why string, live []*worker) {
	if w.interrupted != "" {
		return
	}
	w.interrupted = why
	w.progress.Print("stopping: " + why)
	for _, one := range live {
		_ = one.stdin.Close() // fails if the worker has already ended
	}
}

// handle processes an event of a worker.
func (w *workers) handle(e workerEvent, live []*worker) {
	switch {
	case e.ended:
		exit := e.worker.Exit()
		why, output := exit.Error(), strings.TrimSpace(e.worker.Output())
		if !errors.Is(exit, process.ErrSucceeded) || w.lastExit == "" {
			w.lastExit = why + ": " + output
		}
		if c := e.worker.running; c != nil {
			lost := runner.Describe(c)
			lost.Outcome = reports.Error
			lost.Failures = []reports.Failure{{Message: "the worker process ended before the case did: " + why,
				Line: c.Position.Line, Actual: output}}
			w.finished(lost)
		}
	case e.message.Started != "":
		started := func(c *format.LoadedCase) bool { return c.ID == e.message.Started }
		e.worker.running = w.cases[slices.IndexFunc(w.cases, started)]
		w.progress.Started(e.message.Started)
	case e.message.Result != nil:
		e.worker.running = nil
		w.finished(*e.message.Result)
		fmt.Fprintln(e.worker.stdin, w.next) // fails if the worker has ended or has to stop
		w.next++
	case e.message.Dead != "":
		w.interrupt(e.message.Dead, live)
	}
}

// finished records the result of a case.
func (w *workers) finished(r reports.Case) {
	w.results[r.ID] = r
	w.progress.Finished(r)
}

// workerEvent is a message from a worker, or the end of its process.
type workerEvent struct {
	worker  *worker
	message workerMessage
	ended   bool
}

// worker is a process that runs cases.
type worker struct {
	*process.Process
	running *format.LoadedCase // nil between two cases
	stdin   io.WriteCloser
}

// start starts a worker, which begins with the next case. Its messages, and finally its end, are sent
// to events.
func (w *workers) start(group *process.Group, events chan<- workerEvent) (*worker, error) {
	plan, err := json.Marshal(w.plan)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(w.options.Worker[0], w.options.Worker[1:]...)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // a worker runs one case after the other
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	messages, stdout, err := os.Pipe() // not StdoutPipe, which would be closed before it is read to its end
	if err != nil {
		return nil, err
	}
	defer stdout.Close() // the process has its own copy
	cmd.Stdout = stdout
	started, err := group.Start(cmd)
	if err != nil {
		return nil, errors.Join(err, messages.Close())
	}
	one := &worker{Process: started, stdin: stdin}
	go one.forward(fmt.Appendf(plan, "\n%d\n", w.next), messages, events)
	return one, nil
}

// forward sends the worker's messages to events until the worker ends.
func (w *worker) forward(input []byte, messages io.ReadCloser, events chan<- workerEvent) {
	defer utilruntime.HandleCrash()
	_, _ = w.stdin.Write(input) // fails if the worker has ended or has to stop
	decoder := json.NewDecoder(messages)
	for {
		var message workerMessage
		if err := decoder.Decode(&message); err != nil {
			break // the worker has ended, or was killed while it wrote a line
		}
		events <- workerEvent{worker: w, message: message}
	}
	_ = messages.Close()
	<-w.Done()
	events <- workerEvent{worker: w, ended: true}
}
