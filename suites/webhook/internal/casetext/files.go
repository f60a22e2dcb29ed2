package casetext

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/input"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// File is an object in a file of the user.
type File struct {
	// Path is the path of the file. Reference is how a case names the object, such as "pods.yaml#web".
	Path, Reference string
	// Object is the object as a case sends it.
	Object object
}

// ReadFiles returns the objects in some files that a table in dir can name. If dir is "", the references
// start at the top of the work tree, so that the table can be anywhere.
func ReadFiles(sandbox *source.Sandbox, dir string, paths []string) (files []File) {
	for _, path := range paths {
		if info, err := sandbox.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue // a pipe cannot be read again
		}
		data, _ := sandbox.ReadFile(path) // after an error, the file has no objects
		objects := input.Parser().Parse(path, data).Objects
		for i, o := range objects {
			reference := referenceTo(dir, path)
			hasName := func(other manifest.Object) bool { return other.GetName() == o.GetName() }
			isAmbiguous := slices.ContainsFunc(slices.Concat(objects[:i], objects[i+1:]), hasName)
			if reference == "" || isAmbiguous || !canBeNamed(reference+o.GetName()) {
				continue
			}
			if len(objects) > 1 {
				reference += "#" + o.GetName()
			}
			files = append(files, File{Path: path, Reference: reference, Object: input.Clean(o).Object})
		}
	}
	return files
}

// referenceTo returns the path of a file for a table in dir; see ReadFiles. It returns "" if dir is "" and
// the file is outside the work tree.
func referenceTo(dir, file string) string {
	if dir != "" {
		return Relative(dir, file)
	}
	if inside := Relative(source.Top(file), file); filepath.IsLocal(inside) {
		return tables.FromTop + inside
	}
	return ""
}

// fileOf returns the file that has an object, or else the first that has one with its kind and its name.
// It returns nil if there is neither.
func (w Writer) fileOf(o object) (nearest *File) {
	for _, file := range slices.Backward(w.Files()) {
		switch {
		case file.Object["apiVersion"] != o["apiVersion"], file.Object["kind"] != o["kind"]:
		case reflect.DeepEqual(file.Object, o):
			return &file
		case edit.NameOf(file.Object) == edit.NameOf(o):
			nearest = &file
		}
	}
	return nearest
}

// HasFile reports whether a case can write an object as a file, perhaps with a merge.
func (w Writer) HasFile(o object) bool { return w.fileOf(o) != nil }

// canBeNamed reports whether a table can refer to a path. It cannot if the path contains special
// characters, such as "#" or "${".
func canBeNamed(path string) bool {
	return utf8.ValidString(path) && !strings.ContainsAny(path, "#\n") && !strings.Contains(path, "${")
}

// Relative returns the path of a file relative to dir, with forward slashes.
func Relative(dir, file string) string {
	from, fromErr := filepath.Abs(dir)
	to, toErr := filepath.Abs(file)
	path, err := filepath.Rel(from, to)
	if cmp.Or(fromErr, toErr, err) != nil {
		path = file
	}
	return filepath.ToSlash(path)
}

// CreateFile writes a new file, and creates its directory. It fails if the file exists, and leaves
// no partial file behind.
func CreateFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fs.FileMode(0o644))
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// TableName is the name of the file in which init writes its table.
const TableName = "webhook.yaml"
