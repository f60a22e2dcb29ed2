package html

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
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
	page := write(t, reports.New(samples.BadRun()))
	for _, name := range []string{"style.css", "script.js"} { // their content is tested below
		asset, err := asset(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(page, asset) {
			t.Errorf("the page does not hold %s as it is", name)
		}
		page = strings.Replace(page, asset, name+"\n", 1)
	}
	samples.Golden(t, "report.html", []byte(page))
}

func TestWriteWithoutReports(t *testing.T) {
	if err := Write(&bytes.Buffer{}); err == nil {
		t.Error("a page of no report was written")
	}
}

// TestWrite checks what the page shows for each kind of report.
func TestWrite(t *testing.T) {
	hostile := samples.Result("update", 24, reports.Fail, "webhook.match.scope.namespaced")
	hostile.Title = `</title><script>alert(1)</script>`
	hostile.Failures = []reports.Failure{{Message: `<img src=x onerror=alert(1)>`, Expected: "</pre><b>",
		Actual: "\x00"}}
	hostile.Fixture = []model.Excerpt{{Line: 24, Text: "- name: update # </script>"}}

	shown := samples.Result("update", 24, reports.Fail, "webhook.match.scope.namespaced")
	shown.Failures = []reports.Failure{{Step: "steps[0]", Line: 26, Path: "expect.stored", Message: "it was stored"}}
	shown.Fixture = []model.Excerpt{{Line: 24, Text: "- name: update\n  steps:\n  - update: {}"}}
	shown.Transcript = []reports.Step{{Step: "steps[0]", Request: "PUT /x", Body: `{"a":{"b":1}}`, Code: 200}}

	merged := samples.WebhookRun()
	merged.Subject, merged.Findings[0].Cause, merged.Findings[1].Cause = "nodes.example.com", "uid", "uid"

	noted := samples.WebhookRun()
	noted.Add(reports.Rule{ID: "a.note", Level: reports.LevelNote, Effect: "It differs.", Fix: "Nothing."},
		reports.Finding{Key: "k", Message: "m"})

	other := reports.New(samples.Run(samples.Passing()...))
	other.Target.Version = "v1.36.0"
	for name, tc := range map[string]struct {
		reports     []reports.Report
		has, hasNot []string
	}{
		"conformant": {
			[]reports.Report{reports.New(samples.Run(samples.Passing()...))},
			[]string{`Admission of envtest v1.37.4 <mark class="badge good">conformant</mark></h1>`,
				"checked 6 of 6 behaviors", "The slowest cases"},
			[]string{`id="problems"`},
		},
		"the fix of a note": {[]reports.Report{reports.New(noted)}, []string{"It differs. Fix: Nothing."}, nil},
		"a selection that has passed": {
			[]reports.Report{reports.New(samples.Selected(reports.Selection{Labels: "!slow"}, samples.Passing()...))},
			[]string{"Nothing failed, but a full run may find more."},
			[]string{"nothing is left to check"},
		},
		"what a server sent is shown, never run": {
			[]reports.Report{reports.New(samples.Run(append(samples.Passing(), hostile)...))},
			[]string{"&lt;img src=x onerror=alert(1)&gt;", "&lt;/pre&gt;&lt;b&gt;", "\u2400", "# &lt;/script&gt;"},
			[]string{"<img", "<script>alert"},
		},
		"the fixture with the line that failed": {
			[]reports.Report{reports.New(samples.Run(append(samples.Passing(), shown)...))},
			[]string{
				`<span class="line failed"><span class="ln">&gt;  26  </span>  - update: {}`,
				"&#34;a&#34;: {\n    &#34;b&#34;: 1\n  }",
				`gatehouse conformance --target envtest --focus &#39;^matching-rules/operations/update$&#39;`,
			},
			nil,
		},
		"two targets side by side": {
			[]reports.Report{reports.New(samples.BadRun()), other},
			[]string{
				`<th scope="colgroup" colspan="2">envtest v1.37.4</th><th scope="colgroup" colspan="2">envtest v1.36.0</th>`,
				`<span class="badge bad" title="envtest v1.37.4">failed</span> <span class="badge good" title="envtest v1.36.0">passed</span>`,
			},
			nil,
		},
		"policy tests": {
			[]reports.Report{reports.New(samples.PolicyRun())},
			[]string{
				"gatehouse policy test", "4 of 7 expression outcomes covered", "<h3>policy idle</h3>",
				"<pre>[]</pre></td><td>evaluated 0</td><td>never evaluated</td>",
			},
			[]string{`id="times"`, `id="areas"`},
		},
		"findings and gaps": {
			[]reports.Report{reports.New(samples.WebhookRun())},
			[]string{
				`<h1 class="verdict">pods.example.com <mark`, "failed: 2 failures, 1 warning, 2 gaps, 1 accepted by the baseline; checked 1 of 3 webhooks",
				`<span class="badge soft">WARN</span>`, "<b>Fix:</b> Copy request.uid", "(accepted: ticket 7)",
				"gatehouse webhook --focus contract.answers", "out/failures/contract.answers/create",
				"<h3>2 webhooks: a.example.com, b.example.com</h3>", "Issuer b: it is not installed",
			},
			[]string{`id="times"`, "The timeout is short."},
		},
		"known faults": {
			[]reports.Report{reports.New(samples.FaultyRun())},
			[]string{
				"works as documented, except for the known faults of Kubernetes.",
				"2 known faults of Kubernetes, seen in 1 behavior", ">2 of 3 behaviors passed, 1 with a known fault<",
			},
			nil,
		},
		"a whole run beside a selection": {
			[]reports.Report{other, reports.New(samples.Selected(reports.Selection{Focus: "a"}, samples.Passing()[0]))},
			[]string{`<td class="none number">not selected</td>`},
			[]string{`number">not applicable`},
		},
		"a value on one side": {
			[]reports.Report{reports.New(samples.BadRun())},
			[]string{"<p class=\"faint\">expected</p>\n<pre class=\"fixture\" tabindex=\"0\">[first]</pre>"},
			nil,
		},
		"two webhooks": {
			[]reports.Report{reports.New(samples.WebhookRun()), reports.New(merged)},
			[]string{
				">pods.example.com: contract.timeout", ">nodes.example.com: contract.answers",
				"nodes.example.com: Findings with the same cause count as one. report.json lists all 3.",
			},
			[]string{"v1.37.4 (1)"},
		},
		"hostile findings": {[]reports.Report{reports.New(samples.HostileRun())}, nil, []string{"<script>`", "\x1b"}},
		"two runs on one target are told apart": {
			[]reports.Report{reports.New(samples.BadRun()), reports.New(samples.BadRun())},
			[]string{">Admission of envtest v1.37.4 (1) <", ">Admission of envtest v1.37.4 (2) <"},
			nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			page := write(t, tc.reports...)
			checkPage(t, page)
			for _, want := range tc.has {
				if !strings.Contains(page, want) {
					t.Errorf("the page lacks %q", want)
				}
			}
			for _, not := range tc.hasNot {
				if strings.Contains(page, not) {
					t.Errorf("the page has %q", not)
				}
			}
		})
	}
}

// TestOrder checks that failures come first, then the coverage, and that what was not selected is folded.
func TestOrder(t *testing.T) {
	cases := samples.BadRun().Cases
	for i, r := range cases {
		if r.Outcome != reports.Fail {
			cases[i].Outcome, cases[i].Cause = reports.NotRun, reports.CauseDeselected
		}
	}
	page := write(t, reports.New(samples.Selected(reports.Selection{Skip: "create"}, cases...)))
	checkPage(t, page)
	for _, part := range []string{
		`id="problems"`, `id="areas"`, `id="behaviors"`, "<summary>Not selected (", "Areas that were not selected (",
	} {
		var found bool
		if _, page, found = strings.Cut(page, part); !found {
			t.Fatalf("%s is missing, or comes too early", part)
		}
	}
}

// checkPage checks that a page loads nothing, that its links have targets, and that its ids are
// unique.
func checkPage(t *testing.T, page string) {
	t.Helper()
	page = strings.ReplaceAll(page, `<a href="`+layout.RuleURL(""), `<a data-rule="`) // the only links to other pages
	if found := regexp.MustCompile(`(?i)(src|href)="?(https?:|//)|[^a-z]url\(|@import|<link`).FindString(
		page); found != "" {
		t.Errorf("the page loads something: %s", found)
	}
	root, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	ids, links := map[string]bool{}, map[string]bool{}
	for n := range root.Descendants() {
		for _, a := range n.Attr {
			switch {
			case a.Key == "id" && ids[a.Val]:
				t.Errorf("two elements have the id %q", a.Val)
			case a.Key == "id":
				ids[a.Val] = true
			case a.Key == "href":
				links[strings.TrimPrefix(a.Val, "#")] = true
			}
		}
	}
	for link := range links {
		if !ids[link] {
			t.Errorf("a link leads to #%s, which is not there", link)
		}
	}
}

func BenchmarkWrite(b *testing.B) {
	r := reports.New(samples.ManyCases(5000))
	for b.Loop() {
		if err := Write(&bytes.Buffer{}, r); err != nil {
			b.Fatal(err)
		}
	}
}
