// Package manifest reads Kubernetes objects from YAML and JSON as kubectl does, and installs them in an API
// server. It records the position of each object, for error messages. Start with [Parse] and [Loader].
//
// The package also limits the memory that input can use: [ReadFile] and [ReadAll] replace the
// functions of the standard library, and [CheckYAML] rejects YAML aliases that expand to too much
// data.
//
// Importing the package sets AccumulatedCopySizeLimit of gopkg.in/evanphx/json-patch.v4, as a kube-apiserver does.
// Without it, a small patch can fill the memory. That library has one limit for the process and reads it without a
// lock, so it cannot be set later.
//
// The API of this package may change.
package manifest

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Object is an object in a file.
type Object struct {
	*unstructured.Unstructured
	// Position is the first line of the document, without blank lines and comments before it. For an item
	// of a List in the style of kubectl, it is the first line of the item.
	Position
	// Document is the number of the document in the file, from 1. Documents without content do not count.
	Document int
	// Preamble has the comments and the separators between the previous document and this one.
	Preamble string
	// Origin says which tool has generated the object. Parse leaves it nil; see package suites/source.
	Origin Origin
	// IsReplaced means that a Loader deletes and creates the object instead of updating it.
	IsReplaced bool

	source *document
	item   int // the number in a List, from 1, or 0
}

// Origin is the input of the tool that has generated an object. Its values must be comparable.
type Origin interface {
	// File returns the file from which the tool has started.
	File() string
}

// Where returns the place of the object for a message, in the form "file:line: document number".
func (o Object) Where() string { return fmt.Sprintf("%s: document %d", o.Position, o.Document) }

// Locate returns the position of a field, or of its nearest parent that the file has. The path has the names of
// fields and the decimal indexes of items. For a text of several lines, the result is its first line.
func (o Object) Locate(path ...string) Position {
	if o.source == nil {
		return o.Position
	}
	if o.item > 0 {
		path = append([]string{"items", strconv.Itoa(o.item - 1)}, path...)
	}
	return o.source.locate(path)
}

// WithFields returns an object at the same position with another content.
func (o Object) WithFields(fields map[string]any) *Object {
	o.Unstructured = &unstructured.Unstructured{Object: fields}
	return &o
}

// IsAdmissionConfiguration reports whether the object is a policy, a binding or a webhook
// configuration.
func (o Object) IsAdmissionConfiguration() bool {
	return o.GroupVersionKind().Group == admissionregistrationv1.GroupName
}

// IsPolicy reports whether the object is a ValidatingAdmissionPolicy or a MutatingAdmissionPolicy.
func (o Object) IsPolicy() bool {
	return o.IsAdmissionConfiguration() && strings.HasSuffix(o.GetKind(), "AdmissionPolicy")
}

// IsWebhookConfiguration reports whether the object is a validating or a mutating webhook configuration.
func (o Object) IsWebhookConfiguration() bool {
	return o.IsAdmissionConfiguration() && strings.HasSuffix(o.GetKind(), "WebhookConfiguration")
}

// IsCRD reports whether the object is a CustomResourceDefinition.
func (o Object) IsCRD() bool { return o.GetKind() == "CustomResourceDefinition" }

// RepeatedKeys returns the repeated keys in the document of the object. For a List, its first item has them.
func (o Object) RepeatedKeys() []Repetition {
	if o.source == nil || o.item > 1 {
		return nil
	}
	return o.source.repeated
}

// HasExtension reports whether kubectl reads a file that it finds in a directory.
func HasExtension(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// Parse returns the objects in the content of a file, with the items of each List instead of it. It uses the name of
// the file only for positions. The error has an *InvalidError for each document that is not an object.
//
// Parse accepts what kubectl accepts, with two exceptions: aliases that stand for too much, and text after the
// end of a document, which kubectl drops silently.
func Parse(name string, data []byte) ([]Object, error) {
	file := Parser{}.Parse(name, data)
	return file.Objects, file.Err
}

// Parser has the options for reading files.
type Parser struct {
	// OmitsSchemas may leave out the schemas of CRDs, which take long to read. See Object.WithSchemas.
	OmitsSchemas bool
}

// File is the content of a file.
type File struct {
	// Objects and Err are the results of the function Parse.
	Objects []Object
	Err     error
	// IsForeign means that no document resembles an object, so the file may belong to another tool.
	IsForeign bool
}

// Parse reads the content of a file.
func (p Parser) Parse(name string, data []byte) File {
	file := File{IsForeign: true}
	var aliases Aliases
	var problems []error
	for _, d := range split(name, data) {
		if p.OmitsSchemas {
			d.omitSchemas()
		}
		if err := aliases.AddText([]byte(d.text)); err != nil {
			err.Line += d.line - 1
			return File{Err: fmt.Errorf("%s:%w", name, err)}
		}
		objects, err := d.objects()
		file.Objects, problems = append(file.Objects, objects...), append(problems, err)
		file.IsForeign = file.IsForeign && d.isForeign(objects, err)
	}
	file.Err = errors.Join(problems...)
	return file
}
