package admission

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
)

// This file decides when a case runs again, and which outcome its runs add up to. Here, a run is
// one execution of one case. Once a run has seen a wrong response, the case cannot pass: it ends as
// a failure, an error, a warning or a gap. Only an optional behavior, or a known fault of fakeapi,
// ends as a note.
//
// A new exception, by which a wrong response is not a failure, needs evidence from the run itself,
// and a test in which the most similar real bug still fails.

const (
	// passesAfterFailure is how many times a case must pass after a wrong response to count as
	// flaky rather than failed.
	passesAfterFailure = 3
	// A case is not run again after maxOutages runs during which the cluster had an outage. Outside
	// of outages, the limit is maxOthers runs without a response, or maxOthers inconclusive runs.
	maxOutages, maxOthers = 3, 2
	// maxConfirmed is the number of cases that must fail again when repeated before the suite
	// considers the server broken. From then on, one wrong decision fails a case, which saves the
	// slow repetitions.
	maxConfirmed = 100
)

// conditions are the facts about the server and the options that affect the outcome of a case.
type conditions struct {
	target  reports.TargetInfo
	isExact bool
	// isCluster means that the server is an existing cluster, which may have several API servers.
	isCluster bool
	// hasLongWaits is Options.LongWaits: even the first run of a case waits until its changes are
	// in effect on all API servers. Otherwise, only repeated runs do.
	hasLongWaits bool
	// confirmed counts the cases so far that failed although they were run again; see maxConfirmed.
	confirmed int
}

// runCase runs a case, repeatedly if necessary, until its outcome is known. If fatal is not nil,
// the server is gone or rejects the suite's credentials, so no other case can run either.
func (s *servers) runCase(ctx context.Context, c *format.LoadedCase) (_ reports.Case, fatal error) {
	h := history{c: c, known: s.conditions}
	h.known.confirmed = int(s.confirmed.Load())
	for {
		r, stop := s.runners[c], func() {}
		if h.known.hasLongWaits || len(h.runs) > 0 {
			r, stop = r.WithLongWaits()
		}
		run := runner.Observe(ctx, r, c, s.ownerOf(c))
		stop()
		if run.Outcome == reports.Error || run.Outcome == reports.Fail {
			fatal = s.runners[c].CheckAlive(ctx)
		}
		h.runs, h.isCutOff = append(h.runs, run), fatal != nil || ctx.Err() != nil
		result, isFinal := h.outcome()
		if !isFinal {
			continue
		}
		if result.Outcome == reports.Fail && len(h.runs) > 1 {
			s.confirmed.Add(1)
		}
		s.redactor.All(&result) // it is shown before the report
		return result, fatal
	}
}

// history holds the runs of one case so far.
type history struct {
	c     *format.LoadedCase
	known conditions
	runs  []runner.Observation
	// isCutOff means that the case cannot run again: the suite was interrupted, the server is gone,
	// or the suite's user lost its permissions.
	isCutOff bool
}

// runClass classifies one run of a case by what it shows about the server.
type runClass int

const (
	noResponse   runClass = iota // the run shows nothing about the server
	correct                      // the server behaved as expected
	wrong                        // the server behaved otherwise, or crashed
	inconclusive                 // something went wrong, but the server may not be the cause
)

func (h history) classOf(run runner.Observation) runClass {
	switch {
	case run.Outcome == reports.NotRun, run.Ending == runner.NoResponse:
		return noResponse
	case run.Ending == runner.Passed:
		return correct
	case run.Ending == runner.Dropped && h.dropsAt(run.Failures[0].Step) == 1:
		return noResponse
	case run.Ending == runner.OtherError:
		return inconclusive
	case run.HasSeenOutage && run.ErrorCode != 0: // a server that starts or stops also answers 403 and 404
		return inconclusive
	}
	return wrong
}

// dropsAt counts the runs that ended as runner.Dropped at this step. A single drop can be a network
// problem, so only repeated drops count against the server.
func (h history) dropsAt(step string) (count int) {
	for _, run := range h.runs {
		if run.Ending == runner.Dropped && run.Failures[0].Step == step {
			count++
		}
	}
	return count
}

// tally summarizes the runs of a case by their runClass.
type tally struct {
	// wrong holds the indexes in history.runs of the wrong runs. suspect holds the indexes of the
	// runs that are either wrong or inconclusive.
	wrong, suspect []int
	// correct counts all correct runs. correctSince counts the correct runs after the last wrong or
	// inconclusive one.
	correct, correctSince int
	// isWaived means that no run is inconclusive, and that every wrong run is waived because it
	// shows a known fault or tests an optional behavior. If it is false, the waived runs count as
	// correct, so that the other runs decide the outcome.
	isWaived bool
}

func (h history) tally() (t tally) {
	hasWaiver := func(run runner.Observation) bool {
		return h.classOf(run) == wrong && h.applyWaivers(run).Outcome != reports.Fail
	}
	t.isWaived = !slices.ContainsFunc(h.runs, func(run runner.Observation) bool {
		return (h.classOf(run) == wrong || h.classOf(run) == inconclusive) && !hasWaiver(run)
	})
	for i, run := range h.runs {
		switch v := h.classOf(run); {
		case v == correct, hasWaiver(run) && !t.isWaived:
			t.correct, t.correctSince = t.correct+1, t.correctSince+1
		case v == wrong:
			t.wrong, t.suspect, t.correctSince = append(t.wrong, i), append(t.suspect, i), 0
		case v == inconclusive:
			t.suspect, t.correctSince = append(t.suspect, i), 0
		}
	}
	return t
}

// outcome returns the result of the case, given its runs so far. If isFinal is false, the case must
// run again. The order of the switch's branches matters.
func (h history) outcome() (_ reports.Case, isFinal bool) {
	t, last, isOver := h.tally(), len(h.runs)-1, h.isOver()
	needsRecurrence := t.isWaived && h.known.mayLag()
	answered := slices.IndexFunc(t.suspect, func(i int) bool { return h.runs[i].Outcome == reports.Fail })
	switch {
	case len(t.wrong) >= 2:
		return h.failure(t.wrong[len(t.wrong)-1]), true
	case len(t.wrong) == 1 && h.known.isCertain(h.runs[t.wrong[0]]) && !needsRecurrence:
		return h.failure(t.wrong[0]), true
	case len(t.suspect) > 0 && (t.correctSince >= passesAfterFailure || (t.correctSince > 0 && isOver)):
		return h.flaky(h.runs[t.suspect[0]]), true
	case len(t.suspect) == 0 && t.correct > 0:
		return h.pass(last), true
	case !isOver:
		return reports.Case{}, false
	case answered >= 0 && h.isCutOff:
		return asGap(h.runs[t.suspect[answered]], reports.CauseUnconfirmed), true
	case len(t.wrong) == 1 && isDecisionOrPanic(h.runs[t.wrong[0]]) && t.correct == 0 && !needsRecurrence:
		// Only a decision or a panic fails the case without a second wrong run: a single reset
		// stream can come from the network, and a single 500 from the storage.
		return h.failure(t.wrong[0]), true
	}
	return h.undecided(), true
}

// isOver reports whether to stop repeating the case: it cannot run again, or too many of its runs
// had an outage, got no response or were inconclusive.
func (h history) isOver() bool {
	outages, others := 0, map[runClass]int{}
	for _, run := range h.runs {
		if run.HasSeenOutage {
			outages++
		} else {
			others[h.classOf(run)]++
		}
	}
	last := h.runs[len(h.runs)-1]
	cannotRun := h.isCutOff || last.IsLast || last.Outcome == reports.NotRun
	return cannotRun || outages >= maxOutages || others[noResponse] >= maxOthers || others[inconclusive] >= maxOthers
}

// isDecision reports whether a run failed because the server decided otherwise than expected, for
// example by allowing a request that it must deny, and not because of a 5xx or a lost connection.
func isDecision(run runner.Observation) bool {
	return run.Ending == runner.Mismatch && run.ErrorCode < http.StatusInternalServerError
}

func isDecisionOrPanic(run runner.Observation) bool {
	return isDecision(run) || run.Ending == runner.Panic
}

// isCertain reports whether a single wrong run is enough to fail the case, without running it
// again.
func (known conditions) isCertain(run runner.Observation) bool {
	return isDecision(run) && !run.HasSeenOutage && (!known.mayLag() || known.confirmed >= maxConfirmed)
}

// mayLag reports whether a request may reach an API server on which a change is not in effect yet.
func (known conditions) mayLag() bool { return known.isCluster && !known.hasLongWaits }

// applyWaivers returns the result of a wrong run. Its outcome is Fail, unless the failure is waived
// because it is a known fault of this release or the behavior is optional.
func (h history) applyWaivers(run runner.Observation) reports.Case {
	result := run.Case
	switch {
	case showsFault(h.c, run) && h.known.target.Waives(*h.c.Fault):
		result.Outcome, result.Reason = reports.KnownFault, "known fault "+h.c.Fault.ID
	case h.c.IsOptional() && !h.known.isExact && run.Ending == runner.Mismatch && !run.IsLast:
		result.Outcome, result.Reason = reports.Optional, "the behavior is optional"
	default:
		result.Outcome = reports.Fail
	}
	return result
}

// showsFault reports whether all failures of a run are at the places that the case lists for its
// known fault. A mismatch without a path never counts: it occurred before the request was sent, for
// example because a kind is not served.
func showsFault(c *format.LoadedCase, run runner.Observation) bool {
	return !slices.ContainsFunc(run.Failures, func(f reports.Failure) bool {
		isBeforeRequest := isDecision(run) && f.Path == ""
		return isBeforeRequest || !c.ShowsFault(strings.TrimSuffix(f.Step+"."+f.Path, "."))
	})
}

// failure returns the final result of a case, based on the wrong run h.runs[index]. The failure may
// still be waived; see applyWaivers.
func (h history) failure(index int) reports.Case {
	return h.withRetries(withFix(h.c, h.applyWaivers(h.runs[index]), h.known), index)
}

// pass returns the final result of a case, based on the correct run h.runs[index]. With --exact,
// the case fails instead if this release should have shown the case's known fault.
func (h history) pass(index int) reports.Case {
	result := h.withRetries(h.runs[index].Case, index)
	if fault := h.c.Fault; h.known.isExact && fault != nil && h.known.target.Affects(*fault) {
		result.Outcome = reports.Fail
		result.Failures = []reports.Failure{{
			Message: "the case passes, but behaviors.yaml says that this server has the known fault " + fault.ID,
			Fix:     "correct behaviors.yaml, or run the suite without --exact",
		}}
	}
	return result
}

// undecided returns the result of a case whose runs prove neither a pass nor a failure. The outcome
// is Error, or NotRun if that is the outcome of the last run. Retries lists the failures of the
// earlier runs.
func (h history) undecided() reports.Case {
	result := h.runs[len(h.runs)-1].Case
	if result.Outcome != reports.NotRun {
		result.Outcome = reports.Error
	}
	for _, earlier := range slices.Backward(h.runs[:len(h.runs)-1]) {
		result.Retries = slices.Concat(earlier.Retries, earlier.Failures, result.Retries)
	}
	return result
}

// withRetries adds to result.Retries the errors of the runs before index that got no response, so
// that the report mentions them.
func (h history) withRetries(result reports.Case, index int) reports.Case {
	for _, earlier := range slices.Backward(h.runs[:index]) {
		if h.classOf(earlier) == noResponse {
			result.Retries = slices.Concat(earlier.Retries, earlier.Failures, result.Retries)
		}
	}
	return result
}

// flaky returns the gap for a case that passed after a wrong or inconclusive run, first. If a
// lagging API server can explain that run, the gap's cause is that the waits were too short.
func (h history) flaky(first runner.Observation) reports.Case {
	if first.Ending == runner.Mismatch && h.known.mayLag() && first.HasWaited && !first.HasSeenOutage {
		return asGap(first, reports.CauseShortWaits)
	}
	return asGap(first, reports.CauseFlaky)
}

// asGap turns a wrong or inconclusive run into a gap: a result with the outcome NotRun, whose
// reason is the run's first failure.
func asGap(run runner.Observation, cause reports.NotRunCause) reports.Case {
	result := run.Case
	result.Outcome, result.Cause, result.Reason = reports.NotRun, cause, run.Failures[0].String()
	return result
}

// withFix adds a fix to a failure that may not be a bug of the server: the cluster's own mutating
// webhooks and policies may have changed the object, or the suite may not have waited long enough
// for a change.
func withFix(c *format.LoadedCase, result reports.Case, known conditions) reports.Case {
	if result.Outcome != reports.Fail || result.Failures[0].Fix != "" {
		return result
	}
	const maxNames = 3
	result.Failures = slices.Clone(result.Failures)
	if mutating := known.target.Cluster.Mutating; len(mutating) > 0 && c.Origin == format.OriginBuiltin {
		result.Failures[0].Fix = fmt.Sprintf("if one of the cluster's own mutating webhooks and policies (%s) "+
			"changed the object, exempt the namespaces with the label %s from it",
			reports.Some(mutating, maxNames), RunLabel)
	} else if known.mayLag() && known.confirmed >= maxConfirmed {
		result.Failures[0].Fix = fmt.Sprintf("after %d failures, Gatehouse stops retrying cases with long waits: "+
			"if the cluster applies changes late, add --long-waits", maxConfirmed)
	}
	return result
}
