package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

const repositoryRoot = "../.."

// block is a fenced code block of a document. A comment in the line before it can be one of these:
//
//	<!-- not run: REASON -->    no command of the block is run
//	<!-- needs: PROGRAM -->     the block is skipped on a machine without this program
//	<!-- file: PATH -->         the block is a file that the reader writes
//	<!-- copy of: PATH -->      the block is a file of the repository
type block struct {
	line           int
	language, text string
	mark, argument string // of the comment
}

var fencedBlock = regexp.MustCompile("(?m)^(?: *<!-- ([^:\n]+)(?:: (.+))? -->\n)?( *)```(\\w*)\n((?s:.*?))^ *```$")

func blocksOf(document string) []block {
	var blocks []block
	for _, at := range fencedBlock.FindAllStringIndex(document, -1) {
		match := fencedBlock.FindStringSubmatch(document[at[0]:at[1]])
		indentation := regexp.MustCompile("(?m)^" + match[3])
		blocks = append(blocks, block{
			line: 1 + strings.Count(document[:at[0]], "\n"), mark: match[1], argument: match[2],
			language: match[4], text: indentation.ReplaceAllString(match[5], ""),
		})
	}
	return blocks
}

// documents returns the texts of the Markdown files by their paths in the repository.
func documents(t *testing.T) map[string]string {
	texts := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(repositoryRoot), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == "out" || path == ".git" || entry.Name() == "testdata"):
			return fs.SkipDir
		case strings.HasSuffix(path, ".md"):
			texts[path] = readFile(t, filepath.Join(repositoryRoot, path))
		}
		return nil
	}))
	if texts["README.md"] == "" {
		t.Fatal("README.md is not among the documents")
	}
	return texts
}

// gatehouseProgram returns a command that runs gatehouse: the file in the variable GATEHOUSE, such as that of a
// release, or else this test under that name.
func gatehouseProgram(t *testing.T) *exec.Cmd {
	self, err := os.Executable()
	check(t, err)
	link := filepath.Join(t.TempDir(), "gatehouse")
	check(t, os.Symlink(cmp.Or(os.Getenv("GATEHOUSE"), self), link))
	return exec.CommandContext(t.Context(), link)
}

// TestDocuments runs the commands in the console blocks of all documents, and compares their output. Each
// document has its own copy of the examples, and each block its own shell, in which go does not work.
func TestDocuments(t *testing.T) {
	skipIfShort(t, "it runs the commands of all documents")
	bin := filepath.Dir(gatehouseProgram(t).Path)
	check(t, os.WriteFile(filepath.Join(bin, "go"), []byte("#!/bin/sh\necho go is not installed; exit 127\n"), 0o700))
	const link = "#!/bin/sh\nmkdir -p bin && ln -sf \"$(command -v gatehouse)\" \"$1\"\n" // in place of make's build
	check(t, os.WriteFile(filepath.Join(bin, "link-gatehouse"), []byte(link), 0o700))
	t.Parallel() // only now: a process that starts during the write would keep the script busy
	searchPath := bin + ":" + os.Getenv("PATH") + ":" + cmp.Or(os.Getenv(assets.Variable), bin)
	for path, text := range documents(t) {
		if regexp.MustCompile(`(?m)^    +\$ `).MatchString(fencedBlock.ReplaceAllString(text, "")) {
			t.Errorf("%s has a command outside of a console block", path)
		}
		if !strings.Contains(text, "```console") {
			continue
		}
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for _, examples := range []string{"fixtures", "suites"} {
				check(t, os.CopyFS(filepath.Join(dir, examples), os.DirFS(filepath.Join(repositoryRoot, examples))))
			}
			writeNewFile(t, filepath.Join(dir, "Makefile"), readFile(t, filepath.Join(repositoryRoot, "Makefile")))
			check(t, os.Mkdir(filepath.Join(dir, "hack"), 0o700))
			check(t, os.Symlink(filepath.Join(bin, "link-gatehouse"), filepath.Join(dir, "hack/build")))
			for _, b := range blocksOf(text) {
				switch {
				case b.mark == "file":
					writeNewFile(t, filepath.Join(dir, b.argument), b.text)
				case b.mark == "copy of" && b.text != readFile(t, filepath.Join(dir, b.argument)):
					t.Errorf("the block in line %d differs from %s", b.line, b.argument)
				case b.language == "console":
					t.Run(fmt.Sprint(b.line), func(t *testing.T) { b.run(t, dir, searchPath) })
				}
			}
		})
	}
}

func writeNewFile(t *testing.T, path, text string) {
	if _, err := os.Stat(path); err == nil {
		t.Fatalf("the reader would replace %s", path)
	}
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(text), 0o600))
}

// run types the commands of a console block into a shell, whose PATH is searchPath.
func (b block) run(t *testing.T, dir, searchPath string) {
	environment := append(os.Environ(),
		"PATH="+searchPath, "XDG_CACHE_HOME="+t.TempDir(), "GITHUB_STEP_SUMMARY=", "KUBECONFIG=",
		"MAKEFLAGS=", "MAKELEVEL=")
	switch b.mark {
	case "not run":
		t.Skip(b.argument)
	case "needs":
		find := exec.Command("bash", "-c", `command -v "$0"`, b.argument)
		find.Env = environment
		if find.Run() != nil {
			t.Skip(b.argument, "is not installed")
		}
	}
	screen := gbytes.NewBuffer()
	shell := exec.Command("bash", "-o", "pipefail")
	shell.Dir, shell.Stdout, shell.Stderr = dir, screen, screen
	shell.Env = environment
	keyboard, err := shell.StdinPipe()
	check(t, err)
	check(t, shell.Start())
	defer func() {
		fmt.Fprintln(keyboard, "kill $(jobs -p); wait; exit 0")
		check(t, shell.Wait())
	}()
	g := gomega.NewWithT(t)
	for _, step := range strings.Split("\n"+strings.TrimSpace(b.text), "\n$ ")[1:] {
		command, shown, _ := strings.Cut(step, "\n")
		start := len(screen.Contents())
		printed := func() string { return string(screen.Contents()[start:]) }
		fmt.Fprintf(keyboard, "{ %s\n} </dev/null; echo \"exit status $?\"\n", command)
		g.Eventually(printed, 10*time.Minute).Should(gomega.MatchRegexp(`exit status \d+\n`), command)
		if strings.HasSuffix(command, "&") { // the reader waits for its output
			g.Eventually(printed, time.Minute).Should(gomega.MatchRegexp("^exit status 0\n"+patternOf(shown)), command)
			continue
		}
		status := 0
		if failure.MatchString(shown) {
			status = 1
		}
		if strings.Contains(shown, "\npartial: ") {
			status = exitPartial
		}
		if strings.HasPrefix(command, "make ") && status != 0 { // it has status 2 for each failure
			status = 2
		}
		want := fmt.Sprintf("^%sexit status %d\n$", patternOf(cmp.Or(shown, "...")), status)
		if !regexp.MustCompile(want).MatchString(printed()) {
			t.Fatalf("$ %s\n%s\nwant exit status %d and this output:\n%s", command, printed(), status, shown)
		}
	}
}

// failure matches the output of a command of gatehouse or kubectl that has failed.
var failure = regexp.MustCompile(`(?m)^(failed|not conformant|error): `)

// varying matches durations, and the ports of addresses, in a quoted text.
var varying = regexp.MustCompile(`\b\d+(\\\.\d+)?s\b|\b127\\\.0\\\.0\\\.1:\d+`)

// patternOf returns a regular expression for the output that a document shows. A line with three dots stands for
// any lines, and three dots in a line for any text.
func patternOf(shown string) string {
	var pattern string
	for line := range strings.SplitSeq(shown, "\n") {
		if strings.TrimSpace(line) == "..." {
			pattern += `(?:.*\n)*`
			continue
		}
		line = varying.ReplaceAllLiteralString(regexp.QuoteMeta(line), `\S+`)
		pattern += strings.ReplaceAll(line, `\.\.\.`, ".*") + `\n`
	}
	return pattern
}

// mention matches the arguments of gatehouse in a code span, a command line or the step of a workflow.
var mention = regexp.MustCompile("(?m)(?:^ *|`|\\$ |\\| |run: |bin/)gatehouse ([a-z][^`|#)\n]*)")

// TestMentionedFlags checks that the commands and flags in the Markdown files exist, including
// those that no test runs.
func TestMentionedFlags(t *testing.T) {
	t.Parallel()
	root := rootCommand()
	root.InitDefaultCompletionCmd()
	for path, text := range documents(t) {
		for _, match := range mention.FindAllStringSubmatch(text, -1) {
			line, _, _ := strings.Cut(match[1], " -- ")
			command, args, err := root.Find(strings.Fields(line))
			if err != nil {
				t.Errorf("%s: gatehouse %s: %v", path, line, err)
				continue
			}
			command.InitDefaultHelpFlag()
			for _, arg := range args {
				name, isFlag := strings.CutPrefix(strings.Split(arg, "=")[0], "--")
				if isFlag && command.Flag(name) == nil {
					t.Errorf("%s: gatehouse %s: unknown flag --%s", path, line, name)
				}
			}
		}
	}
}

// TestPreCommitHooks runs each hook as pre-commit does: its entry, followed by the user's args.
func TestPreCommitHooks(t *testing.T) {
	t.Parallel()
	var hooks []struct {
		ID, Entry     string
		PassFilenames *bool `json:"pass_filenames"`
	}
	check(t, yaml.Unmarshal([]byte(readFile(t, repositoryRoot+"/.pre-commit-hooks.yaml")), &hooks))
	args := map[string]string{
		"gatehouse-preflight":   preflightExample + "cluster.yaml",
		"gatehouse-policy-test": "../../suites/policy/examples/first-test",
		"gatehouse-crd-test":    "../../suites/policy/crd-example",
	}
	if len(hooks) != len(args) {
		t.Errorf("got %d hooks, want %d", len(hooks), len(args))
	}
	for _, hook := range hooks {
		if hook.PassFilenames == nil || *hook.PassFilenames {
			t.Errorf("%s would check only the changed files", hook.ID)
		}
		status, output := runLine(t, append(strings.Fields(hook.Entry)[1:], args[hook.ID])...)
		if status != 0 || !strings.Contains(output, "\npassed: ") {
			t.Errorf("%s: exit status %d:\n%s", hook.ID, status, output)
		}
	}
}
