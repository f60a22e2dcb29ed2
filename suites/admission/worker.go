package admission

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/formatter"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
)

// RunWorker is the main function of a process that [Run] has started. It takes over the standard
// input and output. An error means that the worker could not start.
func RunWorker(ctx context.Context) error {
	messages := os.Stdout
	os.Stdout, formatter.ColorableStdOut = os.Stderr, formatter.ColorableStdErr // for everything else
	return runWorker(ctx, os.Stdin, messages)
}

// runWorker runs the cases of the plan on stdin and writes their results to messages. It stops
// early when stdin is closed.
func runWorker(ctx context.Context, stdin io.Reader, messages io.Writer) error {
	input := json.NewDecoder(stdin)
	var plan workerPlan
	if err := input.Decode(&plan); err != nil {
		return fmt.Errorf("read the plan: %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	numbers := make(chan int)
	go func() { // runs until the process ends, at the latest
		var number int
		for input.Decode(&number) == nil {
			numbers <- number
		}
		cancel(errors.New("the run was stopped"))
	}()
	set, err := loadPlanned(plan)
	if err != nil {
		return err
	}
	server, disconnect, err := connect(plan.Target, plan.Exact)
	if err != nil {
		return err
	}
	defer disconnect()
	out := &messageWriter{encoder: json.NewEncoder(messages)}
	spec, mine := -1, -1
	describe(set, func(specCtx context.Context, c *format.LoadedCase) {
		spec++
		if mine < spec {
			select {
			case mine = <-numbers:
			case <-ctx.Done():
			}
		}
		if spec != mine || ctx.Err() != nil {
			return // ginkgo.Skip would take twice as long
		}
		linked, stop := context.WithCancelCause(specCtx)
		defer stop(nil)
		defer context.AfterFunc(ctx, func() { stop(context.Cause(ctx)) })()
		out.write(workerMessage{Started: c.ID})
		result, dead := runner.RunWithRetry(linked, server, c)
		out.write(workerMessage{Result: &result})
		if dead != nil {
			out.write(workerMessage{Dead: dead.Error()})
		}
		assert(result, dead)
	})
	suite, reporter := ginkgo.GinkgoConfiguration()
	suite.RandomSeed = 1
	suite.RandomizeAllSpecs = true // or all processes would run the cases that wait at the same time
	suite.Timeout = 24 * time.Hour
	suite.GracePeriod = workerGrace
	reporter.Succinct, reporter.NoColor = true, true
	ginkgo.RunSpecs(ignoreFailures{}, "gatehouse conformance", suite, reporter)
	return out.err
}

// loadPlanned loads the cases that the plan names.
func loadPlanned(plan workerPlan) (*format.Set, error) {
	files := sets.New[string]()
	for _, id := range plan.Cases {
		files.Insert(fileOf(id))
	}
	all, err := plan.Source.load(sets.List(files)...)
	if err != nil {
		return nil, err
	}
	set := &format.Set{BehaviorList: all.BehaviorList}
	for _, c := range all.Cases {
		if slices.Contains(plan.Cases, c.ID) {
			set.Cases = append(set.Cases, c)
		}
	}
	if len(set.Cases) != len(plan.Cases) {
		return nil, fmt.Errorf("%d of %d cases in the plan do not exist in the fixtures",
			len(plan.Cases)-len(set.Cases), len(plan.Cases))
	}
	return set, nil
}

// messageWriter writes messages as lines of JSON and keeps the first error.
type messageWriter struct {
	mu      sync.Mutex
	encoder *json.Encoder
	err     error
}

func (w *messageWriter) write(m workerMessage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.encoder.Encode(m); err != nil && w.err == nil {
		w.err = fmt.Errorf("send a message to the parent process: %w", err)
	}
}

// ignoreFailures is a GinkgoTestingT that ignores failures: the results already contain them.
type ignoreFailures struct{}

func (ignoreFailures) Fail() {}
