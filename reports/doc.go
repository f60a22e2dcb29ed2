// Package reports holds what every command of Gatehouse finds, and turns it into a verdict.
//
// A command begins with a [Checklist] of all its inputs. An [Item] leaves that list only when the
// command checks it. Each item that remains at the end is a [Gap]. A [Finding] is a violation of a
// [Rule]. A [Result] holds the findings and the gaps. A baseline file can accept them, so that they
// do not count. [New] adds the verdict. The first row that matches decides:
//
//	verdict                 when                                                     exit status
//	failed, not conformant  there is a failure; with Strict, a warning or a gap      1
//	error                   the environment failed, the run was interrupted, or      3
//	                        nothing was checked
//	partial                 there is a gap                                           4
//	passed, conformant      anything else                                            0
//
// Some commands add optional sections to the result: cases, a [Conformance], or the coverage of
// expressions. The output formats do not depend on which command produced a result.
//
// In a conformance run, a mechanism is a part of admission that a server can implement on its own,
// such as validating webhooks. A [Probe] tests whether a mechanism works before the cases run.
//
// report.json holds the whole [Report] ([WriteJSON], [ReadJSON]), and [Merge] combines the shards
// of a run. Package output writes all formats.
//
// The API of this package may change. The schema of report.json has a version.
package reports
