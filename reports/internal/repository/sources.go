package repository

import (
	"bytes"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// sources are the files of a repository that a stack trace may name.
type sources struct {
	// byName maps the name of a file to its paths in the repository.
	byName map[string][]string
	// root is the absolute path of the repository, and directory is the working directory in it.
	root, directory string
}

// sourcesIn lists the files of a repository, without hidden directories and those of dependencies.
func sourcesIn(root, directory string) sources {
	s := sources{byName: map[string][]string{}, root: filepath.ToSlash(root), directory: directory}
	_ = fs.WalkDir(os.DirFS(root), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == "." { // a crash in a file that cannot be listed stays at the manifest
			return nil
		}
		name := entry.Name()
		if entry.Type().IsRegular() {
			s.byName[name] = append(s.byName[name], file)
		} else if entry.IsDir() && (name[0] == '.' || name == "node_modules" || name == "vendor") {
			return fs.SkipDir
		}
		return nil
	})
	return s
}

// fileOf returns the path in the repository of the file of a crash, or "" if it is not there. manifest
// is the path in the repository of a file that belongs to the same project.
func (s sources) fileOf(crash model.Position, manifest string) string {
	file := s.find(crash.File, manifest)
	if file == "" {
		return ""
	}
	repository, err := os.OpenRoot(s.root) // a pull request can add a link to any file
	if err != nil {
		return ""
	}
	defer repository.Close()
	// A third party's image can have a file with the same name as one in the repository.
	text, _ := repository.ReadFile(file)
	hasLine := crash.Line <= bytes.Count(text, []byte("\n"))+1
	if !hasLine || !canCommit(repository, file) {
		return ""
	}
	return file
}

// find returns the path in the repository of a file that a stack trace names, or "" if no file or
// several files fit.
//
// An absolute path that exists on this machine means that file, and no other. But the program may
// have been built elsewhere, as for an image. Then the printed path need only end with the file's
// path from the project's directory, and the longest such path wins. That directory contains the
// manifest or the working directory. Java prints only the name, and Rust a path from the crate. So a
// relative path can also be the end of the file's path.
func (s sources) find(printed, manifest string) string {
	if address, err := url.Parse(printed); err == nil && address.Scheme == "file" { // an ES module of Node.js
		printed = address.Path
	}
	printed = path.Clean(strings.ReplaceAll(printed, `\`, "/"))
	isHere := false
	if filepath.IsAbs(printed) {
		if resolved, err := filepath.EvalSymlinks(printed); err == nil {
			printed, isHere = filepath.ToSlash(resolved), true
		}
	}
	where := func(fits func(file string) bool) (files []string) {
		for _, file := range s.byName[path.Base(printed)] {
			if fits(file) {
				files = append(files, file)
			}
		}
		return files
	}
	if inside, isInside := strings.CutPrefix(printed, s.root+"/"); isInside || isHere {
		return only(where(func(file string) bool { return file == inside }))
	}
	for end, isLeft := printed, true; isLeft; _, end, isLeft = strings.Cut(end, "/") {
		files := where(func(file string) bool {
			project, hasEnd := strings.CutSuffix("/"+file, "/"+end)
			contains := func(other string) bool { return strings.HasPrefix("/"+other+"/", project+"/") }
			return hasEnd && (contains(manifest) || contains(s.directory))
		})
		if len(files) > 0 {
			return only(files)
		}
	}
	return only(where(func(file string) bool { return strings.HasSuffix(file, "/"+printed) }))
}

// only returns the file in a list that has one, and otherwise "".
func only(files []string) string {
	if len(files) != 1 {
		return ""
	}
	return files[0]
}
