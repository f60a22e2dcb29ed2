package release

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

var notPublished = regexp.MustCompile(
	`(is )?(not )?((published|released) yet|yet (published|released))|until it is (published|released)`)

// TestReleaseChecklist checks that the checklist has each line that says that nothing is published.
func TestReleaseChecklist(t *testing.T) {
	list := exec.CommandContext(t.Context(), "git", "ls-files", "../../*.md", ":!README.md")
	paths, err := list.Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	checklist := readFile(t, "README.md")
	for path := range strings.FieldsSeq(string(paths)) {
		unwrapped := strings.Join(strings.Fields(readFile(t, path)), " ")
		for _, phrase := range notPublished.FindAllString(unwrapped, -1) {
			if !strings.Contains(checklist, "("+path+") | `"+phrase+"`") {
				t.Errorf("%s says %q: add it to the table in hack/release/README.md", path, phrase)
			}
		}
	}
}
