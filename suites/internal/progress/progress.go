// Package progress shows how far a run of cases is.
package progress

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// plainTicks is the number of ticks between two lines of progress if the output is not a terminal.
const plainTicks = 5

// Display shows how many cases are done: in a terminal as one line that is redrawn, otherwise as
// plain lines. It is not safe for concurrent use.
type Display struct {
	out      io.Writer
	terminal bool
	color    bool
	width    int

	total, done, failed int
	current             string
	ticks               int
	printed             int // the number of finished cases when the last plain line was printed

	now  func() time.Time
	cost map[string]time.Duration // the expected duration of each case, by id
	// start is when the first case started. costLeft and costDone are the total costs of the cases
	// that still have to run and of the finished cases.
	start              time.Time
	costLeft, costDone time.Duration
}

// New returns a Display on out, which may be nil. cost has the expected duration of each case, by id;
// only their proportions matter.
func New(out io.Writer, cost map[string]time.Duration) *Display {
	p := &Display{out: cmp.Or(out, io.Discard), total: len(cost), now: time.Now, cost: cost}
	for _, c := range cost {
		p.costLeft += c
	}
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" {
		options := reports.TerminalOptions(f, os.Getenv)
		p.terminal, p.color, p.width = true, options.Color, cmp.Or(options.Width, 80)
	}
	return p
}

// Print prints a line that stays on the screen.
func (p *Display) Print(text string) { p.print(output.Escape(firstLine(text))) }

// print prints a line that is safe for a terminal.
func (p *Display) print(text string) {
	p.erase()
	fmt.Fprintln(p.out, text)
	p.draw()
}

// Started records that a case starts.
func (p *Display) Started(id string) {
	if p.start.IsZero() {
		p.start = p.now()
	}
	p.current = output.Escape(id)
	p.draw()
}

// Finished records the result of a case. It prints failures at once.
func (p *Display) Finished(r reports.Result) {
	p.done++
	p.costLeft, p.costDone = p.costLeft-p.cost[r.ID], p.costDone+p.cost[r.ID]
	label := ""
	switch r.Outcome {
	case reports.Fail:
		label = "FAIL"
	case reports.Error:
		label = "ERROR"
	}
	if label == "" {
		p.draw()
		return
	}
	p.failed++
	message := ""
	if len(r.Failures) > 0 {
		message = ": " + firstLine(r.Failures[0].Message)
	}
	p.print(p.red(label) + " " + output.Escape(r.ID+message))
}

func (p *Display) red(text string) string {
	if !p.color {
		return text
	}
	return "\x1b[31m" + text + "\x1b[0m"
}

// Tick updates the display; call it every second. In a terminal it redraws the line; otherwise it
// prints a line if more cases are done.
func (p *Display) Tick() {
	p.draw()
	if p.ticks++; !p.terminal && p.ticks%plainTicks == 0 && p.done != p.printed {
		p.printed = p.done
		fmt.Fprintln(p.out, p.status())
	}
}

// End removes the progress line.
func (p *Display) End() { p.erase() }

func (p *Display) status() string {
	text := fmt.Sprintf("%d of %d cases", p.done, p.total)
	if p.failed > 0 {
		text += fmt.Sprintf(", %d not as expected", p.failed)
	}
	if left, known := p.remaining(); known {
		text += fmt.Sprintf(", about %s left", left)
	}
	return text
}

// remaining estimates the time until the end of the run. It returns false in the first second, when
// there is no basis for an estimate.
func (p *Display) remaining() (time.Duration, bool) {
	if p.costDone <= 0 || p.start.IsZero() {
		return 0, false
	}
	elapsed := p.now().Sub(p.start)
	if elapsed < time.Second {
		return 0, false
	}
	left := time.Duration(float64(elapsed) * float64(max(p.costLeft, 0)) / float64(p.costDone))
	return left.Round(time.Second), true
}

func (p *Display) draw() {
	if !p.terminal {
		return
	}
	line := []rune(strings.TrimSpace(p.status() + "  " + p.current))
	if len(line) > p.width-1 {
		line = line[:p.width-1]
	}
	fmt.Fprintf(p.out, "\r\x1b[K%s", string(line))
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
