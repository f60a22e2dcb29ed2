package source

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Walk calls visit for each YAML and JSON file in a directory and its subdirectories, in order of their
// paths. It skips a subdirectory if its name begins with a dot, or if enter returns false for it. It
// follows links to directories last, and enters each directory only once. The error names each entry
// that cannot be read, such as a pipe or a link that leads out of the Sandbox; for a link to a
// directory and for a directory that is too deep, it is a *SkippedError.
func (s *Sandbox) Walk(dir string, enter func(dir string) bool, visit func(file string)) error {
	if err := s.Check(dir); err != nil {
		return err
	}
	w := &walker{sandbox: s, enter: enter, visit: visit, entered: map[string]bool{}}
	w.walkAll(dir)
	return errors.Join(w.problems...)
}

// FilesBelow returns the files at and below some paths, each once, except for some others. Unlike Walk, it
// takes files with any name, and enters each directory but .git. It leaves out what Walk reports as an error.
func (s *Sandbox) FilesBelow(paths, except []string) (files []string) {
	known := sets.New[string]()
	for _, file := range except {
		known.Insert(identityOf(file))
	}
	add := func(file string) {
		if identity := identityOf(file); !known.Has(identity) {
			known.Insert(identity)
			files = append(files, file)
		}
	}
	enterAll := func(string) bool { return true }
	w := &walker{sandbox: s, enter: enterAll, visit: add, entered: map[string]bool{}, isWhole: true}
	for _, path := range paths {
		if s.isDirectory(path) {
			w.walkAll(path)
		} else if info, err := s.Stat(path); err == nil && info.Mode().IsRegular() {
			add(path)
		}
	}
	return files
}

// maxDepth limits how many directories a path can have. The time to check a path for links grows with the
// square of its depth.
const maxDepth = 64

// walker is the state of Walk.
type walker struct {
	sandbox *Sandbox
	enter   func(dir string) bool
	visit   func(file string)
	// isWhole means that no name is skipped, except for .git.
	isWhole bool

	entered  map[string]bool // the keys are paths with symbolic links resolved
	links    []string        // to directories
	problems []error
}

// walkAll walks a directory, and then the links to directories in it.
func (w *walker) walkAll(dir string) {
	w.walk(dir, true)
	for ; len(w.links) > 0; w.links = w.links[1:] { // walk adds more
		w.walk(w.links[0], false)
	}
}

func (w *walker) walk(dir string, isFirst bool) {
	resolved, err := withoutLinks(dir)
	if err != nil {
		w.problems = append(w.problems, err)
		return
	}
	if w.entered[resolved] || (!isFirst && !w.enter(dir)) {
		return
	}
	w.entered[resolved] = true
	if w.sandbox.Check(dir) != nil { // such as the output of a build tool
		w.problems = append(w.problems, &SkippedError{
			Path: dir, Reason: "the link leads out of the Git work tree, or into .git",
			Fix: "Name its target on the command line.",
		})
		return
	}
	if strings.Count(resolved, string(filepath.Separator)) > maxDepth {
		w.problems = append(w.problems, &SkippedError{
			Path: dir, Reason: fmt.Sprintf("the directory is deeper than the limit of %d levels", maxDepth),
			Fix: "Move its files up, or name them on the command line.",
		})
		return
	}
	entries, err := os.ReadDir(dir)
	w.problems = append(w.problems, err)
	for _, entry := range entries {
		w.handle(filepath.Join(dir, entry.Name()), entry)
	}
}

func (w *walker) handle(path string, entry fs.DirEntry) {
	target, err := entry.Info()
	if entry.Type() == fs.ModeSymlink {
		target, err = os.Stat(path)
	}
	isDir := err == nil && target.IsDir()
	switch {
	case entry.Name() == ".git", isDir && strings.HasPrefix(entry.Name(), ".") && !w.isWhole:
	case entry.IsDir():
		w.walk(path, false)
	case isDir:
		w.links = append(w.links, path)
	case !manifest.HasExtension(path) && !w.isWhole:
	case w.sandbox.Check(path) != nil:
		w.problems = append(w.problems, w.sandbox.Check(path))
	case err != nil:
		w.problems = append(w.problems, err)
	case !target.Mode().IsRegular():
		w.problems = append(w.problems, fmt.Errorf("%s: %w", path, errNotRegular))
	default:
		w.visit(path)
	}
}
