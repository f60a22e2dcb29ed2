package stacktrace

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// rubyMethod matches the end of a frame of Ruby. Before Ruby 3.4, the first quote is a backtick.
const rubyMethod = `:\d+:in [\x60'][^'\n]*'`

const rubyClass = `[A-Z][\w:]*[a-z]\w*`

// maxRubyMessage is the number of lines in which the message of an exception is sought.
const maxRubyMessage = 8

var (
	// rubyFrame matches a frame, with all that precedes it in its line.
	rubyFrame = regexp.MustCompile(`^.*?` + rubyMethod)
	// rubyClassLast matches an exception as Ruby itself and its Logger print it.
	rubyClassLast = regexp.MustCompile(`^(?:.*?` + rubyMethod + `: |.* -- [^:]*: |.*")?(.*) \((` + rubyClass + `)\)$`)
	// rubyClassFirst matches an exception as WEBrick, Sinatra and Rails print it.
	rubyClassFirst = regexp.MustCompile(`(?:ERROR |\d - )(` + rubyClass + `)(?:: | - )(.*?):?$|` +
		`^(?:\[.*\] +)?(` + rubyClass + `) \((.*?)(?:\):)?$`)
	// rubyHint matches a line that Ruby adds to a message: the source with its markers, or a suggestion.
	rubyHint = regexp.MustCompile(`^( |$|Did you mean)`)
)

// rubyTraces returns the stack traces of Ruby in a text.
func rubyTraces(text string) (traces []Trace) {
	if !strings.Contains(text, ".rb:") {
		return nil
	}
	lines := strings.Split(text, "\n")
	for {
		first := slices.IndexFunc(lines, rubyFrame.MatchString)
		if first < 0 {
			return traces
		}
		start, end := rubyStart(lines, first), rubyEnd(lines, first)
		traces = append(traces, rubyTrace(lines[start:end]))
		lines = lines[end:]
	}
}

// rubyStart returns the index of the line with the exception for a first frame, or else first.
func rubyStart(lines []string, first int) int {
	for i := first; i >= max(first-maxRubyMessage, 0); i-- {
		if rubyException(lines[i]) != "" {
			return i
		}
	}
	return first
}

// rubyEnd returns the index of the line after a stack trace. Ruby itself prints the message in the
// line of the first frame, and its other lines before the second frame.
func rubyEnd(lines []string, first int) int {
	end := first + 1
	next := lines[end:min(end+maxRubyMessage, len(lines))]
	if i := slices.IndexFunc(next, rubyFrame.MatchString); i >= 0 && strings.HasPrefix(next[i], "\tfrom ") {
		end += i
	}
	for end < len(lines) && rubyHint.MatchString(lines[end]) && rubyException(lines[first]) != "" {
		end++
	}
	for end < len(lines) && rubyFrame.MatchString(lines[end]) && rubyException(lines[end]) == "" {
		end++
	}
	return end
}

func rubyTrace(lines []string) Trace {
	var frames []string
	for _, line := range slices.Backward(lines) {
		if found := rubyFrame.FindString(line); found != "" {
			frames = append(frames, strings.TrimSpace(found))
		}
	}
	t := newTrace(strings.Join(lines, "\n"), frames)
	t.exception = rubyException(lines[0])
	return t
}

// rubyException returns the class and the message of the exception in a line, or "".
func rubyException(line string) string {
	if match := rubyClassFirst.FindStringSubmatch(line); match != nil {
		return cmp.Or(match[1], match[3]) + ": " + match[2] + match[4]
	}
	if match := rubyClassLast.FindStringSubmatch(line); match != nil {
		message := strings.Trim(match[1], " ^") // the last line of a message may only mark the source
		return strings.TrimSuffix(match[2]+": "+message, ": ")
	}
	return ""
}
