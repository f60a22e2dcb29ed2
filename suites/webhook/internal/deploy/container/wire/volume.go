package wire

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Files are the contents of files by their relative paths.
type Files = map[string][]byte

// Volume is the content of a volume whose files come from the API server.
type Volume struct {
	// Path is the mount path. SubPath is the file or directory of the volume that is mounted there,
	// or "" for the whole volume.
	Path, SubPath string
	Files         Files
	IsExecutable  bool
}

// Write writes or replaces the files.
func (v Volume) Write() error {
	mode := fs.FileMode(0o600)
	if v.IsExecutable {
		mode = 0o700
	}
	if v.SubPath != "" {
		return writeSubPath(v.Path, v.SubPath, v.Files, mode)
	}
	return writeVolume(v.Path, v.Files, mode)
}

// writeSubPath writes a file or a directory of a volume to a path.
func writeSubPath(path, subPath string, files Files, mode fs.FileMode) error {
	selected := Files{}
	for name, content := range files {
		if inside, isSelected := strings.CutPrefix(name+"/", subPath+"/"); isSelected {
			selected[filepath.Join(filepath.Base(path), inside)] = content
		}
	}
	if len(selected) == 0 {
		return os.MkdirAll(path, 0o755)
	}
	return writeFiles(filepath.Dir(path), selected, mode)
}

func writeFiles(dir string, files Files, mode fs.FileMode) error {
	for name, content := range files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the path %s leads out of its volume", name)
		}
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, mode); err != nil {
			return err
		}
	}
	return nil
}

// dataLink points to the directory with the current files of a volume.
const dataLink = "..data"

// writeVolume writes files to a directory as kubelets do: they are symbolic links into ..data,
// which is a link to a directory that is replaced as a whole. Some servers reload their files only
// when they see ..data change.
func writeVolume(dir string, files Files, mode fs.FileMode) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // where links need a privilege
		return writeFiles(dir, files, mode)
	}
	old, _ := os.Readlink(filepath.Join(dir, dataLink)) // "" the first time
	current, err := os.MkdirTemp(dir, "..version-")
	if err != nil {
		return err
	}
	if err := writeFiles(current, files, mode); err != nil {
		return err
	}
	if err := replaceLink(filepath.Base(current), filepath.Join(dir, dataLink)); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		top, _, _ := strings.Cut(name, "/")
		err := os.Symlink(filepath.Join(dataLink, top), filepath.Join(dir, top))
		if err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	if old == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, filepath.Base(old)))
}

// replaceLink makes path a symbolic link to target, and replaces an existing link atomically.
func replaceLink(target, path string) error {
	if err := os.Symlink(target, path+".new"); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
