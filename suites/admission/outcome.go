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

// This file decides when a case runs again, and what excuses it. A wrong answer that a run has seen ends as
// a failure, a warning or a gap. Only an optional behavior, or a known fault of fakeapi, ends as a note.

const (
	// passesAfterFailure is how often a case must pass after a wrong answer to count as unstable, not as failed.
	passesAfterFailure = 3
	// A case ends after maxOutages runs with an outage, or after maxOthers other runs that are void or doubtful.
	maxOutages, maxOthers = 3, 2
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
		return result, fatal
	}
}

// history has the runs of a case so far.
type history struct {
	c     *format.LoadedCase
	known conditions
	runs  []runner.Observation
	// isCutOff means that the suite was interrupted, or has lost the server or its rights.
	isCutOff bool
}

// value is what one run says about the server.
type value int

const (
	noResponse   value = iota // nothing
	correct                   // it has the behavior
	wrong                     // it lacks the behavior, or has crashed
	inconclusive              // something has gone wrong, but that may not be its fault
)

func (h history) valueOf(run runner.Observation) value {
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

// dropsAt counts the runs in which the server has dropped the request of a step.
func (h history) dropsAt(step string) (count int) {
	for _, run := range h.runs {
		if run.Ending == runner.Dropped && run.Failures[0].Step == step {
			count++
		}
	}
	return count
}

// tally is the summary of some runs.
type tally struct {
	// wrong has the indexes of the wrong runs, and suspect also those of the doubtful ones.
	wrong, suspect []int
	// correct counts the right runs, and rightSince those after the last suspect one.
	correct, correctSince int
	// isWaived means that each suspect run has an excuse. Otherwise, those that have one count as right.
	isWaived bool
}

func (h history) tally() (t tally) {
	hasWaiver := func(run runner.Observation) bool {
		return h.valueOf(run) == wrong && h.applyWaivers(run).Outcome != reports.Fail
	}
	t.isWaived = !slices.ContainsFunc(h.runs, func(run runner.Observation) bool {
		return (h.valueOf(run) == wrong || h.valueOf(run) == inconclusive) && !hasWaiver(run)
	})
	for i, run := range h.runs {
		switch v := h.valueOf(run); {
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

// outcome returns the result of the case, unless it must run again. The first row that fits decides.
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
		// One reset stream can come from the network, and one 500 from the storage.
		return h.failure(t.wrong[0]), true
	}
	return h.undecided(), true
}

// isOver reports whether the case cannot run again, or has had enough runs that confirm nothing.
func (h history) isOver() bool {
	outages, others := 0, map[value]int{}
	for _, run := range h.runs {
		if run.HasSeenOutage {
			outages++
		} else {
			others[h.valueOf(run)]++
		}
	}
	last := h.runs[len(h.runs)-1]
	cannotRun := h.isCutOff || last.IsLast || last.Outcome == reports.NotRun
	return cannotRun || outages >= maxOutages || others[noResponse] >= maxOthers || others[inconclusive] >= maxOthers
}

// isDecision reports whether a wrong run shows a decision of the server, and not an error.
func isDecision(run runner.Observation) bool {
	return run.Ending == runner.Mismatch && run.ErrorCode < http.StatusInternalServerError
}

func isDecisionOrPanic(run runner.Observation) bool {
	return isDecision(run) || run.Ending == runner.Panic
}

// isCertain reports whether a wrong run needs no repetition.
func (known conditions) isCertain(run runner.Observation) bool {
	return isDecision(run) && !run.HasSeenOutage && (!known.mayLag() || known.confirmed >= maxConfirmed)
}

// mayLag reports whether a request may reach an API server on which a change is not in effect yet.
func (known conditions) mayLag() bool { return known.isCluster && !known.hasLongWaits }

// applyWaivers returns the result of a wrong run, with the outcome that its evidence allows.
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

// showsFault reports whether a run has failed only where its known fault shows. A mismatch without a path has
// occurred before the request, as for a kind that is not served.
func showsFault(c *format.LoadedCase, run runner.Observation) bool {
	return !slices.ContainsFunc(run.Failures, func(f reports.Failure) bool {
		isBeforeRequest := isDecision(run) && f.Path == ""
		return isBeforeRequest || !c.ShowsFault(strings.TrimSuffix(f.Step+"."+f.Path, "."))
	})
}

// failure returns the result of the wrong run at an index, which is confirmed.
func (h history) failure(index int) reports.Case {
	return h.withRetries(withFix(h.c, h.applyWaivers(h.runs[index]), h.known), index)
}

// pass returns the result of the right run at an index. With --exact, a case must show its known fault.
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

// undecided returns an error or a gap, with all that the runs have seen.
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

// withRetries adds the void runs before an index to a result.
func (h history) withRetries(result reports.Case, index int) reports.Case {
	for _, earlier := range slices.Backward(h.runs[:index]) {
		if h.valueOf(earlier) == noResponse {
			result.Retries = slices.Concat(earlier.Retries, earlier.Failures, result.Retries)
		}
	}
	return result
}

// flaky returns the result of a case that has passed after a suspect run.
func (h history) flaky(first runner.Observation) reports.Case {
	if first.Ending == runner.Mismatch && h.known.mayLag() && first.HasWaited && !first.HasSeenOutage {
		return asGap(first, reports.CauseShortWaits)
	}
	return asGap(first, reports.CauseFlaky)
}

// asGap returns a result whose evidence is a suspect run.
func asGap(run runner.Observation, cause reports.NotRunCause) reports.Case {
	result := run.Case
	result.Outcome, result.Cause, result.Reason = reports.NotRun, cause, run.Failures[0].String()
	return result
}

// withFix adds advice to a failure that the cluster's rules or short waits may have caused.
func withFix(c *format.LoadedCase, result reports.Case, known conditions) reports.Case {
	if result.Outcome != reports.Fail || result.Failures[0].Fix != "" {
		return result
	}
	const maxNames = 3
	result.Failures = slices.Clone(result.Failures)
	if mutating := known.target.Cluster.Mutating; len(mutating) > 0 && c.Origin == format.OriginBuiltin {
		result.Failures[0].Fix = fmt.Sprintf("if one of the cluster's mutating rules (%s) has changed the object, "+
			"exempt the namespaces with the label %s from it", reports.Some(mutating, maxNames), RunLabel)
	} else if known.mayLag() && known.confirmed >= maxConfirmed {
		result.Failures[0].Fix = fmt.Sprintf("after %d failures, cases no longer run again with long waits: "+
			"if the cluster applies changes late, add --long-waits", maxConfirmed)
	}
	return result
}
