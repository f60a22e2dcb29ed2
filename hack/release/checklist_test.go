package release

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var notPublished = regexp.MustCompile(
	`(?i)(is )?(not )?((published|released) yet|yet (published|released))|until it is (published|released)`)

// TestReleaseChecklist checks that the checklist links to each page that says that nothing is published.
func TestReleaseChecklist(t *testing.T) {
	paths, err := exec.CommandContext(t.Context(), "git", "ls-files", "../../*.md").Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	const docs = "../../docs"
	checklist := readFile(t, docs+"/releasing.md")
	for path := range strings.FieldsSeq(string(paths)) {
		link, err := filepath.Rel(docs, path)
		if err != nil {
			t.Fatal(err)
		}
		phrase := notPublished.FindString(strings.Join(strings.Fields(readFile(t, path)), " "))
		if phrase != "" && !strings.Contains(checklist, "("+filepath.ToSlash(link)+")") {
			t.Errorf("%s says %q: add it to the steps before the first release in docs/releasing.md", path, phrase)
		}
	}
}
