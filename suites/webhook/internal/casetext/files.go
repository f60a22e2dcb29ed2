package casetext

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// ReferenceTo returns the reference with which a table in dir names the object m, such as
// "pod.yaml" or "pods.yaml#web". inFile are all objects in the file of m. It returns "" if there is
// no unambiguous reference.
func ReferenceTo(dir string, m manifest.Object, inFile []manifest.Object) string {
	others := slices.DeleteFunc(slices.Clone(inFile), func(other manifest.Object) bool { return other == m })
	switch {
	case !canBeNamed(Relative(dir, m.Position.File) + m.GetName()):
		return ""
	case len(others) == 0:
		return Relative(dir, m.Position.File)
	case m.GetName() == "",
		slices.ContainsFunc(others, func(other manifest.Object) bool { return other.GetName() == m.GetName() }):
		return ""
	}
	return Relative(dir, m.Position.File) + "#" + m.GetName()
}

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
