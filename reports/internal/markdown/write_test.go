package markdown

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func write(t *testing.T, all ...reports.Report) string {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, all...); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestGolden(t *testing.T) {
	samples.Golden(t, "report.md", []byte(write(t, reports.New(samples.BadRun()))))
	samples.Golden(t, "webhook.md", []byte(write(t, reports.New(samples.WebhookRun()))))
}

func TestWriteWithoutReports(t *testing.T) {
	if err := Write(&bytes.Buffer{}); err == nil {
		t.Error("a summary of no report was written")
	}
}

func TestWrite(t *testing.T) {
	fenced := samples.Result("update", 24, reports.Fail, "webhook.match.scope.namespaced")
	fenced.Failures = []reports.Failure{{Message: "got @everyone | <b>", Expected: "a: 1\n```\n  b: 2\n",
		Actual: "a: 1\n  b: 3\n"}}
	several := write(t, reports.New(samples.Run(samples.Passing()...)),
		reports.New(samples.Run(append(samples.Passing(), fenced)...)))
	for _, want := range []string{
		"✅ **Admission of envtest v1.37.4 (1)**: conformant: checked 6 of 6 behaviors\n",
		"❌ **Admission of envtest v1.37.4 (2)**: not conformant:",
		"  got @everyone | <b>\n",
		"  a: 1\n- '''\n-   b: 2\n+   b: 3\n```\n",
		"<details><summary><b>FAIL</b> on envtest v1.37.4 (2) <code>case matching-rules/operations/update: got ",
		"| Rules | 2 of 2 | 3 of 3 | 2 of 3 (1 failed) | 2 of 3 (1 failed) |",
	} {
		if !strings.Contains(several, want) {
			t.Errorf("the summary lacks %q:\n%s", want, several)
		}
	}
}

// TestMarkdownIsLimited checks that a long summary stays below the limit, closes all its elements,
// and says what it omits.
func TestLimit(t *testing.T) {
	run := samples.ManyCases(20_000)
	long := strings.Repeat("x", 100_000)
	for i := range run.Cases {
		if run.Cases[i].Outcome == reports.Fail {
			run.Cases[i].Failures[0].Message, run.Cases[i].Failures[0].Actual = long, long
		}
	}
	summary := write(t, reports.New(run))
	if len(summary) > Limit {
		t.Errorf("the summary has %d bytes, want at most %d", len(summary), Limit)
	}
	if opened, closed := strings.Count(summary, "<details>"), strings.Count(summary, "</details>"); opened != closed ||
		opened == 0 {
		t.Errorf("%d details are opened and %d closed", opened, closed)
	}
	for _, want := range []string{"400 failures", "Not shown here: ",
		"| Many | 19600 of 20000 (400 failed) |"} {
		if !strings.Contains(summary, want) {
			t.Errorf("the summary lacks %q", want)
		}
	}
}

func TestEscapeBreaksLinks(t *testing.T) {
	const text, want = "https://a.example www.a.example me@a.example", `https\://a.example www\.a.example me@&#8203;a.example`
	if got := escape(text); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLargeSectionKeepsItsHighlights(t *testing.T) {
	table := reports.Table{Title: "Subjects", Columns: []string{"Subject"}}
	long := slices.Repeat([]string{strings.Repeat("long ", 1000)}, 3)
	for range 10 {
		table.Rows = append(table.Rows, reports.Row{Cells: [][]string{long}, Details: reports.Facts{{Lines: long}}})
	}
	table.Rows = append(table.Rows, reports.Row{Cells: [][]string{{"shop/admin"}}, Highlighted: true})
	text := write(t, reports.New(reports.Result{Section: &reports.Section{Tables: []reports.Table{table}}}))
	if len(text) > Limit {
		t.Fatalf("got %d bytes", len(text))
	}
	for _, want := range []string{"shop/admin", "of 11;", "3 more in report.json", "… (the rest is in report.json)"} {
		if !strings.Contains(text, want) {
			t.Errorf("the text lacks %q", want)
		}
	}
}
