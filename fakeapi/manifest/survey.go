package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
)

// Survey accounts for each file in some paths.
type Survey struct {
	Objects []Object
	// Files are the files that were read, also by a kustomization, and those that are invalid.
	Files []string
	// Foreign are the documents of other tools, and the empty files.
	Foreign []Position
	// Shadowed are the objects that are left out, because an earlier kustomization has a different one
	// with the same name.
	Shadowed []Object
	Invalid  []*InvalidError
	Skipped  []*SkippedError
}

// Survey is like Read, and also finds the files below kustomizations that none of them reads. The error
// has only the problems that the Survey does not have, such as a path that does not exist.
func (s *Sandbox) Survey(stdin io.Reader, paths ...string) (Survey, error) {
	r := &reader{sandbox: s}
	r.read(stdin, paths)
	r.findUnread()
	err := errors.Join(r.problems...)
	r.Invalid, err = Extract[*InvalidError](err)
	r.Skipped, err = Extract[*SkippedError](err)
	return r.Survey, err
}

// reader is the state of Read and Survey.
type reader struct {
	Survey
	sandbox  *Sandbox
	problems []error
	// kustomizations are the directories with one that were found.
	kustomizations []string
	// isUsed has the files that were read, by their paths without links.
	isUsed map[string]bool
	// isTried has the directories that were to be built, and whether that has worked.
	isTried map[string]bool
}

func (r *reader) read(stdin io.Reader, paths []string) {
	r.isUsed, r.isTried = map[string]bool{}, map[string]bool{}
	for _, path := range paths {
		r.problems = append(r.problems, r.readPath(path, cmp.Or[io.Reader](stdin, os.Stdin)))
	}
}

func (r *reader) readPath(path string, stdin io.Reader) error {
	if path == "-" {
		data, err := ReadAll(stdin, MaxFile)
		if err != nil {
			return fmt.Errorf("read standard input: %w", err)
		}
		return r.parse("stdin", data, false)
	}
	info, err := r.sandbox.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return r.readDirectory(path)
	}
	return r.readFile(path, false)
}

func (r *reader) readFile(path string, mayBeForeign bool) error {
	data, err := r.sandbox.ReadFile(path)
	if err != nil {
		return err
	}
	r.isUsed[identityOf(path)] = true
	return r.parse(path, data, mayBeForeign)
}

func (r *reader) parse(file string, data []byte, mayBeForeign bool) error {
	objects, foreign, err := parse(file, data, mayBeForeign)
	_, isSkipped := errors.AsType[*SkippedError](err)
	switch isEmpty := len(objects) == 0 && err == nil; {
	case isEmpty && len(foreign) == 0:
		foreign = []Position{{File: file}}
	case !isEmpty && !isSkipped:
		r.Files = append(r.Files, file)
	}
	r.Objects, r.Foreign = append(r.Objects, objects...), append(r.Foreign, foreign...)
	return err
}

// readDirectory reads a directory. See Read.
func (r *reader) readDirectory(directory string) error {
	var problems []error // one for each file and each chart
	var kustomizations []string
	enter := func(dir string) bool {
		if r.sandbox.kustomizationFile(dir) != "" {
			kustomizations = append(kustomizations, dir)
			return false
		}
		chart := r.chartError(dir)
		if chart != nil {
			problems = append(problems, chart)
		}
		return chart == nil
	}
	visit := func(file string) { problems = append(problems, r.readFile(file, true)) }
	var err error
	if enter(directory) {
		err = r.sandbox.Walk(directory, enter, visit)
	}
	if err == nil && len(problems)+len(kustomizations) == 0 {
		return fmt.Errorf("%s: the directory has no .yaml, .yml or .json files", directory)
	}
	r.kustomizations = append(r.kustomizations, kustomizations...)
	return errors.Join(append(problems, r.buildAll(kustomizations), err)...)
}

// chartError returns a *SkippedError if a directory is a Helm chart.
func (r *reader) chartError(dir string) error {
	if !r.sandbox.exists(dir, "Chart.yaml") || !r.sandbox.exists(dir, "templates") {
		return nil
	}
	return &SkippedError{
		Path: dir, Reason: "this is a Helm chart",
		Remedy: fmt.Sprintf(`Use the output of "helm template %s" instead.`, dir),
	}
}

// buildAll adds the objects of the kustomizations in the directories. It omits kustomizations that are a
// part of another one, and objects whose names an earlier one has, too.
func (r *reader) buildAll(directories []string) error {
	isPart := map[string]bool{}
	for _, directory := range directories {
		k := r.sandbox.readKustomization(r.sandbox.kustomizationFile(directory))
		for _, part := range slices.Concat(k.Resources, k.Components) {
			isPart[filepath.Join(directory, part)] = true
		}
	}
	var problems []error
	first := map[ID]Object{}
	for _, directory := range directories {
		if isPart[directory] {
			continue
		}
		built, err := r.build(directory)
		problems = append(problems, err)
		for _, o := range built {
			earlier, isKnown := first[o.ID()]
			switch {
			case !isKnown || earlier.Kustomization == o.Kustomization: // it may have an object in several versions
				first[o.ID()] = o
				r.Objects = append(r.Objects, o)
			case !reflect.DeepEqual(earlier.Object, o.Object):
				r.Shadowed = append(r.Shadowed, o)
			}
		}
	}
	return errors.Join(problems...)
}

// build returns the objects of a kustomization. Their lines are those of the output of "kustomize build".
func (r *reader) build(directory string) ([]Object, error) {
	file := r.sandbox.kustomizationFile(directory)
	built, err := r.sandbox.build(directory)
	r.isUsed[identityOf(file)], r.isTried[filepath.Clean(directory)] = true, err == nil
	if _, isSkipped := errors.AsType[*SkippedError](err); !isSkipped {
		r.Files = append(r.Files, file)
	}
	if err != nil {
		return nil, err
	}
	for _, path := range built.Files {
		if !r.isUsed[path] {
			r.isUsed[path] = true
			r.Files = append(r.Files, beside(directory, path))
		}
	}
	objects, err := Parse(directory+builtSuffix, built.YAML)
	for i := range objects {
		objects[i].Kustomization = file
	}
	return objects, err
}

// beside returns a path without links in the form that the path of a directory has.
func beside(directory, path string) string {
	inside, err := filepath.Rel(identityOf(directory), path)
	if err != nil {
		return path
	}
	return filepath.Join(directory, inside)
}

// identityOf returns the same text for all paths of a file.
func identityOf(path string) string {
	resolved, _ := withoutLinks(path) // reading the file reports the error
	return cmp.Or(resolved, path)
}

// findUnread finds the files below the kustomizations that nothing has read.
func (r *reader) findUnread() {
	for _, top := range r.kustomizations {
		enter := func(dir string) bool {
			chart := r.chartError(dir)
			r.problems = append(r.problems, chart)
			return chart == nil
		}
		visit := func(file string) {
			if id := identityOf(file); !r.isUsed[id] {
				r.isUsed[id] = true
				r.problems = append(r.problems, r.unread(file))
			}
		}
		r.problems = append(r.problems, r.sandbox.Walk(top, enter, visit))
	}
}

// unread returns why a file below a kustomization was not read, or nil if it belongs to another tool.
func (r *reader) unread(file string) error {
	directory := filepath.Dir(file)
	for r.sandbox.kustomizationFile(directory) == "" && directory != filepath.Dir(directory) {
		directory = filepath.Dir(directory)
	}
	owner := r.sandbox.kustomizationFile(directory)
	isBuilt, isTried := r.isTried[directory]
	isPart := !isTried && slices.Contains(r.Files, owner)
	switch {
	case isTried && !isBuilt:
		return &SkippedError{Path: file, Group: owner, Reason: "the kustomization was not built", Remedy: "Make it build."}
	case !isBuilt && !isPart:
		return &SkippedError{
			Path: file, Group: owner, Reason: "no kustomization that was built includes the kustomization",
			Remedy: "Name its directory in a run of its own.",
		}
	}
	data, err := r.sandbox.ReadFile(file)
	if err != nil {
		return err
	}
	if objects, _, err := parse(file, data, true); err == nil && len(objects) == 0 {
		r.Foreign = append(r.Foreign, Position{File: file})
		return nil
	}
	return &SkippedError{
		Path: file, Reason: "no kustomization reads the file",
		Remedy: "Add it to its kustomization, name it on the command line, or delete it.",
	}
}
