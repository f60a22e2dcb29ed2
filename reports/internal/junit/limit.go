package junit

import (
	"encoding/xml"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

const (
	// fileLimit is the maximum size of the elements in bytes. GitLab reads only files below 30 MB.
	fileLimit = 29_900_000
	// firstTextLimit and lastTextLimit are the range of the lengths to which texts are cut, in bytes.
	firstTextLimit, lastTextLimit = 64 << 10, 4
	// cutNotice is the last line of a text that was cut.
	cutNotice = "\n(cut to keep this file below 30 MB: report.json has the whole result)"
)

// marshalWithinLimit returns the XML of a file. While that is too large, it halves the length that a
// text may have, so that short texts stay whole. A property of the first suite states that length.
// The result exceeds fileLimit only if the tests do so without their texts. That takes about
// 100,000 tests.
func marshalWithinLimit(out *suitesElement) ([]byte, error) {
	run := out.Suites[0].Properties
	own := run.Properties
	for limit := firstTextLimit; ; limit /= 2 {
		data, err := xml.MarshalIndent(out, "", "  ")
		if err != nil || len(data) <= fileLimit || limit < lastTextLimit {
			return data, err
		}
		run.Properties = append(own, propertyElement{"texts-cut-to-bytes", strconv.Itoa(limit)})
		for _, suite := range out.Suites {
			for _, c := range suite.Cases {
				c.cutTexts(limit)
			}
		}
	}
}

// cutTexts cuts each message and each text of a test to at most limit bytes.
func (c caseElement) cutTexts(limit int) {
	problems := []*problemElement{c.Failure, c.Error, c.Skipped}
	for i := range c.Flaky {
		problems = append(problems, &c.Flaky[i])
	}
	for _, p := range problems {
		if p != nil {
			p.Message, p.Text = layout.Cut(p.Message, limit), cutEscaped(p.Text, limit)
		}
	}
	if c.SystemOut != nil {
		c.SystemOut.Text = cutEscaped(c.SystemOut.Text, limit)
	}
}

// cutEscaped cuts an escaped text to at most limit bytes. It ends with cutNotice if there is room for
// that, and otherwise with an ellipsis.
func cutEscaped(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	ending := "…"
	if limit > 2*len(cutNotice) {
		ending += cutNotice
	}
	text = strings.ToValidUTF8(text[:limit-len(ending)], "")
	if entity := strings.LastIndex(text, "&"); entity > strings.LastIndex(text, ";") {
		text = text[:entity]
	}
	return text + ending
}
