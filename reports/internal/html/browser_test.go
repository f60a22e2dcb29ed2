package html

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// browser returns the path of Chromium. It skips the test if Chromium is not installed.
func browser(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: it starts a browser")
	}
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("needs Chromium (chromium, chromium-browser or google-chrome) to look at the page as people do")
	return ""
}

// consoleLine matches the messages and errors of a page in Chromium's log.
var consoleLine = regexp.MustCompile(`(?m)^.*CONSOLE.*$`)

// browse opens a page and returns its elements after its script has run. It reports an error if the
// page writes to the console.
func browse(t *testing.T, chromium, page, fragment string) *html.Node {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			http.NotFound(w, r) // browsers ask for an icon
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		fmt.Fprint(w, page)
	}))
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	home := t.TempDir()
	command := exec.CommandContext(ctx, chromium, "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic",
		"--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--user-data-dir="+home, "--enable-logging=stderr", "--dump-dom", server.URL+"/"+fragment)
	command.Env = append(os.Environ(), "HOME="+home)
	var dom, log bytes.Buffer
	command.Stdout, command.Stderr = &dom, &log
	if err := command.Run(); err != nil {
		t.Fatalf("%v:\n%s", err, log.String())
	}
	for _, l := range consoleLine.FindAllString(log.String(), -1) {
		if !strings.Contains(l, "favicon.ico") {
			t.Errorf("the page says on the console: %s", l)
		}
	}
	root, err := html.Parse(&dom)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func attribute(n *html.Node, key string) (string, bool) {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val, true
		}
	}
	return "", false
}

// withClass returns the elements with the given class that are hidden or not hidden.
func withClass(root *html.Node, class string, hidden bool) []*html.Node {
	var found []*html.Node
	for n := range root.Descendants() {
		classes, _ := attribute(n, "class")
		_, is := attribute(n, "hidden")
		if n.Type == html.ElementNode && is == hidden && strings.Contains(" "+classes+" ", " "+class+" ") {
			found = append(found, n)
		}
	}
	return found
}

func textContent(n *html.Node) string {
	var b strings.Builder
	for c := range n.Descendants() {
		if c.Type == html.TextNode {
			b.WriteString(c.Data)
		}
	}
	return strings.TrimSpace(b.String())
}

func TestInBrowser(t *testing.T) {
	chromium := browser(t)
	bad, many := write(t, reports.New(samples.BadRun())), write(t, reports.New(samples.ManyCases(5000)))
	for name, tc := range map[string]struct {
		page, fragment      string
		behaviors, problems int
		says                string
	}{
		"all":                    {bad, "", 7, 2, ""},
		"by words and level":     {bad, "#?q=SOMETHING+is&level=may", 2, 0, "2 of 7 behaviors, 0 of 2 findings"},
		"by verdict and area":    {bad, "#?verdict=failed&area=matching-rules", 3, 2, "3 of 7 behaviors, 2 of 2 findings"},
		"five thousand cases":    {many, "#?q=case-4999", 1, 0, "1 of 2500 behaviors, 0 of 100 findings"},
		"a place that is not":    {bad, "#nowhere", 7, 2, ""},
		"a filter of no meaning": {bad, "#?verdict=odd", 7, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			root := browse(t, chromium, tc.page, tc.fragment)
			if got := len(withClass(root, "behavior", false)); got != tc.behaviors {
				t.Errorf("%d behaviors are shown, want %d", got, tc.behaviors)
			}
			if got := len(withClass(root, "problem", false)); got != tc.problems {
				t.Errorf("%d findings are shown, want %d", got, tc.problems)
			}
			for n := range root.Descendants() {
				if id, _ := attribute(n, "id"); id == "shown" && textContent(n) != tc.says {
					t.Errorf("the filter says %q, want %q", textContent(n), tc.says)
				}
				_, hidden := attribute(n, "hidden")
				if id, _ := attribute(n, "id"); id == "areas" && hidden != (tc.says != "") {
					t.Error("want the table of areas only without a filter, so that the hits follow the filter")
				}
				if n.Data == "form" && hidden {
					t.Error("the filter is hidden")
				}
			}
		})
	}
}

func TestFilterFindsReasons(t *testing.T) {
	chromium := browser(t)
	report := reports.New(samples.BadRun())
	report.Conformance.Reasons = []model.Reason{{Title: "Probable defects", Omissions: []model.Omission{
		{Text: "Sets are merged by concatenation.", Server: "It treats them as lists."},
		{Text: "A webhook gets credentials.", Issue: "https://example.com/concatenation"},
	}}}
	root := browse(t, chromium, write(t, report), "#?q=concatenation")
	shown := withClass(root, "omission", false)
	if len(shown) != 1 || !strings.Contains(textContent(shown[0]), "kube-apiserver: It treats them as lists.") {
		t.Errorf("%d statements are shown, want only the one with the word in its text", len(shown))
	}
}

// TestAccessibleNames checks that screen readers find a name for every control, picture and
// table.
func TestAccessibleNames(t *testing.T) {
	root, err := html.Parse(strings.NewReader(write(t, reports.New(samples.BadRun()))))
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]int{}
	for n := range root.Descendants() {
		if n.Type != html.ElementNode {
			continue
		}
		seen[n.Data]++
		label, _ := attribute(n, "aria-label")
		labelled, _ := attribute(n, "aria-labelledby")
		named := label != "" || labelled != ""
		switch n.Data {
		case "html":
			if lang, _ := attribute(n, "lang"); lang == "" {
				t.Error("the page has no language")
			}
		case "input", "select":
			if n.Parent.Data != "label" && !named {
				t.Errorf("a field has no label: %v", n.Attr)
			}
		case "button", "a", "summary", "th", "h1", "h2", "h3", "h4", "caption":
			if textContent(n) == "" && !named {
				t.Errorf("an element has no text: <%s> %v", n.Data, n.Attr)
			}
		case "section", "nav", "form":
			if !named {
				t.Errorf("an element has no name: <%s> %v", n.Data, n.Attr)
			}
		case "table":
			if !strings.Contains(textOfChild(n, "caption"), " ") {
				t.Error("a table has no caption")
			}
		}
	}
	for _, element := range []string{"input", "select", "button", "table", "nav", "main"} {
		if seen[element] == 0 {
			t.Errorf("the page has no <%s>", element)
		}
	}
}

func textOfChild(n *html.Node, name string) string {
	for c := range n.ChildNodes() {
		if c.Data == name {
			return textContent(c)
		}
	}
	return ""
}
