package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.+)`)
	punctuation = regexp.MustCompile(`[^\w -]`)
	fenced      = regexp.MustCompile("(?ms)^ *```.*?^ *```$")

	// ownURL matches the URL of a file of this repository.
	ownURL = regexp.MustCompile(`/gatehouse-dev/gatehouse/(?:blob/)?main/([\w./#-]*\w)`)
	// manualPage matches the name of a page that Go code appends to reports.Manual.
	manualPage = regexp.MustCompile("\\bManual ?\\+ ?[\"`]([\\w./#-]*\\w)")
	// pagePath matches the path of a page, which a comment can name.
	pagePath = regexp.MustCompile(`(?:^|[\s(])((?:docs|\.github)/[\w./-]+\.md)`)
)

// TestLinks checks that relative links in Markdown files lead to existing files and headings.
func TestLinks(t *testing.T) {
	eachFile(t, ".md", func(path string, data []byte) {
		for _, match := range link.FindAllStringSubmatch(string(data), -1) {
			switch target := match[1]; {
			case strings.HasPrefix(target, "#"):
				checkLink(t, path, path+target)
			case !strings.Contains(target, "://"):
				checkLink(t, path, filepath.Join(filepath.Dir(path), target))
			}
		}
	})
}

// TestNamedPages checks that the pages and headings exist that messages, comments and samples name.
func TestNamedPages(t *testing.T) {
	directories := map[*regexp.Regexp]string{ownURL: root, pagePath: root, manualPage: root + "/docs"}
	for pattern, directory := range directories {
		count := 0
		for _, extension := range []string{".go", ".md", ".yaml", ""} {
			eachFile(t, extension, func(path string, data []byte) {
				for _, match := range pattern.FindAllStringSubmatch(string(data), -1) {
					count++
					checkLink(t, path, filepath.Join(directory, match[1]))
				}
			})
		}
		if count == 0 {
			t.Errorf("no file matches %s", pattern)
		}
	}
}

// TestMessagesGiveURLs checks that no string of the product has the path of a page, which means
// nothing without a checkout.
func TestMessagesGiveURLs(t *testing.T) {
	path := regexp.MustCompile(`(^|[^/\w])(docs|\.github)/[\w./-]+\.md`)
	eachFile(t, ".go", func(name string, data []byte) {
		if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(filepath.ToSlash(name), root+"/hack/") {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, data, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if literal, isLiteral := node.(*ast.BasicLit); isLiteral && path.MatchString(literal.Value) {
				t.Errorf("%s: %s names a page by its path: use reports.Manual", name, literal.Value)
			}
		}
	})
}

// TestPagesAreInDocs checks that only the README and the files for GitHub are outside of docs.
func TestPagesAreInDocs(t *testing.T) {
	allowed := regexp.MustCompile(
		`^(README\.md|docs/.*|\.github/(CONTRIBUTING\.md|SECURITY\.md|pull_request_template\.md|ISSUE_TEMPLATE/.*))$`)
	eachFile(t, ".md", func(path string, _ []byte) {
		if name := strings.TrimPrefix(filepath.ToSlash(path), root+"/"); !allowed.MatchString(name) {
			t.Errorf("move %s to docs, or into the comment of its package", name)
		}
	})
}

// checkLink checks that a target exists, which is a path with an optional #heading.
func checkLink(t *testing.T, from, target string) {
	file, anchor, _ := strings.Cut(target, "#")
	if _, err := os.Stat(file); err != nil {
		t.Errorf("%s: link to %s: %v", from, target, err)
	} else if anchor != "" && !slices.Contains(anchorsOf(t, file), anchor) {
		t.Errorf("%s: link to %s: the heading does not exist", from, target)
	}
}

// anchorsOf returns the anchors that GitHub gives to the headings of a Markdown file.
func anchorsOf(t *testing.T, path string) []string {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var anchors []string
	for _, match := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(string(data), ""), -1) {
		words := punctuation.ReplaceAllString(strings.ToLower(match[1]), "")
		anchors = append(anchors, strings.ReplaceAll(words, " ", "-"))
	}
	return anchors
}

// TestFilesOfBenchmarks checks that the files that the benchmarks read exist, because CI does not
// run the benchmarks.
func TestFilesOfBenchmarks(t *testing.T) {
	quotedPath := regexp.MustCompile(`"((?:cmd|fakeapi|fixtures|suites)/[\w./-]+)"`)
	eachFile(t, ".go", func(path string, data []byte) {
		if strings.HasPrefix(filepath.ToSlash(path), root+"/hack/bench/") {
			for _, match := range quotedPath.FindAllStringSubmatch(string(data), -1) {
				checkLink(t, path, filepath.Join(root, match[1]))
			}
		}
	})
}
