// Package repository finds the files of a report in the user's Git repository. GitHub and GitLab show a
// finding beside its line only if the report has that path.
package repository

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Repository is a work tree of Git. The zero value leaves paths as they are.
type Repository struct {
	// root is the absolute path of the work tree, and directory is the working directory of the run in it.
	root, directory string
	sources         func() sources
}

// New returns the repository at an absolute path, for a run in one of its directories.
func New(root, directory string) Repository {
	return Repository{root, directory, sync.OnceValue(func() sources { return sourcesIn(root, directory) })}
}

// Find returns the repository that contains the working directory, or the zero value.
func Find() Repository {
	directory, err := os.Getwd()
	if err == nil {
		directory, err = filepath.EvalSymlinks(directory) // the parents of a link are not those of its target
	}
	if err != nil {
		return Repository{}
	}
	for root := directory; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			inside, _ := filepath.Rel(root, directory) // no error, because root contains directory
			return New(root, filepath.ToSlash(inside))
		}
		if root == filepath.Dir(root) {
			return Repository{}
		}
	}
}

// Places returns the lines of a finding, the most useful one first. The line of a crash comes before the
// manifest, because a pull request shows only what is reported for lines that it changes.
func (r Repository) Places(f reports.Finding) []model.Position {
	at := f.Position
	if at.IsGenerated() {
		at = model.Position{File: f.Source}
	}
	places := r.PlacesOf(at)
	if f.Crash.File == "" || r.root == "" {
		return places
	}
	if file := r.sources().fileOf(f.Crash, r.pathOf(at.File)); file != "" {
		return append([]model.Position{{File: file, Line: f.Crash.Line}}, places...)
	}
	return places
}

// PlacesOf returns a position with its path in the repository, or nothing if it is not in a file.
func (r Repository) PlacesOf(at model.Position) []model.Position {
	isPipe := strings.HasPrefix(at.File, "/dev/") // as for <(helm template .)
	if at.File == "" || at.IsGenerated() || isPipe {
		return nil
	}
	return []model.Position{{File: r.pathOf(at.File), Line: at.Line}}
}

// pathOf returns the path of a file from the root. An absolute path outside of it stays absolute.
func (r Repository) pathOf(file string) string {
	absolute := file
	if !filepath.IsAbs(file) {
		absolute, file = filepath.Join(r.root, r.directory, file), path.Join(r.directory, filepath.ToSlash(file))
	}
	if dir, err := filepath.EvalSymlinks(filepath.Dir(absolute)); err == nil && r.root != "" {
		inside, err := filepath.Rel(r.root, filepath.Join(dir, filepath.Base(absolute)))
		if err == nil && filepath.IsLocal(inside) {
			file = inside
		}
	}
	return filepath.ToSlash(file)
}
