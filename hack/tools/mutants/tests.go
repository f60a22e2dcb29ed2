package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// testBinary is the compiled tests of one package.
type testBinary struct {
	path string
	dir  string // the package's directory
}

// buildTests builds the tests of the packages below a directory of the repository, with the mutants in them. It
// returns an error if they fail without a mutant.
func buildTests(ctx context.Context, root, dir, overlay, out string) ([]testBinary, error) {
	compile := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", out+"/", "./"+dir+"/...")
	compile.Dir = root
	if output, err := compile.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building the tests of %s: %w\n%s", dir, err, output)
	}
	paths, err := filepath.Glob(filepath.Join(out, "*.test"))
	if err != nil {
		return nil, err
	}
	var tests []testBinary
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), ".test")
		test := testBinary{path: path, dir: filepath.Join(root, dir, name)}
		if name == filepath.Base(dir) {
			test.dir = filepath.Join(root, dir)
		}
		tests = append(tests, test)
	}
	if failed, err := anyFails(ctx, tests, mutant{}); failed || err != nil {
		return nil, errors.Join(err, fmt.Errorf("the tests of %s fail without a mutant", dir))
	}
	return tests, nil
}

// anyFails reports whether a test fails on the mutant. It runs the tests of the mutant's package first.
func anyFails(ctx context.Context, tests []testBinary, m mutant) (bool, error) {
	isOwn := func(t testBinary) bool { return strings.HasSuffix(t.dir, filepath.Dir(m.file)) }
	ordered := slices.Clone(tests)
	slices.SortStableFunc(ordered, func(a, b testBinary) int {
		switch {
		case isOwn(a) && !isOwn(b):
			return -1
		case isOwn(b) && !isOwn(a):
			return 1
		}
		return 0
	})
	for _, t := range ordered {
		run := exec.CommandContext(ctx, t.path, "-test.failfast", "-test.timeout=2m")
		run.Dir, run.Env = t.dir, append(os.Environ(), selectedVariable+"="+m.id)
		err := run.Run()
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	return false, nil
}
