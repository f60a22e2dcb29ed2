// Package traces reads the stack traces in the output of a webhook.
package traces

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// frame matches a frame in a stack trace of Go, Python, Node.js or Java.
var frame = regexp.MustCompile(`(?m)^[^\t\n][^\n]*\n\t\S+\.(go|s):\d+[^\n]*\n?|` +
	`^ +File "[^\n]*\n(    [^\n]*\n?)*|^\s+at [^\n]*\n?`)

// libraryFrame matches a frame in the runtime of a language or in a dependency.
var libraryFrame = regexp.MustCompile(`@v\d|/vendor/|(\t|/src/)(runtime|net/http|reflect|sync|internal)/|` +
	`/(site|dist)-packages/|/lib/python\d|node:|/node_modules/|at (java|jdk|sun|org\.(apache|springframework))\.`)

// WithOwnFrames returns the output of a webhook whose stack traces have only the frames of its own code. It
// returns the output as it is if there are no such frames.
func WithOwnFrames(output string) string {
	// Structured logs have a stack trace in one line.
	text := strings.ReplaceAll(output, `\n\t`, "\n\t")
	if text != output {
		text = strings.ReplaceAll(text, `\n`, "\n")
	}
	var kept strings.Builder
	omitted, end, hasOwn := 0, 0, false
	write := func(part string) {
		if part != "" && omitted > 0 {
			fmt.Fprintf(&kept, "\t... %s of libraries\n", reports.Count(omitted, "frame"))
			omitted = 0
		}
		kept.WriteString(part)
	}
	for _, at := range frame.FindAllStringIndex(text, -1) {
		write(text[end:at[0]])
		end = at[1]
		if found := text[at[0]:at[1]]; libraryFrame.MatchString(found) {
			omitted++
		} else {
			write(found)
			hasOwn = true
		}
	}
	write(text[end:] + "\n")
	if !hasOwn {
		return output
	}
	return kept.String()
}

// lineInFrame matches the file and the line in a frame.
var lineInFrame = regexp.MustCompile(`\w+\.\w+(:|", line )\d+`)

// PlaceOfCrash returns the innermost line of the webhook's own code in its output, or "".
func PlaceOfCrash(output string) string {
	frames := slices.DeleteFunc(frame.FindAllString(WithOwnFrames(output), -1), libraryFrame.MatchString)
	if len(frames) == 0 {
		return ""
	}
	if last := frames[len(frames)-1]; strings.Contains(last, `File "`) { // Python has the opposite order
		return lineInFrame.FindString(last)
	}
	return lineInFrame.FindString(frames[0])
}

// goPanic matches what only the trace of a panic has. Loggers also print the stack of a plain error.
var goPanic = regexp.MustCompile(`(?m)^(panic\(|runtime\.gopanic\b|panic: )|http2?: panic serving `)

// exception matches the trace of an exception or a panic in other languages.
var exception = regexp.MustCompile(`(?m)Traceback \(most recent call last\):` + // Python
	`|^\s+at .*(\.\w+:(line )?\d+(:\d+)?\)?|\(Unknown Source\))\s*$` + // Java, Node.js and .NET
	`|\.rb:\d+:in |^thread '.*panicked at |^Stack trace:\s+#0 `) // Ruby, Rust and PHP

// loggedStack matches the field in which a structured logger says from where it was called.
var loggedStack = regexp.MustCompile(`\bstacktrace"?[:=] ?"(\\.|[^"\\])*"`)

// HasCrash reports whether some output has the trace of an exception or a panic.
func HasCrash(output string) bool {
	inLines := strings.NewReplacer(`\n`, "\n", `\t`, "\t", `"`, "\n").Replace // structured logs have it in a string
	return goPanic.MatchString(inLines(output)) || exception.MatchString(inLines(loggedStack.ReplaceAllString(output, "")))
}

// Trace is the trace of one exception or panic.
type Trace struct {
	// Text has the frames, and the lines around them.
	Text string
	// places has the files and the lines of the frames.
	places string
}

// stack matches the frames of one trace.
var stack = regexp.MustCompile(`(?:` + frame.String() + `)+`)

// Find returns the traces of exceptions and panics in some output. It finds one exactly if HasCrash is true.
func Find(output string) (found []Trace) {
	if !HasCrash(output) {
		return nil
	}
	add := func(text, frames string) {
		found = append(found, Trace{text, strings.Join(lineInFrame.FindAllString(frames, -1), " ") + " "})
	}
	text, end := strings.NewReplacer(`\n`, "\n", `\t`, "\t", `\"`, `"`).Replace(output), 0
	for _, at := range stack.FindAllStringIndex(text, -1) {
		if HasCrash(text[end:at[1]]) {
			frames, message := text[at[0]:at[1]], ""
			if strings.Contains(frames, `File "`) { // Python has it after the frames
				message, _, _ = strings.Cut(text[at[1]:], "\n")
			}
			add(text[end:at[1]]+message, frames)
		}
		end = at[1]
	}
	for line := range strings.Lines(text[end:]) { // the frames of other languages
		if HasCrash(line) {
			add(line, line)
		}
	}
	if found == nil {
		add(text, text)
	}
	return found
}

// IsAmong reports whether one of some traces has the frames of t, which may be incomplete.
func (t Trace) IsAmong(all []Trace) bool {
	return slices.ContainsFunc(all, func(other Trace) bool { return strings.Contains(other.places, t.places) })
}

// MayBeSame reports whether two outputs can be those of the same crash. Each may lack its trace, or a part of it.
func MayBeSame(first, second string) bool {
	a, b := Find(first), Find(second)
	return len(a) == 0 || len(b) == 0 ||
		slices.ContainsFunc(a, func(t Trace) bool { return t.IsAmong(b) }) ||
		slices.ContainsFunc(b, func(t Trace) bool { return t.IsAmong(a) })
}
