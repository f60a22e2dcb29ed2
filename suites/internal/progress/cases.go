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
	done, failed int
	current      string
	causes       map[string]bool // of the failures that were printed

	cost map[string]time.Duration // the expected duration of each case, by id
	// start is when the first case started. costLeft and costDone are the total costs of the cases
	// that still have to run and of the finished cases.
	start              time.Time
	costLeft, costDone time.Duration
}

// NewCases returns a display of cases on out, which may be nil. cost has the expected duration of each
// case, by id; only their proportions matter.
func NewCases(out io.Writer, cost map[string]time.Duration) *Cases {
	p := &Cases{Display: New(out), cost: cost, causes: map[string]bool{}}
	for _, c := range cost {
		p.costLeft += c
	}
	return p
}

// Started records that a case starts.
func (p *Cases) Started(id string) {
	if p.start.IsZero() {
		p.start = p.now()
	}
	p.current = id
	p.Tick()
}

// Finished records the result of a case.
func (p *Cases) Finished(c reports.Case) {
	p.done++
	p.costLeft, p.costDone = p.costLeft-p.cost[c.ID], p.costDone+p.cost[c.ID]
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
	if len(c.Failures) > 0 {
		message = ": " + firstLine(c.Finding().Message)
	}
	p.print(label + " " + output.Escape(c.ID+message))
}

// Tick updates the status. Call it every second, so that the estimate counts down.
func (p *Cases) Tick() {
	text := fmt.Sprintf("%d of %d cases", p.done, len(p.cost))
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
