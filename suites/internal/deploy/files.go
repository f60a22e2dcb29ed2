package deploy

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Files describes the files below a directory. It maps the path of each file to its size and
// modification time.
type Files map[string]string

// maxFiles is the largest number of files in a snapshot.
const maxFiles = 10_000

// Snapshot describes the files below a directory, at most 10,000, without hidden directories such as .git.
// It returns an empty map if dir is "".
func Snapshot(dir string) (Files, error) {
	files := Files{}
	if dir == "" {
		return files, nil
	}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case len(files) >= maxFiles:
			return fs.SkipAll
		case entry.IsDir() && path != dir && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		info, err := entry.Info()
		if os.IsNotExist(err) { // deleted in the meantime
			return nil
		}
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err == nil && !entry.IsDir() {
			files[name] = fmt.Sprintf("%d bytes, modified %s", info.Size(), info.ModTime().Format("15:04:05.000000000"))
		}
		return err
	})
	return files, err
}

// ChangedSince returns the files that were created, written or deleted after the snapshot before.
func (f Files) ChangedSince(before Files) []string {
	changed := map[string]bool{}
	for name, state := range f {
		if before[name] != state {
			changed[name] = true
		}
	}
	for name := range before {
		if _, found := f[name]; !found {
			changed[name] = true
		}
	}
	return slices.Sorted(maps.Keys(changed))
}
