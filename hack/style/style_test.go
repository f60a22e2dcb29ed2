// Package style checks the form of Go code, and the links in the documentation.
package style

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// root is the top of the repository.
const root = "../.."

// skipped are directories with texts of other programs, generated files and build results.
var skipped = []string{".git", "bin", "out", "testdata", "mutants"}

// eachFile calls check for each file of the repository with an extension.
func eachFile(t *testing.T, extension string, check func(path string, data []byte)) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, entry.Name()):
			return filepath.SkipDir
		case entry.IsDir() || filepath.Ext(path) != extension:
			return nil
		}
		data, err := os.ReadFile(path)
		if err == nil {
			check(path, data)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
