// Package policy tests admission policies with tables of cases. [Run] runs the cases of
// fixtures.Tables with package runner. On fakeapi, each case has its own API server. From the
// server's decision records, Run finds out which expression of which policy decided each case, and
// which expressions no case has evaluated.
package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Options select the API server and how the cases run on it.
type Options struct {
	// Target is the API server. A fakeapi target starts a server for each case of a policy, and for
	// each group of definitions. On envtest, all cases share a server and run one after the other.
	Target target.Options
	// Procs is the number of cases that run at the same time on fakeapi servers; 0 means one.
	Procs int
	// Definitions means that the cases test custom resources. The coverage is that of the
	// validation rules in their definitions, not that of policies.
	Definitions bool
	// Explain adds a transcript to the results of passed cases too, with explanations of the
	// server's decisions.
	Explain bool
}

// Outcome is the result of a run.
type Outcome struct {
	// Target describes the server.
	Target reports.TargetInfo
	// Results are the results of the cases, in order. Cases that did not run because ctx was
	// canceled have no result.
	Results []reports.Result
	// Policies are the policies or definitions in the tables' manifests, with the results of their
	// expressions. It is nil if the server does not record its decisions.
	Policies []reports.PolicyCoverage
}

// Run runs the cases of the tables. An error means that the environment failed.
func Run(ctx context.Context, tables *fixtures.Tables, o Options) (Outcome, error) {
	if err := target.CheckPrivate(o.Target.Name); err != nil {
		return Outcome{}, err
	}
	o.Target.Needs = target.Needs(tables.Cases)
	run := &run{options: o, results: make([]*reports.Result, len(tables.Cases)),
		coverage: newCoverage(tables.Manifests, o.Definitions)}
	err := run.runAll(ctx, tables.Cases)
	if run.webhooks != nil {
		err = errors.Join(err, run.webhooks.Close())
	}
	outcome := Outcome{Target: run.info}
	for _, result := range run.results {
		if result != nil {
			outcome.Results = append(outcome.Results, *result)
		}
	}
	if run.recorded {
		outcome.Policies = run.coverage.policies()
	}
	reportManifestsOnce(outcome.Results)
	return outcome, err
}

// reportManifestsOnce replaces the results of cases that failed because of the same manifest as an
// earlier case.
func reportManifestsOnce(results []reports.Result) {
	reportedBy := map[string]string{}
	for i, result := range results {
		if result.Outcome != reports.Fail || !isManifest(result.Failures[0].Step) {
			continue
		}
		position := result.Failures[0].Step
		if reportedBy[position] == "" {
			reportedBy[position] = result.ID
			continue
		}
		results[i] = reports.Result{
			ID: result.ID, Title: result.Title, Area: result.Area, File: result.File, Line: result.Line,
			Outcome: reports.NotRun, Cause: reports.CauseManifest,
			Reason: fmt.Sprintf("the API server rejected the manifest at %s: see %s", position, reportedBy[position]),
		}
	}
}

// isManifest reports whether a part of a case is the position of a manifest.
func isManifest(part string) bool { return strings.Contains(part, ":") }

// run is the state of a call of Run.
type run struct {
	options  Options
	webhooks *webhookserver.Pool // nil if no case needs webhook servers

	mu       sync.Mutex
	info     reports.TargetInfo
	results  []*reports.Result // in the order of the cases
	recorded bool              // the server records its decisions
	coverage *coverage
}

// runCase runs a case and adds the decisions of policies to its result.
func (r *run) runCase(ctx context.Context, t target.Target, server *runner.Server, index int,
	c *fixtures.LoadedCase) {
	var answered []reports.Step
	server.OnAnswer = func(_ string, step reports.Step) { answered = append(answered, step) }
	result := runner.Run(ctx, server, withoutDefinitions(c))
	result.Transcript = slices.DeleteFunc(result.Transcript, func(s reports.Step) bool {
		return isManifest(s.Step) && s.Code == http.StatusCreated // says nothing about the case
	})
	for i := range result.Failures {
		if f := &result.Failures[i]; f.Path == "expect" {
			f.Actual = "" // the message already says why the request failed
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if recorder, ok := t.(runner.DecisionRecorder); ok {
		for _, step := range answered {
			result.Decided = append(result.Decided, r.coverage.addDecisions(c, step.Step,
				recorder.Decisions(step.AuditID))...)
		}
	}
	if r.options.Explain && result.Outcome == reports.Pass {
		result.Transcript = explainedSteps(t, answered)
	}
	r.results[index] = &result
}

// explainedSteps returns the requests of a case's steps, with explanations of the server's
// decisions.
func explainedSteps(t target.Target, answered []reports.Step) []reports.Step {
	var steps []reports.Step
	for _, step := range answered {
		if !strings.HasPrefix(step.Step, "steps[") {
			continue
		}
		step.Decision = t.Explain(step.AuditID)
		steps = append(steps, step)
	}
	return steps
}
