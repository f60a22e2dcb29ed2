package layout

import (
	"bufio"
	"cmp"
	"io"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Printer writes lines. Its bufio.Writer keeps the first error, which Flush returns.
type Printer struct {
	*bufio.Writer
	reports.TextOptions
}

// NewPrinter returns a printer that writes to w. Call Flush at the end.
func NewPrinter(w io.Writer, o reports.TextOptions) *Printer {
	o.Width = cmp.Or(o.Width, 100)
	return &Printer{Writer: bufio.NewWriter(w), TextOptions: o}
}

// SGR (select graphic rendition) parameters of ANSI terminals.
const (
	SGRBold   = "1"
	SGRFaint  = "2"
	SGRRed    = "31"
	SGRGreen  = "32"
	SGRYellow = "33"
)

// sgr returns the SGR parameters of the style, or "" for plain text.
func (s Style) sgr() string {
	switch s {
	case Faint:
		return SGRFaint
	case Wrong:
		return SGRYellow
	case Removed:
		return SGRRed
	case Added:
		return SGRGreen
	case Good:
		return SGRBold + ";" + SGRGreen
	case Bad:
		return SGRBold + ";" + SGRRed
	default:
		return ""
	}
}

// Paint returns the text with the given SGR parameters, or unchanged if colors are disabled.
func (p *Printer) Paint(sgr, s string) string {
	if !p.Color || sgr == "" || strings.TrimSpace(s) == "" {
		return s
	}
	return "\x1b[" + sgr + "m" + s + "\x1b[0m"
}

// Line writes one line.
func (p *Printer) Line(s string) {
	p.WriteString(strings.TrimRight(s, " "))
	p.WriteByte('\n')
}

// Lines writes a text with indentation. It wraps prose but not messages and values, so that they
// can be searched and copied.
func (p *Printer) Lines(indent int, t Text) {
	for _, l := range t {
		parts := []string{l.Text}
		if l.Style == Plain && !strings.HasPrefix(l.Text, " ") {
			parts = Wrap(l.Text, p.Width-indent)
		}
		for _, part := range parts {
			p.Line(strings.Repeat(" ", indent) + p.Paint(l.Style.sgr(), part))
		}
	}
}
