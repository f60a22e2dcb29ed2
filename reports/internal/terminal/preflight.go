package terminal

import (
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// preflight writes the report of a check of manifests. Like a compiler, it writes one line for each
// finding, which begins with the position.
func (p *writer) preflight(r reports.Report) {
	for _, result := range r.Results {
		place := layout.Line(layout.Position(result.File, result.Line))
		label := p.Paint(layout.SGRRed, place) + "  "
		if result.Outcome == reports.Warn {
			label = p.Paint(layout.SGRYellow, place+"  warning:") + " "
		}
		if result.Outcome == reports.Fail || result.Outcome == reports.Warn {
			p.Line(label + layout.Line(result.Title+": "+result.Failures[0].Message))
			p.advice(result.Failures[0].Advice)
		} else if len(result.Transcript) > 0 {
			p.Line(place + "  " + layout.Line(result.Title))
		}
		for _, step := range result.Transcript {
			for line := range strings.SplitSeq(layout.Clean(step.Decision), "\n") {
				p.Line("  " + p.Paint(layout.SGRFaint, line))
			}
		}
	}
	verdict, remarks := r.Summary()
	for _, remark := range remarks {
		p.Line(layout.Line(remark))
	}
	sgr := layout.SGRGreen
	if r.ExitStatus != 0 {
		sgr = layout.SGRRed
	}
	p.Line(p.Paint(layout.SGRBold+";"+sgr, layout.Line(verdict)))
}
