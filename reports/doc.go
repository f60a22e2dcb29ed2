// Package reports turns the results of cases into a verdict.
//
// [New] makes a [Report] from a [Run]: the ledger, the target, the selection and the results.
// report.json holds the whole Report ([WriteJSON], [ReadJSON]), so all other formats can be written
// later from that file, and [Merge] can combine the shards of a run into one report.
//
// Package output writes reports in all formats, and compares them.
//
// # Verdicts
//
// Each case has an [Outcome]: pass, fail, known-fail, not-run, warn or error. Only webhook checks
// warn: the webhook breaks a recommendation, which affects the verdict only in strict mode.
//
// Each behavior in the ledger has a [BehaviorVerdict]. It follows from the outcomes of the cases that
// cover the behavior. The first rule that matches decides:
//
//   - failed: a case failed or warned, including known failures
//   - held: at least one case passed
//   - not applicable: the ledger excludes the target's version, or no case applies to the target
//   - unproven: anything else
//
// The run has a [Verdict]. The first rule that matches decides:
//
//   - error: results contradict each other or the ledger, or no case was executed
//   - not conformant: a case failed that is not a known failure, or the list of known failures is wrong,
//     or a webhook check in strict mode has warnings
//   - error: a case ended in an error, or the run was interrupted
//   - partial: only a selection or a shard was run, or an applicable must behavior is unproven
//   - conformant with known failures: all failures are known failures
//   - conformant: anything else
//
// Runs of policy tests have the verdicts passed and failed instead of conformant and not conformant.
//
// For people, [Report.Summary] gives the verdict on a webhook check in words, such as "failed: 2 bugs,
// 3 warnings".
//
// A target can be conformant even if its should and may behaviors are unproven. But a failed case
// counts at every level: cases for should and may behaviors only check what every server that has the
// behavior must do. If a target differs on purpose, list the case as a known failure.
package reports
