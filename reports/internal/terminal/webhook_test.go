package terminal

import (
	"bytes"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestWriteTextOfWebhookCheck(t *testing.T) {
	for _, test := range []struct {
		file string
		o    reports.TextOptions
	}{{"text-webhook.txt", reports.TextOptions{}}, {"text-webhook-all.txt", reports.TextOptions{All: true}}} {
		var got bytes.Buffer
		if err := Write(&got, reports.New(samples.WebhookRun()), test.o); err != nil {
			t.Fatal(err)
		}
		samples.Golden(t, test.file, got.Bytes())
	}
}

// TestOmittedFailures checks that the text counts the findings that the result omits together with
// those that the text omits.
func TestOmittedFailures(t *testing.T) {
	run := samples.WebhookRun()
	run.Results[0].Failures = append(run.Results[0].Failures, reports.OmittedFailures(4))
	text := write(t, reports.New(run), reports.TextOptions{})
	if !strings.Contains(text, "... and 5 more findings") || strings.Contains(text, "are not shown") {
		t.Errorf("got\n%s", text)
	}
}

func TestAdviceFollowsItsFindings(t *testing.T) {
	run := samples.WebhookRun()
	run.Results[0].Failures = []reports.Failure{
		{Message: "first", Advice: "A"}, {Message: "second", Advice: "A"}, {Message: "third", Advice: "B"},
	}
	const want = "  first\n  second\n  change: A\n  third\n  change: B\n"
	if text := write(t, reports.New(run), reports.TextOptions{All: true}); !strings.Contains(text, want) {
		t.Errorf("got\n%s\nwant a text with\n%s", text, want)
	}
}

func TestDecodedPatch(t *testing.T) {
	run := samples.WebhookRun()
	run.Results[0].Transcript[0].Calls[0].Answer = `{"response":{"patch":"W3sib3AiOiJhZGQifV0="}}`
	if text := write(t, reports.New(run), reports.TextOptions{}); !strings.Contains(text, `"patch":[{"op":"add"}]`) {
		t.Errorf("got\n%s", text)
	}
}

func TestAllShowsMoreFindings(t *testing.T) {
	run := samples.WebhookRun()
	const message = "the last finding"
	run.Results[0].Failures = append(run.Results[0].Failures,
		reports.Failure{Message: "another finding"}, reports.Failure{Message: message})
	for _, all := range []bool{false, true} {
		if text := write(t, reports.New(run), reports.TextOptions{All: all}); strings.Contains(text, message) != all {
			t.Errorf("with All: %t, got\n%s", all, text)
		}
	}
}
