// Package reports holds what every command of Gatehouse finds, and turns it into a verdict.
//
// A command begins with a [Checklist] of all that the user has given it. Only an evaluation takes an
// [Item] off that list, and whatever is left at the end is a [Gap]. What an evaluation shows is a
// [Finding], which breaks a [Rule]. Both are in a [Result]. A [Baseline] can accept them, and [New]
// adds the verdict. The first row that matches decides:
//
//	verdict                 when                                                     exit status
//	failed, not conformant  there is a failure; with Strict, a warning or a gap      1
//	error                   the environment failed, the run was interrupted, or      3
//	                        nothing was checked
//	partial                 there is a gap                                           0
//	passed, conformant      anything else                                            0
//
// What only some commands have is a section of the result: cases, a [Conformance], the coverage of
// expressions. No format asks which command has made a result.
//
// report.json holds the whole [Report] ([WriteJSON], [ReadJSON]), and [Merge] combines the shards of a
// run. Package output writes all formats, and compares reports.
//
// The API of this package may change. The schema of report.json has a version.
package reports
