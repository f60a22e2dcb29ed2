// Package manifest reads Kubernetes objects from YAML and JSON files. It records the position of
// each object, for error messages. Start with [Read], or with [Sandbox] for files from strangers.
//
// The package also limits the memory that input can use: [ReadFile] and [ReadAll] replace the
// functions of the standard library, and [CheckYAML] rejects aliases that stand for too much.
//
// The API of this package may change.
package manifest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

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
// builds the kustomizations in subdirectories, except those that are a part of another one. It ignores
// directories whose names begin with a dot, and documents that are not Kubernetes objects. If a document
// is a List, Read returns its items instead. The error contains all problems; see [InvalidError] and
// [SkippedError].
//
// Read trusts its input: a kustomization can read any file, fetch a URL and start git. For files from
// strangers, use a [Sandbox].
func Read(paths ...string) ([]Object, error) { return (*Sandbox)(nil).Read(nil, paths...) }

// Read is like the function [Read], but reads the path "-" from stdin, unless that is nil.
func (s *Sandbox) Read(stdin io.Reader, paths ...string) ([]Object, error) {
	r := &reader{sandbox: s}
	r.read(stdin, paths)
	return r.Objects, errors.Join(r.problems...)
}

// exists reports whether a directory in the Sandbox has an entry. The entry can be a link to anywhere.
func (s *Sandbox) exists(directory, name string) bool {
	_, err := os.Lstat(filepath.Join(directory, name))
	return err == nil && s.Check(directory) == nil
}
