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

// namedPage matches the path of a page from the root of the repository, and its heading. The path can
// be the end of a link to the repository. Pages have names in capitals, unlike report.md.
var namedPage = regexp.MustCompile(`(?:["\x60\s(]|/blob/main/)((?:[\w.-]+/)+[A-Z]+\.md)(?:#([\w-]+))?`)

// TestNamedPages checks that the pages and headings exist that Gatehouse names in its help, its errors
// and the sources of its rules.
func TestNamedPages(t *testing.T) {
	count := 0
	eachFile(t, ".go", func(path string, data []byte) {
		if strings.HasSuffix(path, "_test.go") || strings.HasPrefix(filepath.ToSlash(path), "../../hack/") {
			return
		}
		for _, match := range namedPage.FindAllStringSubmatch(stringLiteralsOf(t, path, data), -1) {
			count++
			page, anchor := match[1], match[2]
			target := filepath.Join("../..", page)
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s names the page %s: %v", path, page, err)
			} else if anchor != "" && !slices.Contains(anchorsOf(t, target), anchor) {
				t.Errorf("%s names %s#%s: the heading does not exist", path, page, anchor)
			}
		}
	})
	if count == 0 {
		t.Error("found no string that names a page")
	}
}

// stringLiteralsOf returns the string literals of a Go file, with their quotes, each in a new line.
func stringLiteralsOf(t *testing.T, path string, data []byte) string {
	file, err := parser.ParseFile(token.NewFileSet(), path, data, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var literals []string
	for node := range ast.Preorder(file) {
		if literal, isLiteral := node.(*ast.BasicLit); isLiteral && literal.Kind == token.STRING {
			literals = append(literals, literal.Value)
		}
	}
	return strings.Join(literals, "\n")
}
