// Package style checks the language of comments, messages and documentation.
package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// phrases are regular expressions for wrong words, and what to write instead. A space also matches a
// line break in a comment. Add only phrases that are always wrong.
var phrases = []struct{ pattern, instead string }{
	// American spelling
	{`(behavi|col|fav|flav|hon|lab|neighb)our\w*`, "-or, as in behavior"},
	{
		`(author|categor|custom|final|general|initial|minim|normal|optim|organ|recogn|serial|summar|synchron)is(e[ds]?|ing)`, "-ize"},
	{`(misspelt|spelt|learnt|whilst|amongst)`, "misspelled, spelled, learned, while, among"},

	// Metaphors
	{`(animals?|zoo)`, "faulty webhook"},
	{`(put|puts|putting|is|are|what is) on trial`, "check"},
	{`bears? witness`, "covers"},
	{`(nobody|no one) (asks|hears|sees|knows|makes|looks)`, "name the component, or say what does not happen"},
	{`(is|are|be|was) held against`, "is compared with"},

	// The words of the field
	{`ledgers?`, "the list of behaviors, behaviors.yaml"},
	{`(a|the|its|no|each|and|or|whose|custom resource) definitions?`, "CRD"},
	{`(rows? of (a|the) (fixture|file)|every row|the row's|paste the row)`, "case"},
	{`behaviors? (that |has |have )?held`, "passed"},
	{`(unproven|(is|are) lacking|(cases? (is|are)|but is) tolerated)`, "not checked, known fault, optional"},
	{`(an|the|no|its|their|wrong|valid|scripted) answers?`, "response"},
	{`(the|its|their|your|no|far-reaching) rights`, "permissions"},
	{`(an|the|its|whose|own) accounts?`, "service account"},
	{`(a|the) trace of an exception`, "stack trace"},
	{`(is|are|as|an) unstable`, "flaky"},
	{`doubtful`, "inconclusive"},
	{`excus(e[ds]?|ing)`, "waiver, waive"},
	{`(at fault|(a|the) mistake|mistakes)`, "bug, error"},
	{`surroundings`, "environment"},
	{`lanes?`, "worker"},
	{`(has|have) got`, "got, received"},

	// Riddles
	{`(is|are|was|were) none of (its|the|these|those|them)`, "is not one of"},
	{`(what|who|that|which) (is|are) none`, "invalid, not found, unknown"},
	{`(what|whatever) (becomes|comes|came|became) of`, "the result of"},
	{`what (it|they|this|these) comes? to`, "the result"},
	{`tells? (that|whether)`, "reports whether"},
	{`in the place of`, "instead of"},
	{`(that|which|what) is no (error|reason|answer|failure|verdict|review|policy|case|name|port)`, "is not a"},
	{`(longest|shortest) ago`, "least recently, most recently"},
}

// comments matches the comments in shell scripts, Makefiles and YAML files, and the texts of fixtures.
var comments = regexp.MustCompile(`(?m)(^\s*#.*\n?)+|\s#\s.*$|^[\s-]*(title|description|statement|notes): .*`)

// skipped are directories with texts of other programs, generated files and build results.
var skipped = []string{".git", "bin", "out", "testdata", "mutants"}

func TestStyle(t *testing.T) {
	for _, extension := range []string{".go", ".md", ".yaml", ""} {
		eachFile(t, extension, func(path string, data []byte) { checkFile(t, path, data) })
	}
}

// eachFile calls check for each file of the repository with an extension.
func eachFile(t *testing.T, extension string, check func(path string, data []byte)) {
	t.Helper()
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return filepath.SkipDir
		case entry.IsDir() || filepath.Ext(path) != extension:
			return nil
		}
		data, err := os.ReadFile(path)
		if err == nil {
			check(path, data)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkFile reports the wrong phrases in a file.
func checkFile(t *testing.T, path string, data []byte) {
	t.Helper()
	name, _ := filepath.Rel("../..", path)
	if name == "LICENSE" {
		return
	}
	texts := comments.FindAllIndex(data, -1)
	switch filepath.Ext(path) {
	case ".go":
		var err error
		if texts, err = goTexts(path, data); err != nil {
			t.Fatal(err)
		}
	case ".md":
		texts = [][]int{{0, len(data)}}
	}
	for _, text := range texts {
		for _, f := range find(string(data[text[0]:text[1]])) {
			line := 1 + strings.Count(string(data[:text[0]+f.offset]), "\n")
			t.Errorf("%s:%d: %q: write %s", name, line, f.phrase, f.instead)
		}
	}
}

// goTexts returns the start and end of each comment in a Go file and, except in tests, of each string.
func goTexts(path string, data []byte) ([][]int, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, data, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	var texts [][]int
	add := func(node ast.Node) {
		texts = append(texts, []int{files.Position(node.Pos()).Offset, files.Position(node.End()).Offset})
	}
	for _, group := range file.Comments {
		add(group)
	}
	if strings.HasSuffix(path, "_test.go") {
		return texts, nil
	}
	ast.Inspect(file, func(node ast.Node) bool {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			add(literal)
		}
		return true
	})
	return texts, nil
}

type finding struct {
	offset          int
	phrase, instead string
}

// compile returns the regular expression for a pattern in the table above.
func compile(pattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)\b(` + strings.ReplaceAll(pattern, " ", `[\s/#]+`) + `)\b`)
}

// anyPhrase matches all phrases. It is faster than one expression for each phrase.
var anyPhrase = func() *regexp.Regexp {
	var patterns []string
	for _, p := range phrases {
		patterns = append(patterns, p.pattern)
	}
	return compile(strings.Join(patterns, "|"))
}()

// find returns the wrong phrases in a text.
func find(text string) []finding {
	var found []finding
	for _, match := range anyPhrase.FindAllStringIndex(text, -1) {
		phrase := text[match[0]:match[1]]
		for _, p := range phrases {
			if compile(p.pattern).MatchString(phrase) {
				found = append(found, finding{match[0], phrase, p.instead})
				break
			}
		}
	}
	return found
}

func TestFind(t *testing.T) {
	text := "// The flag tells\n// whether the colour is right."
	if found := find(text); len(found) != 2 || found[0].phrase != "tells\n// whether" {
		t.Errorf("got %+v, want two phrases", found)
	}
	if found := find("The flag reports whether the color is right."); found != nil {
		t.Errorf("got %+v, want none", found)
	}
}
