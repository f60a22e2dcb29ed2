package reports

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// WriteFile writes the output of write to the file at path in one step: readers see either the old
// file or the complete new one. After an error, the old file is unchanged. WriteFile creates
// missing directories. If path is not a regular file, such as /dev/stdout or a pipe, WriteFile
// writes to it directly.
func WriteFile(path string, write func(io.Writer) error) error {
	var content bytes.Buffer
	if err := write(&content); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return writeThrough(path, content.Bytes())
	}
	if _, err := os.Readlink(path); err == nil {
		target, err := filepath.EvalSymlinks(path)
		if err != nil {
			return fmt.Errorf("writing %s: %w", path, err)
		}
		path = target
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	return replace(path, content.Bytes(), mode, createTemp)
}

// WriteBelow is like WriteFile, but writes the file name inside dir, a directory that the user
// chose. It replaces symbolic links below dir instead of following them, because an untrusted pull
// request could use a link to redirect the write. name is a slash-separated path that must not
// leave dir.
func WriteBelow(dir, name string, mode fs.FileMode, write func(io.Writer) error) error {
	path := filepath.Join(dir, filepath.FromSlash(name))
	var content bytes.Buffer
	err := write(&content)
	if err == nil {
		err = makeParents(dir, name)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return replace(path, content.Bytes(), mode, createTemp)
}

// makeParents creates dir and the parent directories of the file name within it. It replaces
// symbolic links below dir with directories.
func makeParents(dir, name string) error {
	if !fs.ValidPath(name) || !filepath.IsLocal(filepath.FromSlash(name)) {
		return fmt.Errorf("the path is outside %s", dir)
	}
	parts := strings.Split(name, "/")
	for _, part := range parts[:len(parts)-1] {
		dir = filepath.Join(dir, part)
		if _, err := os.Readlink(dir); err != nil {
			continue
		}
		if err := os.Remove(dir); err != nil {
			return err
		}
	}
	return os.MkdirAll(dir, 0o755)
}

func writeThrough(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// tempFile is the part of os.File that replace uses.
type tempFile interface {
	io.WriteCloser
	Name() string
	Chmod(fs.FileMode) error
	Sync() error
}

func createTemp(dir, pattern string) (tempFile, error) { return os.CreateTemp(dir, pattern) }

// replace writes the content to a temporary file in the same directory, syncs it to disk, and
// renames it to path.
func replace(
	path string, content []byte, mode fs.FileMode, create func(dir, pattern string) (tempFile, error),
) (err error) {
	dir := filepath.Dir(path)
	f, err := create(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("writing %s: %w", path, err), os.Remove(f.Name()))
		}
	}()
	_, err = f.Write(content)
	if err == nil {
		err = f.Chmod(mode)
	}
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	syncDir(dir)
	return nil
}

// syncDir makes a rename in the directory durable. It ignores errors, because some file systems do
// not support it.
func syncDir(dir string) {
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync()
		_ = d.Close()
	}
}
