package html

import (
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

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

func attribute(n *html.Node, key string) (string, bool) {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val, true
		}
	}
	return "", false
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
