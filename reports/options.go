package reports

import (
	"io"
	"os"
	"strconv"

	"golang.org/x/term"
)

// Reporting holds the options that all suites share.
type Reporting struct {
	// Strict turns warnings and gaps into failures.
	Strict bool
	// Baseline is the path of a YAML file that lists the accepted findings and gaps. If
	// WriteBaseline is true, the run adds its findings and gaps to the file, and removes the entries
	// that it has shown to be fixed.
	Baseline      string
	WriteBaseline bool
	// Command is the command line that reports print so that the user can reproduce a finding. It
	// may be nil.
	Command []string
	// OnStart is called before the first request, with a placeholder report which says that the run
	// has not ended; see output.Suite. It may be nil.
	OnStart func(unfinished Report) error
	// Progress receives progress messages during a long run. It may be nil.
	Progress io.Writer
}

// TextOptions are the options of the writers for terminals, such as output.WriteText.
type TextOptions struct {
	// Width is the number of columns. The default is 100.
	Width int
	// Color enables ANSI colors.
	Color bool
	// All shows all findings with all their evidence, and what has passed.
	All bool
	// OmitsSteps shows only the symptom of a failed case, without its message and its steps. It is for
	// runs under Ginkgo, which has already printed them with each failed spec.
	OmitsSteps bool
	// Out is the directory of the report files. If it is not empty, it is printed before the
	// verdict.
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
