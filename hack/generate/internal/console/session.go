package console

import (
	"bytes"
	"fmt"
	"strings"
)

// Session is a file with commands and their output.
type Session struct {
	Commands []*Command
	// lines are the lines of the file without the recorded output.
	lines []string
}

// Command is a command and its output.
type Command struct {
	// Number is the line number of the command in the file.
	Number int
	// Line is the command for the shell.
	Line string
	// Output contains the recorded lines without "< ".
	Output []string
	// Deviation describes how the output for another server may differ. It is empty if the output
	// must be equal.
	Deviation string

	// end is the index in Session.lines at which Bytes inserts the output.
	end int
}

// Parse parses a file.
func Parse(data []byte) (*Session, error) {
	s := &Session{}
	for i, line := range strings.Split(strings.TrimSuffix(string(data), "\n"), "\n") {
		mark, rest, _ := strings.Cut(line, " ")
		var last *Command
		if len(s.Commands) > 0 {
			last = s.Commands[len(s.Commands)-1]
		}
		switch {
		case line == "" || mark == "#":
			s.lines = append(s.lines, line)
		case mark == "$":
			s.lines = append(s.lines, line)
			s.Commands = append(s.Commands, &Command{Number: i + 1, Line: rest, end: len(s.lines)})
		case last == nil:
			return nil, fmt.Errorf("line %d: %q: want a command first", i+1, line)
		case mark == "<":
			last.Output = append(last.Output, rest)
		case mark == "%":
			s.lines = append(s.lines, line)
			last.Deviation, last.end = rest, len(s.lines)
		default:
			return nil, fmt.Errorf("line %d: unknown kind of line: %q", i+1, line)
		}
	}
	return s, nil
}

// Bytes returns the file with the current output of its commands.
func (s *Session) Bytes() []byte {
	var out bytes.Buffer
	at := 0
	copyTo := func(end int) {
		for ; at < end; at++ {
			fmt.Fprintln(&out, s.lines[at])
		}
	}
	for _, command := range s.Commands {
		copyTo(command.end)
		for _, line := range command.Output {
			fmt.Fprintln(&out, strings.TrimSuffix("< "+line, " "))
		}
	}
	copyTo(len(s.lines))
	return out.Bytes()
}
