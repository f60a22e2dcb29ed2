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
	"k8s.io/apimachinery/pkg/runtime"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// Object is an object in a file.
type Object struct {
	*unstructured.Unstructured
	// File is the name of the file.
	File string
	// Document is the number of the YAML document in the file, from 1. Documents without content do
	// not count.
	Document int
	// Line is the number of the document's first line, from 1. Blank lines and comments before it
	// do not count. For an item of a List in the style of kubectl, it is the first line of the item.
	Line int
	// Kustomization is the file from which the object was built, or "".
	Kustomization string
	// Template is the file in a chart from which Helm has rendered the document, or "".
	Template string
}

// Position returns the position of the object, in the form "file:line: document number".
func (o Object) Position() string { return position(o.File, o.Line, o.Document) }

func position(file string, line, document int) string {
	return fmt.Sprintf("%s:%d: document %d", file, line, document)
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
	if err := (&Aliases{InStrings: true}).AddText(data); err != nil {
		f.exceeded = fmt.Errorf("%s:%w", path, err)
		return nil, f.exceeded
	}
	return data, err
}

// Parse returns the objects in the content of a file. It uses the name of the file only for
// positions.
func Parse(file string, data []byte) ([]Object, error) { return parse(file, data, false) }

// parse is like Parse, but can ignore documents that are not Kubernetes objects.
func parse(file string, data []byte, ignoreOthers bool) ([]Object, error) {
	var objects []Object
	var problems []error
	var aliases Aliases
	for _, document := range split(string(data)) {
		if err := aliases.AddText([]byte(document.text)); err != nil {
			err.Line += document.line - 1
			return nil, fmt.Errorf("%s:%w", file, err)
		}
		at := position(file, document.firstContent, document.number)
		content, err := document.decode()
		if err != nil && strings.Contains(document.text, "{{") {
			const instead = "if this is the template of a chart, use the output of \"helm template\" instead"
			return nil, fmt.Errorf("%s: %w; %s", at, err, instead)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", at, err))
			continue
		}
		fields, _ := content.(map[string]any)
		object := &unstructured.Unstructured{Object: fields}
		if ignoreOthers && (object.GetAPIVersion() == "" || object.GetKind() == "") {
			continue
		}
		if err := checkKind(file, object); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", at, err))
			continue
		}
		add := func(item *unstructured.Unstructured, line int) {
			objects = append(objects, Object{
				Unstructured: item, File: file, Document: document.number, Line: line, Template: document.template,
			})
		}
		if !object.IsList() {
			add(object, document.firstContent)
			continue
		}
		lines := document.itemLines(len(fields["items"].([]any)))
		err = object.EachListItem(func(item runtime.Object) error {
			line := lines[0]
			if err := checkKind(file, item.(*unstructured.Unstructured)); err != nil {
				return fmt.Errorf("the item at line %d: %w", line, err)
			}
			add(item.(*unstructured.Unstructured), line)
			lines = lines[1:]
			return nil
		})
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", at, err))
		}
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return objects, nil
}

// checkKind returns an error unless an object has an apiVersion and a kind.
func checkKind(file string, object *unstructured.Unstructured) error {
	switch {
	case object.GetAPIVersion() != "" && object.GetKind() != "":
		return nil
	case isKustomization(file):
		const instead = "load the output of \"kustomize build %s\" or \"kubectl kustomize\" instead"
		return fmt.Errorf("this is a kustomization, not an object: "+instead, filepath.Dir(file))
	case filepath.Base(file) == "Chart.yaml":
		return fmt.Errorf("this is a Helm chart: use the output of \"helm template %s\" instead", filepath.Dir(file))
	case object.GetAPIVersion() == "":
		return errors.New("not a Kubernetes object: it has no apiVersion")
	}
	return errors.New("not a Kubernetes object: it has no kind")
}

// isKustomization reports whether a file has the name of a kustomization. In these files,
// apiVersion and kind are optional.
func isKustomization(file string) bool {
	name := filepath.Base(file)
	return strings.TrimSuffix(name, filepath.Ext(name)) == "kustomization"
}

// document is a part of a file between "---" lines.
type document struct {
	number int
	// line is the number of the first line. firstContent is the number of the first line that is
	// neither blank nor a comment, or 0.
	line, firstContent int
	text               string
	// template is the path in Helm's comment "# Source:" before the content.
	template string
}

// itemLines returns the first lines of the items of a List. If the items are not a block sequence, it
// returns the line of the document for each of them.
func (d document) itemLines(items int) []int {
	var lines []int
	dash, number := "", d.line
	for line := range strings.Lines(d.text) {
		if rest := strings.TrimLeft(line, " "); dash == "" && strings.HasPrefix(rest, "- ") {
			dash = line[:len(line)-len(rest)] + "- "
		}
		if dash != "" && strings.HasPrefix(line, dash) {
			lines = append(lines, number)
		}
		number++
	}
	if len(lines) != items {
		return slices.Repeat([]int{d.firstContent}, items)
	}
	return lines
}

// decode returns the content of the document. Integers remain integers.
func (d document) decode() (any, error) {
	var content any
	mistakes, err := kjson.UnmarshalStrict([]byte(d.text), &content)
	if err == nil && len(mistakes) == 0 {
		return content, nil // this is much faster than the parser for YAML
	}
	encoded, err := yaml.YAMLToJSONStrict([]byte(d.text))
	if err != nil {
		// Add blank lines at the start, so that the line numbers in the error are correct. To do this
		// for all documents would take quadratic time.
		encoded, err = yaml.YAMLToJSONStrict([]byte(strings.Repeat("\n", d.line-1) + d.text))
	}
	if err == nil {
		err = kjson.UnmarshalCaseSensitivePreserveInts(encoded, &content)
	}
	return content, err
}

// split splits a file at its "---" lines. It leaves out documents without content.
func split(data string) []document {
	var (
		documents []document
		current   = document{line: 1}
		lines     []string
	)
	finish := func(next int) {
		if current.firstContent > 0 {
			current.number = len(documents) + 1
			current.text = strings.Join(lines, "\n") + "\n"
			documents = append(documents, current)
		}
		current, lines = document{line: next}, nil
	}
	for i, line := range strings.Split(data, "\n") {
		number := i + 1
		if rest, separator := strings.CutPrefix(line, "---"); separator &&
			(rest == "" || strings.ContainsAny(rest[:1], " \t\r#")) {
			finish(number)
			line = "   " + rest // a document can begin on the line of the separator
		}
		if trimmed := strings.TrimSpace(line); current.firstContent == 0 && trimmed != "" &&
			!strings.HasPrefix(trimmed, "#") && !strings.HasPrefix(trimmed, "%") {
			current.firstContent = number
		}
		if template, ok := strings.CutPrefix(line, "# Source: "); ok && current.firstContent == 0 {
			current.template = strings.TrimSpace(template)
		}
		lines = append(lines, line)
	}
	finish(0)
	return documents
}
