package manifest

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Object is an object in a file.
type Object struct {
	*unstructured.Unstructured
	// Position is the first line of the document, without blank lines and comments before it. For an item
	// of a List, it is the first line of the item.
	Position
	// Document is the number of the document in the file, from 1. Documents without content do not count.
	Document int
	// Preamble holds the comments and the separators between the previous document and this one.
	Preamble string
	// Origin says which tool generated the object, such as Helm or kustomize. Parse leaves it nil;
	// see package suites/source.
	Origin Origin
	// IsReplaced means that a Loader deletes and recreates the object instead of updating it, as
	// Helm does for its hooks.
	IsReplaced bool

	source *document
	// inside is the path of the object in its document, with a slash after each step, such as
	// "items/0/". It is not a slice, so that objects are comparable.
	inside string
}

// Origin describes the input from which a tool generated an object, such as a kustomization.
// Implementations must be comparable with ==.
type Origin interface {
	// File returns the input file from which the tool generated the object.
	File() string
}

// Where returns the place of the object for a message, in the form "file:line: document number".
func (o Object) Where() string { return fmt.Sprintf("%s: document %d", o.Position, o.Document) }

// Locate returns the position of a field, or of its nearest parent if the file does not contain the
// field. The path consists of field names and list indexes, such as "spec", "containers", "0". For
// a block scalar (| or >), the result is the first line of its text.
func (o Object) Locate(path ...string) Position {
	if o.source == nil {
		return o.Position
	}
	inside := strings.FieldsFunc(o.inside, func(r rune) bool { return r == '/' })
	return o.source.locate(append(inside, path...))
}

// Part returns an object that stands at a path inside of o, or that was made from what stands there.
// fields is its content. The steps of the path must not contain slashes.
func (o Object) Part(fields map[string]any, path ...string) Object {
	part := *o.WithFields(fields)
	if o.source != nil {
		part.Position = o.Locate(path...)
		part.Column = 0
	}
	part.inside += strings.Join(path, "/") + "/"
	return part
}

// WithFields returns a copy of the object that has fields as its content, and keeps its position in
// the file.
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

// RepeatedKeys returns the duplicate mapping keys in the document that contains the object. If the
// document has several objects, only the first returns them, so that they are reported once.
func (o Object) RepeatedKeys() []Repetition {
	if o.source == nil || o.inside != o.source.first {
		return nil
	}
	return o.source.repeated
}

// HasExtension reports whether path has one of the file extensions that kubectl reads when it is
// given a directory.
func HasExtension(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// Parse returns the objects in the content of a file. A List is replaced by its items. The name of
// the file is used only in positions. The error joins one *InvalidError for each document that is
// not a Kubernetes object.
//
// Parse accepts what kubectl accepts, except YAML aliases that expand to more than MaxExpansion
// bytes, values with more than MaxDepth levels, and text after the end of a document, which kubectl
// drops silently.
func Parse(name string, data []byte) ([]Object, error) {
	file := Parser{}.Parse(name, data)
	return file.Objects, file.Err
}

// Parser holds the options for reading files.
type Parser struct {
	// OmitsSchemas allows Parse to skip the OpenAPI schemas of CRDs, which are slow to parse.
	// Object.WithSchemas parses them on demand.
	OmitsSchemas bool
	// ReadsArrays makes Parse treat an array of objects like a List. kubectl rejects it.
	ReadsArrays bool
	// OpensReviews makes Parse replace an AdmissionReview by the object of its request.
	OpensReviews bool
}

// File is the result of parsing one file.
type File struct {
	// Objects and Err are the results of the function Parse.
	Objects []Object
	Err     error
	// IsForeign means that no document resembles an object, so the file may belong to another tool.
	IsForeign bool
	// IsMalformed means that Err is not only about the content: some document is not YAML or JSON.
	IsMalformed bool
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
			return File{Err: fmt.Errorf("%s:%w", name, err), IsMalformed: true}
		}
		objects, err := d.objects(p)
		if _, isTooDeep := errors.AsType[*TooDeepError](err); isTooDeep {
			return File{Err: err, IsMalformed: true}
		}
		file.Objects, problems = append(file.Objects, objects...), append(problems, err)
		file.IsForeign = file.IsForeign && d.isForeign(objects, err)
		file.IsMalformed = file.IsMalformed || d.isMalformed
	}
	file.Err = errors.Join(problems...)
	return file
}
