package sarif

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// sources are the files of a repository that a stack trace may name.
type sources struct {
	// byName maps the name of a file to its paths in the repository.
	byName map[string][]string
	// directory is the working directory of the run in the repository.
	directory string
}

// sourcesIn lists the files of a repository, without hidden directories and those of dependencies.
func sourcesIn(repository fs.FS, directory string) sources {
	s := sources{byName: map[string][]string{}, directory: directory}
	if repository == nil {
		return s
	}
	_ = fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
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
// The program may have been built anywhere, so the printed path need only end with the file's path
// from the root or from the working directory. The longest such path wins. Java prints only the
// name, and Rust a path from the crate. So a relative path can also be the end of the file's path.
func (s sources) find(printed string) string {
	printed = path.Clean(strings.ReplaceAll(printed, `\`, "/"))
	files := s.byName[path.Base(printed)]
	for end, isLeft := printed, true; isLeft; _, end, isLeft = strings.Cut(end, "/") {
		for _, file := range []string{path.Join(s.directory, end), end} {
			if slices.Contains(files, file) {
				return file
			}
		}
	}
	files = slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		return !strings.HasSuffix(file, "/"+printed)
	})
	if len(files) != 1 {
		return ""
	}
	return files[0]
}
