package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
)

// readEntries sends a wire.Entry for each file, directory and symbolic link at or below root. It
// skips other volumes that are mounted there, devices and sockets.
func readEntries(w http.ResponseWriter, root string) error {
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return err
	}
	var volume *syscall.Stat_t
	return filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		volume = cmp.Or(volume, stat)
		entry := wire.Entry{Path: "." + strings.TrimPrefix(path, root), Mode: info.Mode()}
		switch info.Mode().Type() {
		case fs.ModeDir:
			if stat.Dev != volume.Dev {
				return filepath.SkipDir
			}
		case fs.ModeSymlink:
			var target string
			target, err = os.Readlink(path)
			entry.Data = []byte(target)
		case 0:
			entry.Data, err = os.ReadFile(path)
		default:
			return nil
		}
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(entry)
	})
}

func writeEntries(_ http.ResponseWriter, entries []wire.Entry) error {
	for _, entry := range entries {
		if err := errors.Join(os.MkdirAll(filepath.Dir(entry.Path), 0o755), write(entry)); err != nil {
			return err
		}
	}
	for _, entry := range slices.Backward(entries) { // a directory may become read-only
		if entry.Mode.Type() != fs.ModeSymlink {
			_ = os.Chmod(entry.Path, entry.Mode.Perm()) // a mount point belongs to root, and allows everything
		}
	}
	return nil
}

func write(entry wire.Entry) error {
	switch entry.Mode.Type() {
	case fs.ModeDir:
		return os.MkdirAll(entry.Path, 0o755)
	case fs.ModeSymlink:
		return os.Symlink(string(entry.Data), entry.Path)
	}
	return os.WriteFile(entry.Path, entry.Data, 0o600)
}
