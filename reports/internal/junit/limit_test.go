package junit

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestManyFailuresFitInTheFile(t *testing.T) {
	const count = 300
	var cases []reports.Case
	for i := range count {
		message := strings.Repeat("<", 30_000) // four times as long in XML
		if i == 0 {
			message = "short"
		}
		cases = append(cases, reports.Case{
			ID: fmt.Sprint("area/table/c", i), Outcome: reports.Fail,
			Failures: []reports.Failure{{Message: fmt.Sprint(i, " ", message, " the end")}},
		})
	}
	run := samples.WebhookRun()
	run.AddCases(cases)
	var out bytes.Buffer
	if err := Write(&out, reports.New(run), Options{}); err != nil {
		t.Fatal(err)
	}
	if out.Len() >= 30_000_000 || !bytes.Contains(out.Bytes(), []byte(`"texts-cut-to-bytes"`)) {
		t.Errorf("got %d bytes, want less than 30 MB, and a property that says so", out.Len())
	}
	var file suitesElement
	if err := xml.Unmarshal(out.Bytes(), &file); err != nil {
		t.Fatal(err)
	}
	failures := map[string]string{}
	for _, suite := range file.Suites {
		for _, c := range suite.Cases {
			if c.Failure != nil {
				failures[c.Name] = c.Failure.Text
			}
		}
	}
	for i, c := range cases {
		text := failures[c.ID]
		if isCut := strings.HasSuffix(text, cutNotice); text == "" || isCut != (i > 0) {
			t.Fatalf("%s: got the text %.100q, want a failure that is cut only if it is long", c.ID, text)
		}
	}
}

func TestCutTextIsWellFormed(t *testing.T) {
	whole := strings.Repeat("a;<ü&😀>", 20)
	for limit := lastTextLimit; limit < len(escaped(whole)); limit++ {
		text := cutEscaped(escaped(whole), limit)
		var got string
		err := xml.Unmarshal([]byte("<a>"+text+"</a>"), &got)
		kept, _, isMarked := strings.Cut(got, "…")
		if err != nil || len(text) > limit || !isMarked || !strings.HasPrefix(whole, kept) {
			t.Fatalf("cut to %d bytes: got %q (%v)", limit, text, err)
		}
	}
}
