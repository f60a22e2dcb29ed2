package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const program = `package main

import "fmt"

const limited = 1 < 2

func describe(n int) string {
	switch {
	case n < 3:
		return "small"
	}
	return "big"
}

func main() {
	var sizes [1]int
	sizes[0] = 3
	if sizes[0] > 3 && limited {
		sizes[0]++
	}
	func() { fmt.Println(sizes[0], describe(sizes[0])) }()
}

func unused() (int, error) { return 1, fmt.Errorf("none") }
`

// want has the output of each mutant of program. Mutants that use sizes[1] do not compile, and are
// left out.
const want = `main.go:0: unchanged => "3 big"
main.go:9: always true: n < 3 => "3 small"
main.go:9: never true: n < 3 => "3 big"
main.go:9: <= instead of <: n < 3 => "3 small"
main.go:10: "small~" instead of "small": return "small" => "3 big"
main.go:12: "big~" instead of "big": return "big" => "3 big~"
main.go:17: removed: sizes[0] = 3 => "0 small"
main.go:17: 4 instead of 3: sizes[0] = 3 => "5 big"
main.go:18: always true: sizes[0] > 3 && limited => "4 big"
main.go:18: never true: sizes[0] > 3 && limited => "3 big"
main.go:18: || instead of &&: sizes[0] > 3 && limited => "4 big"
main.go:18: >= instead of >: sizes[0] > 3 => "4 big"
main.go:19: removed: sizes[0]++ => "3 big"
main.go:21: removed: func() { fmt.Println(sizes[0], describe(sizes[0])) }() => ""
main.go:21: removed: fmt.Println(sizes[0], describe(sizes[0])) => ""
main.go:24: "none~" instead of "none": return 1, fmt.Errorf("none") => "3 big"
`

func TestMutate(t *testing.T) {
	root := t.TempDir()
	for file, text := range map[string]string{"go.mod": "module program\n\ngo 1.27\n", "main.go": program} {
		if err := os.WriteFile(filepath.Join(root, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	mutants, err := mutateDir(root, ".")
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(t.TempDir(), "program")
	mutants, _, err = build(t.Context(), root, ".", binary, mutants)
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, m := range append([]mutant{{file: "main.go", change: "unchanged"}}, mutants...) {
		run := exec.CommandContext(t.Context(), binary)
		run.Env = append(os.Environ(), selectedVariable+"="+m.id)
		output, err := run.Output()
		if err != nil {
			t.Errorf("%s: %v", m, err)
		}
		fmt.Fprintf(&got, "%s => %q\n", m, strings.TrimSpace(string(output)))
	}
	if got.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", got.String(), want)
	}
}
