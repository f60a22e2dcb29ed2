package progress

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// Cases shows how many cases are done, and prints failures at once. It is not safe for concurrent use.
type Cases struct {
	*Display
	all, done, failed int
	current           string
	causes            map[string]bool // of the failures that were printed
	start             time.Time       // of the first case
}

// NewCases returns a display for a number of cases on out, which may be nil.
func NewCases(out io.Writer, count int) *Cases {
	return &Cases{Display: New(out), all: count, causes: map[string]bool{}}
}

// Started records that a case starts.
func (p *Cases) Started(id string) {
	if p.start.IsZero() {
		p.start = p.now()
	}
	p.current = id
	p.showStatus()
}

// Accepted is like Finished for a failed case that the baseline accepts. It prints nothing.
func (p *Cases) Accepted() { p.done++ }

// Finished records the result of a case.
func (p *Cases) Finished(c reports.Case) {
	p.done++
	if c.Outcome != reports.Fail && c.Outcome != reports.Error {
		return
	}
	p.failed++
	cause := c.Finding().Cause
	if cause != "" && p.causes[cause] {
		return
	}
	p.causes[cause] = true
	label, message := strings.ToUpper(string(c.Outcome)), ""
	if p.color {
		label = "\x1b[31m" + label + "\x1b[0m"
	}
	switch {
	case len(c.Failures) == 0:
	case c.Outcome == reports.Fail: // the report has the whole message
		message = ": " + firstLine(c.Symptom())
	default:
		message = ": " + firstLine(c.Finding().Message)
	}
	p.print(label + " " + output.Escape(c.ID+message))
}

func (p *Cases) showStatus() {
	text := fmt.Sprintf("%d of %d cases", p.done, p.all)
	if p.failed > 0 {
		text += fmt.Sprintf(", %d not as expected", p.failed)
	}
	if left, known := p.remaining(); known {
		text += fmt.Sprintf(", about %s left", left)
	}
	if p.terminal {
		text += "  " + p.current
	}
	p.Show(text)
}

// remaining estimates the time until the end of the run. It returns false in the first second, when
// there is no basis for an estimate.
func (p *Cases) remaining() (time.Duration, bool) {
	if p.done == 0 || p.start.IsZero() {
		return 0, false
	}
	elapsed := p.now().Sub(p.start)
	if elapsed < time.Second {
		return 0, false
	}
	left := elapsed * time.Duration(max(p.all-p.done, 0)) / time.Duration(p.done)
	return left.Round(time.Second), true
}
