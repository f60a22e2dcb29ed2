// Package manifest reads Kubernetes objects from YAML and JSON files. It records the position of
// each object, for error messages. Start with [Read], or with [Sandbox] for files from strangers.
//
// The package also limits the memory that input can use: [ReadFile] and [ReadAll] replace the
// functions of the standard library, and [CheckYAML] rejects aliases that stand for too much.
//
// The API of this package may change.
package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Object is an object in a file.
type Object struct {
	*unstructured.Unstructured
	// Position is the first line of the document, without blank lines and comments before it. For an item
	// of a List in the style of kubectl, it is the first line of the item. It has no column.
	Position
	// Document is the number of the YAML document in the file, from 1. Documents without content do
	// not count.
	Document int
	// Kustomization is the file from which the object was built, or "".
	Kustomization string
	// Template is the file in a chart from which Helm has rendered the document, or "".
	Template string

	source *Document
	item   int // the number in a List, from 1, or 0
	// origin is where a kustomization has found the object, or nil.
	origin *origin
	// isForced means that a Kustomization of Flux has spec.force.
	isForced bool
}

// Where returns the place of the object for a message, in the form "file:line: document number".
func (o Object) Where() string { return fmt.Sprintf("%s: document %d", o.Position, o.Document) }

// Locate returns the position of a field, or of its nearest parent that the file has. The path has the
// names of fields as strings, and the indexes of items as ints. For a text of several lines, the result is
// its first line.
func (o Object) Locate(path ...any) Position {
	if o.source == nil {
		return o.Position
	}
	if o.item > 0 {
		path = append([]any{"items", o.item - 1}, path...)
	}
	return o.source.Locate(path...)
}

// Read reads the objects in files and directories, in the order of the paths. The path "-" is
// standard input. If a directory has a kustomization, Read builds it. In other directories, it reads
// the files that end with .yaml, .yml or .json, in order of their paths, including subdirectories. Then it
// builds the kustomizations in subdirectories, except those that are a part of another one; of
// their objects with the same name, it keeps the first. It ignores
// directories whose names begin with a dot, and documents that are not Kubernetes objects. If a document
// is a List, Read returns its items instead. The error contains all problems; see [InvalidError] and
// [SkippedError].
//
// Read trusts its input: a kustomization can read any file, fetch a URL and start git. For files from
// strangers, use a [Sandbox].
func Read(paths ...string) ([]Object, error) { return (*Sandbox)(nil).Read(nil, paths...) }

// Read is like the function [Read], but reads the path "-" from stdin, unless that is nil.
func (s *Sandbox) Read(stdin io.Reader, paths ...string) ([]Object, error) {
	var objects []Object
	var problems []error
	for _, path := range paths {
		found, err := s.readPath(path, stdin)
		objects, problems = append(objects, found...), append(problems, err)
	}
	return objects, errors.Join(problems...)
}

func (s *Sandbox) readPath(path string, stdin io.Reader) ([]Object, error) {
	if s.isDirectory(path) {
		return s.readDirectory(path)
	}
	name, data, err := s.readNamed(path, stdin)
	if err != nil {
		return nil, err
	}
	return Parse(name, data)
}

func (s *Sandbox) isDirectory(path string) bool {
	info, err := s.Stat(path)
	return path != "-" && err == nil && info.IsDir()
}

// readNamed returns the content of a file or of standard input, and its name in positions.
func (s *Sandbox) readNamed(path string, stdin io.Reader) (name string, data []byte, err error) {
	if path != "-" {
		if _, err := s.Stat(path); err != nil {
			return path, nil, err
		}
		data, err = s.ReadFile(path)
		return path, data, err
	}
	if data, err = ReadAll(cmp.Or[io.Reader](stdin, os.Stdin), MaxFile); err != nil {
		err = fmt.Errorf("read standard input: %w", err)
	}
	return "stdin", data, err
}

func (s *Sandbox) readDirectory(directory string) (objects []Object, _ error) {
	var problems []error // one for each file and each chart
	var kustomizations []string
	enter := func(dir string) bool {
		if s.HasKustomization(dir) {
			kustomizations = append(kustomizations, dir)
			return false
		}
		chart := s.chartError(dir)
		if chart != nil {
			problems = append(problems, chart)
		}
		return chart == nil
	}
	visit := func(file string) {
		data, err := s.ReadFile(file)
		content := parser{mayBeForeign: true}.parse(file, data)
		objects, problems = append(objects, content.objects...), append(problems, cmp.Or(err, content.err))
	}
	var err error
	if enter(directory) {
		err = s.Walk(directory, enter, visit)
	}
	if err == nil && len(problems)+len(kustomizations) == 0 {
		return nil, noFilesError(directory)
	}
	isPart := s.partsOf(kustomizations)
	builders := map[ID]string{}
	for _, dir := range slices.DeleteFunc(kustomizations, func(dir string) bool { return isPart[identityOf(dir)] }) {
		built, err := s.build(dir, overlay{})
		content := s.objectsOf(dir, built, parser{})
		problems = append(problems, err, content.err)
		for _, o := range content.objects {
			builders[o.ID()] = cmp.Or(builders[o.ID()], dir)
			if builders[o.ID()] == dir { // it may have an object in several versions
				objects = append(objects, o)
			}
		}
	}
	return objects, errors.Join(append(problems, err)...)
}

func noFilesError(directory string) error {
	return fmt.Errorf("%s: the directory has no .yaml, .yml or .json files", directory)
}

// chartError returns a *SkippedError if a directory is a Helm chart.
func (s *Sandbox) chartError(dir string) error {
	if !s.exists(dir, "Chart.yaml") || !s.exists(dir, "templates") && !s.exists(dir, "values.yaml") {
		return nil
	}
	return &SkippedError{
		Path: dir, Reason: "this is a Helm chart",
		Remedy: fmt.Sprintf(`Use the output of "helm template %s" instead.`, argument(dir)),
	}
}

// exists reports whether a directory in the Sandbox has an entry. The entry can be a link to anywhere.
func (s *Sandbox) exists(directory, name string) bool {
	_, err := os.Lstat(filepath.Join(directory, name))
	return err == nil && s.Check(directory) == nil
}
