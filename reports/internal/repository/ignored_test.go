package repository

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestIgnoredFiles compares canCommit with git, for random patterns in directories of their own.
func TestIgnoredFiles(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("the reference is git, which is not installed")
	}
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	files := fstest.MapFS{}
	for _, project := range strings.Split("abcdefghijklmnopqrstuvwxyz0123456789", "") {
		for _, file := range strings.Fields("x.go y.py a/x.go a/a/x.go a/b/y.py b/a/b/x.go b/b") {
			files[path.Join(project, file)] = &fstest.MapFile{}
		}
		for _, directory := range []string{project, project + "/a"} {
			text := ""
			for range 3 {
				text += pick("", "", "!") + pick("", "", "/", "a/", "**/", "a/**/", "*/") +
					pick("a", "b", "*.go", "?.py", "[!x]*", "**") + pick("", "", "/", "/**", " ") + "\n"
			}
			files[directory+"/.gitignore"] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	git := func(arguments ...string) []string {
		command := exec.CommandContext(t.Context(), "git", arguments...)
		command.Dir, command.Env = dir, []string{"HOME=" + dir}
		out, err := command.Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Fields(string(out))
	}
	git("init", "--quiet")
	notIgnored := git("ls-files", "--others", "--exclude-per-directory=.gitignore")
	repository, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer repository.Close()
	for file := range files {
		if got := canCommit(repository, file); got != slices.Contains(notIgnored, file) {
			t.Errorf("%s: got %t for the patterns %q, and %q in a", file, got,
				files[file[:1]+"/.gitignore"].Data, files[file[:1]+"/a/.gitignore"].Data)
		}
	}
}
