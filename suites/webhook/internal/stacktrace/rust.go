package stacktrace

import (
	"path"
	"regexp"
	"slices"
)

// rustPanic matches a panic of Rust. Its groups are the message before Rust 1.73, the place, the
// first line of the message since then, and the remaining lines, which may have a backtrace.
var rustPanic = regexp.MustCompile(`thread '.*' (?:\(\d+\) )?panicked at (?:'(.*)', )?(.+\.rs:\d+:\d+)` +
	`(?::\n(.*))?((?:\n(?: +\S.*|stack backtrace:|note: .*RUST_BACKTRACE.*))*)`)

// rustTraces returns the stack traces of the panics of Rust in a text.
func rustTraces(text string) (traces []Trace) {
	for _, match := range rustPanic.FindAllStringSubmatch(text, -1) {
		frames := append(section{frames: match[4]}.outermostFirst(), "\tat "+match[2])
		t := newTrace(match[0], frames)
		t.exception = "panic: " + match[1] + match[3]
		if !slices.ContainsFunc(frames, func(found string) bool { return !isInLibrary(found) }) {
			t.place = "a library (a debug build with RUST_BACKTRACE=1 shows the caller): " + path.Base(match[2])
		}
		traces = append(traces, t)
	}
	return traces
}
