package html

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// The widths of screens, in pixels.
const desktop, phone = 1280, 390

func TestInBrowser(t *testing.T) {
	b := startBrowser(t)
	for name, test := range map[string]func(*testing.T, browser){
		"filter in the URL": testFilterInURL, "links": testLinks, "reload": testReload, "copy": testCopy,
		"Jenkins": testJenkins,
	} {
		t.Run(name, func(t *testing.T) {
			b.resize(t, desktop)
			test(t, b)
		})
	}
}

// conformancePage returns the page of a failed run. Its first behavior cites a page, and it has two
// statements without a case.
func conformancePage(t *testing.T) string {
	t.Helper()
	report := reports.New(samples.BadRun())
	report.Conformance.Behaviors[0].Sources = []string{"https://example.com/admission/#rules"}
	report.Conformance.Reasons = []model.Reason{{Title: "Probable defects", Omissions: []model.Omission{
		{Text: "Sets are merged by concatenation.", Server: "It treats them as lists."},
		{Text: "A webhook gets credentials.", Issue: "https://example.com/concatenation"},
	}}}
	return write(t, report)
}

func testFilterInURL(t *testing.T, b browser) {
	page, many := conformancePage(t), write(t, reports.New(samples.ManyCases(5000)))
	for _, test := range []struct{ page, fragment, shown, says string }{
		{page, "", "7,2,2", ""},
		{page, "#?q=SOMETHING+is&level=may", "2,0,0", "2 behaviors match"},
		{page, "#?verdict=failed&area=matching-rules", "3,2,0", "3 behaviors match"},
		{page, "#?q=concatenation", "0,0,1", "0 behaviors match"},
		{page, "#?q=https://example.com/admission/%23rules", "1,0,0", "1 behavior matches"},
		{many, "#?q=case-4999", "1,0,0", "1 behavior matches"},
		{page, "#nowhere", "7,2,2", ""},
		{page, "#%E0", "7,2,2", ""},
		{page, "#?verdict=odd", "7,2,2", ""},
	} {
		b.open(t, test.page, "", test.fragment)
		b.want(t, `["behavior", "problem", "omission"].map((c) => $$("." + c + ":not([hidden])").length)`, test.shown)
		b.want(t, `$("#shown").textContent`, test.says)
		b.want(t, `$("#areas").hidden`, fmt.Sprint(test.says != "")) // so that the matches follow the filter
	}
}

// isUncovered returns an expression that says whether a reader sees the beginning of an element.
func isUncovered(selector string) string {
	return fmt.Sprintf(`((e, box = e.getBoundingClientRect()) =>
  e.contains(document.elementFromPoint(box.left + 20, box.top + 8)))($(%q))`, selector)
}

func testLinks(t *testing.T, b browser) {
	const behavior = "behavior-webhook.match.operations.create"
	b.open(t, conformancePage(t), "", "#"+behavior)
	b.want(t, isUncovered("[id='"+behavior+"'] summary"), "true")
	b.want(t, `$(".behavior[open] .sources a").href`, "https://example.com/admission/#rules")

	b.click(t, "nav a[href='#problems']")
	b.want(t, isUncovered("#problems-title"), "true")

	b.post(t, b.element(t, "input[name=q]")+"/value", object{"text": "wildcard"})
	b.click(t, "nav a[href='#behaviors']")
	b.want(t, "location.hash", "#?q=wildcard&at=behaviors")
	b.post(t, "/refresh", object{})
	b.want(t, `$("#shown").textContent`, "1 behavior matches")

	b.click(t, "nav a[href='#areas']") // the filter hides them
	b.want(t, `location.hash + $("#shown").textContent`, "#areas")
}

func testReload(t *testing.T, b browser) {
	var run reports.Result
	for i := range 12 { // cards of very different heights
		lines := strings.Repeat("a line\n", 1+i%3*20)
		run.Add(reports.ValidRule(), reports.Finding{Key: fmt.Sprint(i), Evidence: []reports.Evidence{{Text: lines}}})
	}
	page := write(t, reports.New(run))
	for _, width := range []int{desktop, phone} {
		b.resize(t, width)
		b.open(t, page, "", "")
		b.click(t, ".causes li:nth-child(8) a")
		const top = `Math.abs($(".problem:nth-of-type(8)").getBoundingClientRect().top) < 2`
		b.want(t, top, "true")
		b.post(t, "/refresh", object{})
		b.want(t, top, "true")
		b.want(t, "document.documentElement.scrollWidth <= innerWidth", "true")
	}
}

func testCopy(t *testing.T, b browser) {
	const command = "gatehouse webhook --focus contract.answers"
	permit := func(name, state string) {
		b.post(t, "/permissions", object{"descriptor": object{"name": name}, "state": state})
	}
	b.resize(t, phone)
	b.open(t, write(t, reports.New(samples.WebhookRun())), "", "")
	b.want(t, `$(".copy").offsetHeight >= 44`, "true")
	b.want(t, `(window.labels = [], new MutationObserver(() => labels.push($(".copy").textContent))
  .observe($(".copy"), {childList: true}))`, "undefined")

	permit("clipboard-read", "granted")
	permit("clipboard-write", "granted")
	b.click(t, ".copy")
	b.want(t, "labels", "Copied,Copy")
	b.want(t, "navigator.clipboard.readText()", command)

	permit("clipboard-read", "denied")
	permit("clipboard-write", "denied")
	b.click(t, ".copy")
	b.want(t, "labels[2]", "Selected: copy it now")
	b.want(t, "getSelection()", command)
}

// testJenkins uses the default of hudson.model.DirectoryBrowserSupport.CSP, which blocks the styles and the script.
func testJenkins(t *testing.T, b browser) {
	const policy = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self';"
	run := samples.BadRun()
	run.Cases[1].Fixture = []model.Excerpt{{Line: 30, Text: "steps:\n- 1"}}
	b.open(t, write(t, reports.New(run)), policy, "")
	b.click(t, ".overview a")
	for selector, want := range map[string]string{
		"#filter": "", ".copy": "", "pre:has(.line)": "   30  steps:\n>  31  - 1",
		".matrix tbody td": "1 of 5\n2 failed, 1 with an error, 1 not run",
	} {
		var got string
		b.call(t, "GET", b.element(t, selector)+"/text", nil, &got)
		if strings.TrimSpace(got) != strings.TrimSpace(want) {
			t.Errorf("%s shows %q, want %q", selector, got, want)
		}
	}
}
