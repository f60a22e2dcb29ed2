package tables

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/input"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file reads one file, and finds out what it is.

// tableFile is a table or a file of manifests.
type tableFile struct {
	path      string
	data      []byte
	table     bool
	manifests []*manifest.Object
	// reviewed has the objects of saved AdmissionReviews. A case can send them, but they are not manifests.
	reviewed []*manifest.Object
	// lines returns the lines of the file, for excerpts in reports. It splits the file only once,
	// however many cases use its objects.
	lines func() []string
	// foreign is the parsed content if the file is neither a table nor Kubernetes objects, such as
	// Helm values. Otherwise, it is nil.
	foreign *manifest.File
	// used means that a case refers to this file. Its objects then do not count as manifests, which
	// are created before every case.
	used bool
}

// objects returns the objects that a case can send.
func (f *tableFile) objects() []*manifest.Object { return slices.Concat(f.manifests, f.reviewed) }

// readNamed is like read, for a file that the user or a case has named. Such a file is never foreign.
func (l *loader) readNamed(path string) *tableFile {
	file := l.read(path)
	if file == nil || file.foreign == nil || len(file.reviewed) > 0 {
		return file
	}
	content := file.foreign
	if content.Err != nil {
		l.fail(content.Err)
		l.files[filepath.Clean(path)] = nil
		return nil
	}
	file.manifests, file.foreign = l.manifestsOf(content.Objects), nil
	return file
}

// read reads a file, or returns the earlier result. It returns nil if the file has problems.
func (l *loader) read(path string) *tableFile {
	path = filepath.Clean(path)
	if file, known := l.files[path]; known {
		return file
	}
	data, err := l.contentOf(path)
	var file *tableFile
	if err == nil {
		file, err = l.parse(path, data)
	}
	l.fail(err)
	l.files[path] = file
	return file
}

func (l *loader) contentOf(path string) ([]byte, error) {
	if text, isDraft := l.options.Drafts[path]; isDraft {
		return []byte(text), nil
	}
	return l.options.Sandbox.ReadFile(path)
}

// fail records an error, unless it is nil.
func (l *loader) fail(err error) {
	if err != nil {
		l.errs = append(l.errs, err)
	}
}

// ownFields are the fields that show that a document is meant to be a table or a Kubernetes object.
var ownFields = []string{"case", "manifests", "bind", "setup", "expect", "spec"}

// configFields lists fields that the configuration file gatehouse.yaml has and tables do not. They
// tell the two apart, because both can have the field manifests.
var configFields = []string{"run", "url", "tests", "samples"}

// hasCases matches a file that is meant to be a table, even if it is not YAML.
var hasCases = regexp.MustCompile(`\bcases\W?:`)

// parse finds out whether a file has manifests, is a table, or belongs to another tool.
func (l *loader) parse(path string, data []byte) (*tableFile, error) {
	file := &tableFile{path: path, data: data, lines: sync.OnceValue(func() []string { return tree.Lines(data) })}
	name := filepath.ToSlash(path)
	content := input.Parser().Parse(name, data)
	if content.Err == nil && slices.ContainsFunc(content.Objects, manifest.Object.IsFromReview) {
		all := l.manifestsOf(content.Objects)
		file.manifests = slices.DeleteFunc(slices.Clone(all), (*manifest.Object).IsFromReview)
		file.reviewed = slices.DeleteFunc(all, func(o *manifest.Object) bool { return !o.IsFromReview() })
		if len(file.manifests) == 0 {
			file.foreign = &content
		}
		return file, nil
	}
	if content.Err == nil && !content.IsForeign && !source.IsKustomization(path) {
		file.manifests = l.manifestsOf(content.Objects)
		return file, nil
	}
	root, problems := tree.Parse(name, data)
	has := func(field string) bool { return root.Get(field) != nil }
	misnamed := fieldWithRequests(root)
	switch {
	case filepath.Base(path) == "report.json" && has("schemaVersion"): // the report of an earlier run
	case has("cases") && !has("kind"):
		file.table = true
	case !has("kind") && misnamed != nil:
		return nil, fmt.Errorf("%s: %q looks like a list of cases, but the file has no field \"cases\": "+
			"rename the list to \"cases\"", misnamed.KeyNode.Pos, misnamed.Key)
	case slices.ContainsFunc(configFields, has) && has("manifests"):
	case root == nil && hasCases.MatchString(manifest.Text(data)) && content.Err != nil:
		return nil, problems
	case source.IsKustomization(path), content.Err == nil && len(content.Objects) == 0:
	case !content.IsForeign, root == nil && content.Err != nil: // it may be a table
		return nil, content.Err
	case slices.ContainsFunc(ownFields, has) && (!has("kind") || has("spec")):
		return nil, fmt.Errorf("%s: neither a table, which has cases, nor a Kubernetes object, which has "+
			"apiVersion and kind", root.Pos)
	default:
		file.foreign = &content
	}
	return file, nil
}

// ResemblesTable reports whether a document is a table, or a list of cases. root may be nil.
func ResemblesTable(root *tree.Node) bool {
	if root == nil || root.Get("kind") != nil || root.Get("schemaVersion") != nil { // an object or a report
		return false
	}
	isCases := func(f tree.Field) bool { return strings.EqualFold(f.Key, "cases") }
	return slices.ContainsFunc(root.Fields, isCases) || slices.ContainsFunc(root.Items, hasRequest)
}

// fieldWithRequests returns the first field of a document that lists cases or steps, or nil.
func fieldWithRequests(root *tree.Node) *tree.Field {
	if root == nil {
		return nil
	}
	for _, field := range root.Fields {
		if slices.ContainsFunc(field.Value.Items, hasRequest) {
			return &field
		}
	}
	return nil
}

// hasRequest reports whether an item of a list looks like a case or a step. The name of one field is
// not enough: the tests of other tools also have expect, and the values of charts have create.
func hasRequest(item *tree.Node) bool {
	if steps := item.Get("steps"); steps != nil {
		return slices.ContainsFunc(steps.Items, hasRequest)
	}
	for _, verb := range []string{"create", "update", "patch", "delete", "connect"} {
		object := item.Get(verb)
		if object == nil {
			continue
		}
		file, _, _ := strings.Cut(object.Text, "#")
		isManifest := object.Get("kind") != nil || manifest.HasExtension(file)
		hasExpect := item.Get("expect") != nil
		if verb == "create" { // it can name a directory, and often has no expectation
			return isManifest || hasExpect
		}
		return isManifest && hasExpect
	}
	return false
}
