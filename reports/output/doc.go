// Package output writes reports: as text for terminals, as JUnit XML for dashboards, as HTML and
// Markdown for people, and as JSON and SARIF for programs.
//
// [Formats] lists the files. [Files.Record] runs a suite and writes these files, so that they never
// show the result of an earlier run. [WriteText] prints a report. [Save] saves the requests of a
// finding in a directory of its own, which is called a bundle.
//
// The API of this package may change.
package output
