package sarif

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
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
	if root == "" {
		return s
	}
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

// find returns the path in the repository of a file that a stack trace names, or "" if no file or
// several files fit.
//
// An absolute path that exists on this machine means that file, and no other. But the program may
// have been built elsewhere, as for an image. Then the printed path need only end with the file's
// path from the root or from the working directory, and the longest such path wins. Java prints only
// the name, and Rust a path from the crate. So a relative path can also be the end of the file's path.
func (s sources) find(printed string) string {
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
		files := where(func(file string) bool { return file == end || file == path.Join(s.directory, end) })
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
