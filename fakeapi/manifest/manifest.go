// Package manifest reads Kubernetes objects from YAML and JSON files. It records the position of
// each object, for error messages. Start with [Read].
//
// The package also limits the memory that input can use: [ReadFile] and [ReadAll] replace the
// functions of the standard library, and [CheckYAML] rejects aliases that stand for too much.
package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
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
// names that begin with a dot, and documents that are not Kubernetes objects. If a document is a List,
// Read returns its items instead. The error contains all problems.
func Read(paths ...string) ([]Object, error) { return ReadFrom(nil, paths...) }

// ReadFrom is like Read, but reads the path "-" from stdin, unless that is nil.
func ReadFrom(stdin io.Reader, paths ...string) ([]Object, error) {
	if stdin == nil {
		stdin = os.Stdin
	}
	var objects []Object
	var problems []error
	for _, path := range paths {
		read, err := readPath(path, stdin)
		objects, problems = append(objects, read...), append(problems, err)
	}
	return objects, errors.Join(problems...)
}

func readPath(path string, stdin io.Reader) ([]Object, error) {
	if path == "-" {
		data, err := ReadAll(stdin, MaxFile)
		if err != nil {
			return nil, fmt.Errorf("read standard input: %w", err)
		}
		return Parse("stdin", data)
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		data, err := ReadFile(path)
		if err != nil {
			return nil, err
		}
		return Parse(path, data)
	}
	return readDirectory(path)
}

// readDirectory reads a directory. See Read.
func readDirectory(directory string) ([]Object, error) {
	var objects []Object
	var problems []error
	found := false
	add := func(read []Object, err error) {
		found = true
		objects, problems = append(objects, read...), append(problems, err)
	}
	var kustomizations []string
	err := filepath.WalkDir(directory, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != directory && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case entry.IsDir() && hasKustomization(path):
			kustomizations = append(kustomizations, path)
			return fs.SkipDir
		case entry.IsDir() && isChart(path):
			add(nil, fmt.Errorf("%[1]s: this is a Helm chart: use the output of \"helm template %[1]s\" instead", path))
			return fs.SkipDir
		case entry.IsDir() || !slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path)):
			return nil
		}
		data, err := ReadFile(path)
		if err != nil {
			return err
		}
		add(parse(path, data, true))
		return nil
	})
	if len(kustomizations) > 0 {
		add(buildAll(kustomizations))
	}
	if err == nil && !found {
		err = fmt.Errorf("%s: the directory has no .yaml, .yml or .json files", directory)
	}
	return objects, errors.Join(append(problems, err)...)
}

// buildAll returns the objects of the kustomizations in the directories. It omits kustomizations that are a
// part of another one, and objects that an earlier one contains, too.
func buildAll(directories []string) ([]Object, error) {
	isPart := map[string]bool{}
	for _, directory := range directories {
		for _, part := range partsOf(directory) {
			isPart[filepath.Join(directory, part)] = true
		}
	}
	var objects []Object
	var problems []error
	firstIn := map[[4]string]string{} // one kustomization may have an object in several versions
	for _, directory := range directories {
		if isPart[directory] {
			continue
		}
		built, err := build(directory)
		problems = append(problems, err)
		for _, o := range built {
			id := [...]string{o.GroupVersionKind().Group, o.GetKind(), o.GetNamespace(), o.GetName()}
			if firstIn[id] == "" || firstIn[id] == directory {
				firstIn[id] = directory
				objects = append(objects, o)
			}
		}
	}
	return objects, errors.Join(problems...)
}

func isChart(directory string) bool {
	_, noChart := os.Stat(filepath.Join(directory, "Chart.yaml"))
	_, noTemplates := os.Stat(filepath.Join(directory, "templates"))
	return noChart == nil && noTemplates == nil
}

func hasKustomization(directory string) bool { return kustomizationFile(directory) != "" }

// kustomizationFile returns the path of the kustomization in a directory, or "".
func kustomizationFile(directory string) string {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		path := filepath.Join(directory, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// partsOf returns what a kustomization includes, relative to its directory. It returns nothing for an invalid
// kustomization, because build reports it.
func partsOf(directory string) []string {
	var k types.Kustomization
	data, err := new(boundedFiles).ReadFile(kustomizationFile(directory))
	if err != nil || k.Unmarshal(data) != nil {
		return nil
	}
	k.FixKustomization() // moves bases to resources
	return slices.Concat(k.Resources, k.Components)
}

// build returns the objects of a kustomization. Their lines are those of the output of "kustomize build".
func build(directory string) ([]Object, error) {
	data, err := Build(directory)
	if err != nil {
		return nil, err
	}
	objects, err := Parse(directory+" (built)", data)
	file := kustomizationFile(directory)
	for i := range objects {
		objects[i].Kustomization = file
	}
	return objects, err
}

// Build returns the YAML output of "kustomize build" for a directory. It returns nil if the path is not
// a directory with a kustomization.
func Build(directory string) ([]byte, error) {
	if !hasKustomization(directory) {
		return nil, nil
	}
	files := &boundedFiles{FileSystem: filesys.MakeFsOnDisk()}
	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(files, directory)
	if err != nil {
		return nil, fmt.Errorf("build the kustomization: %w", cmp.Or(files.exceeded, err))
	}
	data, err := resources.AsYaml()
	if err != nil {
		return nil, fmt.Errorf("%s: build the kustomization: %w", directory, err)
	}
	return data, nil
}

// boundedFiles limits the files that kustomize reads, and their aliases.
type boundedFiles struct {
	filesys.FileSystem
	// exceeded is the error about a limit. Kustomize would report some such files as missing.
	exceeded error
}

func (f *boundedFiles) ReadFile(path string) ([]byte, error) {
	data, err := ReadFile(path)
	if errors.As(err, new(TooLargeError)) {
		f.exceeded = err
	}
	if err := (&Aliases{InStrings: true}).addText(data); err != nil {
		f.exceeded = fmt.Errorf("%s:%w", path, err)
		return nil, f.exceeded
	}
	return data, err
}
