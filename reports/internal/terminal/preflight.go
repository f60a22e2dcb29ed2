package terminal

import (
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/format"
)

// preflight writes the report of a check of manifests. Like a compiler, it writes one line for each
// finding, which begins with the position.
func (p *writer) preflight(r reports.Report) {
	for _, result := range r.Results {
		place := format.Line(format.Position(result.File, result.Line))
		label := p.Paint(format.SGRRed, place) + "  "
		if result.Outcome == reports.Warn {
			label = p.Paint(format.SGRYellow, place+"  warning:") + " "
		}
		if result.Outcome == reports.Fail || result.Outcome == reports.Warn {
			p.Line(label + format.Line(result.Title+": "+result.Failures[0].Message))
			p.advice(result.Failures[0].Advice)
		} else if len(result.Transcript) > 0 {
			p.Line(place + "  " + format.Line(result.Title))
		}
		for _, step := range result.Transcript {
			for line := range strings.SplitSeq(format.Clean(step.Decision), "\n") {
				p.Line("  " + p.Paint(format.SGRFaint, line))
			}
		}
	}
	verdict, remarks := r.Summary()
	for _, remark := range remarks {
		p.Line(format.Line(remark))
	}
	sgr := format.SGRGreen
	if r.ExitStatus != 0 {
		sgr = format.SGRRed
	}
	p.Line(p.Paint(format.SGRBold+";"+sgr, format.Line(verdict)))
}
