// Package progress shows the progress of a run. All commands use a [Display]; [Cases] adds an
// estimate of the time that is left.
package progress

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// The minimum time between two updates of the status: in a terminal, and in other output such as a
// CI log.
const (
	redrawInterval = 100 * time.Millisecond
	plainInterval  = 30 * time.Second
)

// Display shows a status: in a terminal as one line that is redrawn, otherwise as a plain line every 30
// seconds. It is safe for concurrent use.
type Display struct {
	out      io.Writer
	terminal bool
	color    bool
	width    int
	now      func() time.Time

	mu      sync.Mutex
	status  string // the one that was shown last
	shownAt time.Time
}

// New returns a Display on out, which may be nil. Call End before anything else writes to out.
func New(out io.Writer) *Display {
	p := &Display{out: cmp.Or(out, io.Discard), now: time.Now, shownAt: time.Now()}
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" {
		options := reports.TerminalOptions(f, os.Getenv)
		p.terminal, p.color, p.width = true, options.Color, cmp.Or(options.Width, 80)
	}
	return p
}

// Show replaces the status. It does nothing if the previous status was shown less than
// redrawInterval ago (plainInterval outside a terminal).
func (p *Display) Show(status string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	interval := plainInterval
	if p.terminal {
		interval = redrawInterval
	}
	status = output.Escape(firstLine(status))
	if status == p.status || p.now().Sub(p.shownAt) < interval {
		return
	}
	p.status, p.shownAt = status, p.now()
	if p.terminal {
		p.draw()
	} else {
		fmt.Fprintln(p.out, status)
	}
}

// Print prints a line that stays on the screen.
func (p *Display) Print(text string) { p.print(output.Escape(firstLine(text))) }

// print is like Print, but the caller must have escaped the control characters in the text.
func (p *Display) print(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	fmt.Fprintln(p.out, text)
	p.draw()
}

// End removes the status from a terminal.
func (p *Display) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
}

func (p *Display) draw() {
	if p.terminal {
		line := []rune(p.status)
		fmt.Fprintf(p.out, "\r\x1b[K%s", string(line[:min(len(line), p.width-1)]))
	}
}

func (p *Display) erase() {
	if p.terminal {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
