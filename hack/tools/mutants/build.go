package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The environment variables of a build with mutants.
const (
	selectedVariable = "GATEHOUSE_MUTANT"          // the id of the mutant to run; without it the program is unchanged
	reachedVariable  = "GATEHOUSE_REACHED_MUTANTS" // the file that gets the ids of the mutants whose code runs
)

// switchFile is the source, without the package clause, of a file that is added to each mutated
// package. Its functions switch a mutant on at run time.
var switchFile = fmt.Sprintf(`
import (
	"fmt"
	"os"
	"sync"
)

var (
	selectedMutant_ = os.Getenv(%q)
	reachedFile_, _ = os.OpenFile(os.Getenv(%q), os.O_APPEND|os.O_WRONLY, 0)
	reachedMutants_ sync.Map
)

// mutated_ reports whether the mutant is selected.
func mutated_(id string) bool {
	if reachedFile_ != nil {
		if _, known := reachedMutants_.LoadOrStore(id, true); !known {
			fmt.Fprintln(reachedFile_, id)
		}
	}
	return id == selectedMutant_
}

// condition_ returns the value of a condition, or always if the mutant is selected. The mutant counts as
// reached only if it would change the value.
func condition_(id string, always, value bool) bool {
	if value != always && mutated_(id) {
		return always
	}
	return value
}
`, selectedVariable, reachedVariable)

// build builds a package of the repository with the mutants in it. It leaves out the mutants that
// do not compile, and returns the others and the path of the file for go build -overlay.
func build(
	ctx context.Context, root, pkg, binary string, mutants []mutant,
) (built []mutant, overlay string, err error) {
	for {
		sources, err := withMutants(root, mutants)
		if err != nil {
			return nil, "", err
		}
		overlay, err := writeOverlay(root, filepath.Join(filepath.Dir(binary), "mutated"), sources)
		if err != nil {
			return nil, "", err
		}
		compile := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, pkg)
		compile.Dir = root
		// The compiler and the linker run only briefly, so they can skip garbage collection while
		// memory suffices.
		compile.Env = append(os.Environ(), "GOGC=off", "GOMEMLIMIT=2GiB")
		output, err := compile.CombinedOutput()
		if err == nil {
			return mutants, overlay, nil
		}
		faulty := faultyMutants(string(output), sources)
		if len(faulty) == 0 {
			return nil, "", fmt.Errorf("building %s with mutants: %w\n%s", pkg, err, output)
		}
		mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return faulty[m.id] })
	}
}

// withMutants returns the source files that the mutants need, by their path relative to the root.
func withMutants(root string, mutants []mutant) (map[string]string, error) {
	byFile := map[string][]mutant{}
	for _, m := range mutants {
		byFile[m.file] = append(byFile[m.file], m)
	}
	packageClause := regexp.MustCompile(`(?m)^package \w+`)
	sources := map[string]string{}
	for file, ofFile := range byFile {
		source, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			return nil, err
		}
		sources[file] = insert(string(source), ofFile)
		switchPath := filepath.Join(filepath.Dir(file), "mutated_.go")
		sources[switchPath] = packageClause.FindString(sources[file]) + "\n" + switchFile
	}
	return sources, nil
}

// insert puts the mutants beside the original code, with a call of mutated_ or condition_ that chooses between the
// two.
func insert(source string, mutants []mutant) string {
	before, after := map[int]string{}, map[int]string{}
	for _, m := range slices.Backward(mutants) { // the parts of an expression or a statement first
		selected := fmt.Sprintf("mutated_(%q)", m.id)
		switch {
		case m.isStatement:
			before[m.start] = fmt.Sprintf("if %s { %s } else { ", selected, m.replacement) + before[m.start]
			after[m.end] += " }"
		case m.replacement == "true", m.replacement == "false":
			before[m.start] = fmt.Sprintf("condition_(%q, %s, ", m.id, m.replacement) + before[m.start]
			after[m.end] += ")"
		default:
			before[m.start] = fmt.Sprintf("(%s && (%s) || !%s && (", selected, m.replacement, selected) +
				before[m.start]
			after[m.end] += "))"
		}
	}
	var result strings.Builder
	for i := range len(source) {
		result.WriteString(after[i] + before[i] + source[i:i+1])
	}
	return result.String()
}

// writeOverlay writes sources to a directory and returns the path of a file for go build -overlay,
// which substitutes them for the originals.
func writeOverlay(root, dir string, sources map[string]string) (string, error) {
	replace := map[string]string{}
	for file, source := range sources {
		path := filepath.Join(dir, file)
		replace[filepath.Join(root, file)] = path
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(source), 0o644))
		if err != nil {
			return "", err
		}
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o644)
}

var (
	errorPosition = regexp.MustCompile(`(?m)^\S*/mutated/(\S+\.go):(\d+):(\d+):`)
	mutatedCall   = regexp.MustCompile(`(?:mutated|condition)_\("(\d+)"`)
)

// faultyMutants returns the ids of the mutants that cause the compiler's errors. It blames the last
// mutant in the source before the position of each error.
func faultyMutants(output string, sources map[string]string) map[string]bool {
	faulty := map[string]bool{}
	for _, position := range errorPosition.FindAllStringSubmatch(output, -1) {
		line, _ := strconv.Atoi(position[2])
		column, _ := strconv.Atoi(position[3])
		lines := strings.SplitAfter(sources[position[1]], "\n")
		before := strings.Join(lines[:line-1], "") + lines[line-1][:column-1]
		if calls := mutatedCall.FindAllStringSubmatch(before, -1); len(calls) > 0 {
			faulty[calls[len(calls)-1][1]] = true
		}
	}
	return faulty
}
