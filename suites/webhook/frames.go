package webhook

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

// withOwnFrames returns the output of a webhook whose stack traces have only the frames of its own code. It
// returns the output as it is if there are no such frames.
func withOwnFrames(output string) string {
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

// placeOfCrash returns the innermost line of the webhook's own code in its output, or "".
func placeOfCrash(output string) string {
	frames := slices.DeleteFunc(frame.FindAllString(withOwnFrames(output), -1), libraryFrame.MatchString)
	if len(frames) == 0 {
		return ""
	}
	if last := frames[len(frames)-1]; strings.Contains(last, `File "`) { // Python has the opposite order
		return lineInFrame.FindString(last)
	}
	return lineInFrame.FindString(frames[0])
}
