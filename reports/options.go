package reports

import (
	"os"
	"strconv"

	"golang.org/x/term"
)

// TextOptions are the options of the writers for terminals, such as output.WriteText.
type TextOptions struct {
	// Width is the number of columns. The default is 100.
	Width int
	// Color enables ANSI colors.
	Color bool
	// All shows all findings with all their evidence, and what has passed.
	All bool
	// Out is the directory with the report files, which is named before the verdict. It may be empty.
	Out string
}

// TerminalOptions returns the options for writing to a file. The width is that of the terminal, or
// $COLUMNS. Colors are enabled on terminals that support them, unless $NO_COLOR is set.
func TerminalOptions(f *os.File, getenv func(string) string) TextOptions {
	var o TextOptions
	if width, err := strconv.Atoi(getenv("COLUMNS")); err == nil && width > 0 {
		o.Width = width
	}
	if fd := int(f.Fd()); term.IsTerminal(fd) {
		if width, _, err := term.GetSize(fd); err == nil && width > 0 {
			o.Width = width
		}
		o.Color = getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"
	}
	return o
}
