package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
)

// This file decides when a case runs again, and what excuses it. A wrong answer that a run has seen ends as
// a failure, a warning or a gap. Only an optional behavior, or a known fault of fakeapi, ends as a note.

const (
	// passesAfterFailure is how often a case must pass after a wrong answer to count as unstable, not as failed.
	passesAfterFailure = 3
	// maxConfirmed is the number of repeated failures after which a server is known to be broken.
	maxConfirmed = 100
)

// conditions are the facts about a run on which the outcomes of its cases depend.
type conditions struct {
	target  reports.TargetInfo
	isExact bool
	// isCluster means that the server is an existing cluster, which may have several API servers.
	isCluster bool
	// hasLongWaits means that each run of a case waits for all API servers, also the first one.
	hasLongWaits bool
	// confirmed counts the cases that have failed in two runs.
	confirmed int
}

// runCase runs a case until its outcome is known. The error says why no other case can run either.
func (s *servers) runCase(ctx context.Context, c *format.LoadedCase) (_ reports.Case, fatal error) {
	known := s.conditions
	known.confirmed = int(s.confirmed.Load())
	var runs []runner.Observation
	observe := func(waitsLong bool) runner.Observation {
		r, stop := s.runners[c], func() {}
		if waitsLong {
			r, stop = r.WithLongWaits()
		}
		defer stop()
		return runner.Observe(ctx, r, c, runs...)
	}
	for {
		last := observe(known.hasLongWaits || len(runs) > 0)
		if last.Outcome == reports.Error {
			fatal = s.runners[c].CheckAlive(ctx)
		}
		last.IsLast = last.IsLast || fatal != nil || ctx.Err() != nil
		runs = append(runs, last)
		result, isFinal := decide(c, runs, known)
		if !isFinal {
			continue
		}
		if result.Outcome == reports.Fail && len(runs) > 1 {
			s.confirmed.Add(1)
		}
		return result, fatal
	}
}

// decide returns the outcome of a case from its runs so far. If that is not final, the case must run again.
func decide(c *format.LoadedCase, runs []runner.Observation, known conditions) (result reports.Case, isFinal bool) {
	last := runs[len(runs)-1]
	result = excuse(c, last, known)
	isRight := result.Outcome.IsExecuted() && result.Outcome != reports.Fail
	// Runs without an answer do not count. Of the other earlier runs, the first was wrong and the rest were right.
	earlier := slices.DeleteFunc(slices.Clone(runs[:len(runs)-1]), hasNoAnswer)
	wasWrong := len(earlier) > 0

	switch {
	case !wasWrong && result.Outcome == reports.Pass && known.requiresFault(c):
		result.Outcome = reports.Fail
		result.Failures = []reports.Failure{{
			Message: "the case passes, but behaviors.yaml says that this server has the known fault " + c.Fault.ID,
			Advice:  "correct behaviors.yaml, or run the suite without --exact",
		}}
	case !wasWrong && (isRight || result.Outcome == reports.NotRun):
	case (!wasWrong || hasNoAnswer(last)) && mayRunAgain(runs, known):
		return result, false
	case wasWrong && isRight && len(earlier) < passesAfterFailure && !last.IsLast:
		return result, false
	case wasWrong && isRight:
		return unstable(earlier[0], known), true
	case isBroken(runs):
		return excuse(c, asFailure(last), known), true
	case wasWrong && result.Outcome != reports.Fail: // a later error or excuse takes nothing back
		return withAdvice(c, earlier[0].Case, known), true
	}
	if !wasWrong && len(runs) > 1 {
		result.Retries = slices.Concat(runs[0].Retries, runs[0].Failures, result.Retries)
	}
	return withAdvice(c, result, known), true
}

// excuse returns the result of one run, with the outcome that its evidence allows.
func excuse(c *format.LoadedCase, run runner.Observation, known conditions) reports.Case {
	result := run.Case
	isCrash := run.Err != nil || run.Ending == runner.InternalError
	switch {
	case run.Owner != "":
		result.Outcome, result.Cause, result.Reason = reports.NotRun, reports.CauseClusterRule, run.Owner
		result.Failures, result.Transcript, result.Fixture = nil, nil, nil
	case run.Outcome != reports.Fail, len(run.Missing) > 0:
	case showsFault(c, run) && known.target.Excuses(*c.Fault):
		result.Outcome, result.Reason = reports.KnownFault, "known fault "+c.Fault.ID
	case c.IsOptional() && !known.isExact && !isCrash:
		result.Outcome, result.Reason = reports.Optional, "the behavior is optional"
	}
	return result
}

// showsFault reports whether a run has failed only where its known fault shows. A mismatch without a path has
// occurred before the request, as for a kind that is not served.
func showsFault(c *format.LoadedCase, run runner.Observation) bool {
	return !slices.ContainsFunc(run.Failures, func(f reports.Failure) bool {
		isBeforeRequest := run.Ending == runner.Mismatch && f.Path == ""
		return isBeforeRequest || !c.ShowsFault(strings.TrimSuffix(f.Step+"."+f.Path, "."))
	})
}

func hasNoAnswer(run runner.Observation) bool { return run.Ending == runner.NoAnswer }

// mayRunAgain reports whether a case gets another run after its first wrong answer, or after no answer.
func mayRunAgain(runs []runner.Observation, known conditions) bool {
	switch last := runs[len(runs)-1]; {
	case last.IsLast:
		return false
	case hasNoAnswer(last):
		return !slices.ContainsFunc(runs[:len(runs)-1], hasNoAnswer)
	case last.Ending == runner.Mismatch:
		return known.mayLag() && known.confirmed < maxConfirmed
	}
	return true
}

// requiresFault reports whether a case must show its known fault.
func (known conditions) requiresFault(c *format.LoadedCase) bool {
	return known.isExact && c.Fault != nil && known.target.Affects(*c.Fault)
}

// mayLag reports whether a request may reach an API server on which a change is not in effect yet.
func (known conditions) mayLag() bool { return known.isCluster && !known.hasLongWaits }

// isBroken reports whether two runs have ended in an error that is the fault of the server, not of the network.
func isBroken(runs []runner.Observation) bool {
	isAbortedByServer := func(o runner.Observation) bool {
		return o.Control == runner.ControlAnswered || o.Ending == runner.Reset && o.Control != runner.ControlFailed
	}
	last := len(runs) - 1
	return last > 0 && isAbortedByServer(runs[last]) && slices.ContainsFunc(runs[:last], isAbortedByServer) ||
		endTwiceIn(runs, runner.ErrNoEffect)
}

// endTwiceIn reports whether the last run and an earlier one have ended in an error.
func endTwiceIn(runs []runner.Observation, err error) bool {
	hasError := func(o runner.Observation) bool { return errors.Is(o.Err, err) }
	last := len(runs) - 1
	return hasError(runs[last]) && slices.ContainsFunc(runs[:last], hasError)
}

// asFailure turns the error of a broken server into a failure.
func asFailure(run runner.Observation) runner.Observation {
	run.Outcome, run.Failures = reports.Fail, slices.Clone(run.Failures)
	first := &run.Failures[0]
	switch {
	case errors.Is(run.Err, runner.ErrNoEffect):
		first.Cause = runner.ErrNoEffect.Error()
		return run
	case run.Control == runner.ControlAnswered:
		first.Cause = "the API server aborts a request that it answers without the case's configurations"
	default:
		first.Cause = "the API server resets the stream of a request again"
	}
	first.Message = first.Cause + ": " + first.Message
	return run
}

// unstable returns the result of a case that has passed after a wrong answer, which stays as its evidence.
func unstable(wrong runner.Observation, known conditions) reports.Case {
	result := wrong.Case
	result.Outcome, result.Cause, result.Reason = reports.NotRun, reports.CauseUnstable, wrong.Failures[0].String()
	if known.mayLag() && wrong.HasWaited && (wrong.Ending == runner.Mismatch || wrong.Ending == runner.CallFailure) {
		result.Cause = reports.CauseShortWaits
	}
	return result
}

// withAdvice adds advice to a failure that the cluster's rules or short waits may have caused.
func withAdvice(c *format.LoadedCase, result reports.Case, known conditions) reports.Case {
	if result.Outcome != reports.Fail || result.Failures[0].Advice != "" {
		return result
	}
	const maxNames = 3
	result.Failures = slices.Clone(result.Failures)
	if mutating := known.target.Cluster.Mutating; len(mutating) > 0 && !c.IsExternal {
		result.Failures[0].Advice = fmt.Sprintf("if one of the cluster's mutating rules (%s) has changed the object, "+
			"exempt the namespaces with the label %s from it", reports.Some(mutating, maxNames), RunLabel)
	} else if known.mayLag() && known.confirmed >= maxConfirmed {
		result.Failures[0].Advice = fmt.Sprintf("after %d failures, cases no longer run again with long waits: "+
			"if the cluster has several API servers, add --long-waits", maxConfirmed)
	}
	return result
}
