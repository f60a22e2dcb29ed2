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
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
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
		return runner.Observe(ctx, r, c, s.ownerOf(c), runs...)
	}
	for {
		last := observe(known.hasLongWaits || len(runs) > 0)
		if last.Outcome == reports.Error || last.IsCutOff {
			fatal = s.runners[c].CheckAlive(ctx)
		}
		last.IsLast = last.IsLast || fatal != nil || ctx.Err() != nil
		runs = append(runs, last)
		if mustRunAgain(c, runs, known) {
			continue
		}
		result := outcomeOf(c, runs, known)
		if result.Outcome == reports.Fail && len(runs) > 1 {
			s.confirmed.Add(1)
		}
		return result, fatal
	}
}

// mustRunAgain reports whether the runs of a case do not show its outcome yet.
func mustRunAgain(c *format.LoadedCase, runs []runner.Observation, known conditions) bool {
	earlier, last := split(runs)
	result := excuse(c, last, known)
	wasWrong := len(earlier) > 0
	switch {
	case last.IsLast:
		return false
	case isRight(result):
		return wasWrong && len(earlier) < passesAfterFailure
	case result.Outcome == reports.NotRun && !wasWrong:
		return false
	case hasNoAnswer(last): // a case gets one more run for that
		return !slices.ContainsFunc(runs[:len(runs)-1], hasNoAnswer)
	case wasWrong:
		return false
	case last.Ending == runner.Mismatch && !last.HasSeenOutage:
		return known.mayLag() && known.confirmed < maxConfirmed
	default: // a 500, a reset stream, another error, or the answer of a server that was not ready
		return true
	}
}

// outcomeOf returns the result of a case from all its runs. Each branch names what was seen.
func outcomeOf(c *format.LoadedCase, runs []runner.Observation, known conditions) reports.Case {
	earlier, last := split(runs)
	result := excuse(c, last, known)
	wasWrong := len(earlier) > 0
	switch {
	case !wasWrong && result.Outcome == reports.NotRun: // nothing that the server is to blame for
		return withRetries(result, runs)
	case wasWrong && isRight(result): // a wrong answer, and then only right ones
		return unstable(earlier[0], known)
	case isBroken(runs): // twice an error that the server has caused
		return excuse(c, asFailure(last), known)
	case wasWrong && result.Outcome == reports.Fail: // two wrong answers
		return withAdvice(c, result, known)
	case wasWrong && last.IsCutOff: // a wrong answer, and the repetition has lost the cluster
		return asGap(earlier[0], reports.CauseUnconfirmed)
	case result.Outcome == reports.Fail && last.IsCutOff: // the same, before the repetition
		return asGap(last, reports.CauseUnconfirmed)
	case len(earlier) > 1 && hasNoAnswer(last): // a wrong answer, right ones, and then none
		return unstable(earlier[0], known)
	case wasWrong: // a wrong answer, and then an error or an excuse, which takes nothing back
		return withAdvice(c, earlier[0].Case, known)
	case result.Outcome == reports.Pass && known.requiresFault(c): // no sign of a known fault
		return withRetries(withoutFault(c, result), runs)
	default: // at most one answer
		return withRetries(withAdvice(c, result, known), runs)
	}
}

// split returns the last run, and the earlier ones that got an answer. The first of these was wrong,
// or the case would not have run again. The others were right.
func split(runs []runner.Observation) (earlier []runner.Observation, last runner.Observation) {
	return slices.DeleteFunc(slices.Clone(runs[:len(runs)-1]), hasNoAnswer), runs[len(runs)-1]
}

// isRight reports whether a run has passed, or has only a mismatch that a server may have.
func isRight(result reports.Case) bool {
	return result.Outcome.IsExecuted() && result.Outcome != reports.Fail
}

// withRetries adds the first run, which got no answer, to the result of the second one.
func withRetries(result reports.Case, runs []runner.Observation) reports.Case {
	if len(runs) > 1 {
		result.Retries = slices.Concat(runs[0].Retries, runs[0].Failures, result.Retries)
	}
	return result
}

// withoutFault fails a case that has passed although it must show its known fault.
func withoutFault(c *format.LoadedCase, result reports.Case) reports.Case {
	result.Outcome = reports.Fail
	result.Failures = []reports.Failure{{
		Message: "the case passes, but behaviors.yaml says that this server has the known fault " + c.Fault.ID,
		Advice:  "correct behaviors.yaml, or run the suite without --exact",
	}}
	return result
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

// requiresFault reports whether a case must show its known fault.
func (known conditions) requiresFault(c *format.LoadedCase) bool {
	return known.isExact && c.Fault != nil && known.target.Affects(*c.Fault)
}

// mayLag reports whether a request may reach an API server on which a change is not in effect yet.
func (known conditions) mayLag() bool { return known.isCluster && !known.hasLongWaits }

// isBroken reports whether two runs have ended in an error that is the fault of the server, not of the network.
func isBroken(runs []runner.Observation) bool {
	isAbortedByServer := func(o runner.Observation) bool {
		return o.Control == runner.ControlAnswered || (o.Ending == runner.Reset && o.Control != runner.ControlFailed)
	}
	hasNoEffect := func(o runner.Observation) bool { return errors.Is(o.Err, cluster.ErrNoEffect) && !o.HasSeenOutage }
	return recurs(runs, isAbortedByServer) || recurs(runs, hasNoEffect)
}

// recurs reports whether the last run and an earlier one have a property.
func recurs(runs []runner.Observation, has func(runner.Observation) bool) bool {
	last := len(runs) - 1
	return has(runs[last]) && slices.ContainsFunc(runs[:last], has)
}

// asFailure turns the error of a broken server into a failure.
func asFailure(run runner.Observation) runner.Observation {
	run.Outcome, run.Failures = reports.Fail, slices.Clone(run.Failures)
	first := &run.Failures[0]
	switch {
	case errors.Is(run.Err, cluster.ErrNoEffect):
		first.Cause = cluster.ErrNoEffect.Error()
		return run
	case run.Control == runner.ControlAnswered:
		first.Cause = "the API server aborts a request that it answers without the case's configurations"
	default:
		first.Cause = "the API server resets the stream of a request again"
	}
	first.Message = first.Cause + ": " + first.Message
	return run
}

// unstable returns the result of a case that has passed after a wrong answer.
func unstable(wrong runner.Observation, known conditions) reports.Case {
	mayBeLate := wrong.Ending == runner.Mismatch || wrong.Ending == runner.CallFailure
	if mayBeLate && known.mayLag() && wrong.HasWaited && !wrong.HasSeenOutage {
		return asGap(wrong, reports.CauseShortWaits)
	}
	return asGap(wrong, reports.CauseUnstable)
}

// asGap returns a result whose evidence is a wrong answer.
func asGap(wrong runner.Observation, cause reports.NotRunCause) reports.Case {
	result := wrong.Case
	result.Outcome, result.Cause, result.Reason = reports.NotRun, cause, wrong.Failures[0].String()
	return result
}

// withAdvice adds advice to a failure that the cluster's rules or short waits may have caused.
func withAdvice(c *format.LoadedCase, result reports.Case, known conditions) reports.Case {
	if result.Outcome != reports.Fail || result.Failures[0].Advice != "" {
		return result
	}
	const maxNames = 3
	result.Failures = slices.Clone(result.Failures)
	if mutating := known.target.Cluster.Mutating; len(mutating) > 0 && c.Origin == format.OriginBuiltin {
		result.Failures[0].Advice = fmt.Sprintf("if one of the cluster's mutating rules (%s) has changed the object, "+
			"exempt the namespaces with the label %s from it", reports.Some(mutating, maxNames), RunLabel)
	} else if known.mayLag() && known.confirmed >= maxConfirmed {
		result.Failures[0].Advice = fmt.Sprintf("after %d failures, cases no longer run again with long waits: "+
			"if the cluster has several API servers, add --long-waits", maxConfirmed)
	}
	return result
}
