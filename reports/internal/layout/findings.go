package layout

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Evidence returns what shows a finding of a webhook check: the object, the answer and the output of
// the webhook. It shortens long texts.
func Evidence(r reports.Result, f reports.Failure) Text {
	var t Text
	if f.Key == "" {
		return nil
	}
	if f.Object != "" {
		t.Add(Faint, 2, "%s", excerpt(f.Object, 40, 10))
	}
	if i := slices.IndexFunc(r.Transcript, func(s reports.Step) bool { return s.Step == f.Step }); i >= 0 {
		for _, c := range r.Transcript[i].Calls {
			t.Add(Faint, 0, "answer: %s", excerpt(Line(answerOf(c)), 1, 0))
		}
	}
	if f.Output != "" {
		t.Add(Faint, 0, "output:")
		t.Add(Faint, 2, "%s", excerpt(f.Output, 16, 8)) // Go names the place first, Python last
	}
	return t
}

// Row returns the row of a table that shows a finding. It cuts the lines of very large objects, which
// report.json has in full.
func Row(f reports.Failure) Text {
	var t Text
	t.Add(Faint, 0, "%s", excerpt(f.Object, 200, 10))
	return t
}

// answerOf returns the response in an AdmissionReview with its patch as text, or else the whole answer.
func answerOf(c reports.Call) string {
	var review struct{ Response map[string]any }
	var patched struct{ Response struct{ Patch []byte } } // decodes base64
	if json.Unmarshal([]byte(c.Answer), &review) != nil || review.Response == nil {
		return c.Answer
	}
	if json.Unmarshal([]byte(c.Answer), &patched) == nil && json.Valid(patched.Response.Patch) {
		review.Response["patch"] = json.RawMessage(patched.Response.Patch)
	}
	data, _ := json.Marshal(review.Response) // no error for decoded JSON
	return string(data)
}

// excerpt returns the first and the last lines of a text, and cuts long lines.
func excerpt(text string, first, last int) string {
	const maxLength = 300
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if omitted := len(lines) - first - last; omitted > 1 {
		lines = slices.Replace(lines, first, first+omitted, fmt.Sprintf("... %d lines", omitted))
	}
	for i, line := range lines {
		if characters := []rune(line); len(characters) > maxLength {
			lines[i] = string(characters[:maxLength]) + " ..."
		}
	}
	return strings.Join(lines, "\n")
}

// SavedFiles returns the lines that name the saved case and the review of a finding.
func SavedFiles(f reports.Failure) Text {
	var t Text
	if f.Case != "" {
		t.Add(Faint, 0, "replay: %s", ReplayCommand(f))
	}
	if f.Review != "" {
		t.Add(Faint, 0, "review: %s", Line(f.Review))
	}
	return t
}

// ReplayCommand returns the command line that runs a saved finding again, or "".
func ReplayCommand(f reports.Failure) string {
	if f.Case == "" {
		return ""
	}
	return "gatehouse replay " + shellQuote(Line(f.Case))
}
