package manifest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// Sandbox reads files that may come from strangers, such as those of a pull request. A path in such
// a file, or a link, can reach only
//
//   - the paths that the user has named,
//   - the Git work trees that contain them, and
//   - the Git work tree of the working directory, or else the working directory.
//
// It never reaches a directory .git. A Sandbox builds kustomizations in a child process, which can
// start no program and open no connection. It is safe for concurrent use.
//
// The nil Sandbox trusts its input. It reads any path, and builds kustomizations in this process,
// where a remote base starts git.
type Sandbox struct {
	// OnWork, if not nil, gets the files or objects that are being worked on; see Begin. Set it before
	// the first use.
	OnWork func(inputs []string)

	isConfined bool
	// reach has the absolute paths, without links, of the files and directories that can be read.
	reach []string
	// named has the paths that the user has named, and that no link of a stranger redirects.
	named   []string
	builder *builder

	mu     sync.Mutex
	inWork []string
}

var (
	errOutside = errors.New("the path leads out of the Git work tree (or else the working directory) and the " +
		"paths on the command line: name its target on the command line, or move it")
	errInGit      = errors.New("the path leads into a directory .git, which Gatehouse never uses")
	errBrokenLink = errors.New("a link in the path leads to no file")
	errNotRegular = errors.New("not a regular file")
)

// NewSandbox returns a Sandbox for the paths that the user has named. They do not have to exist.
// builder is a command line that calls [ServeBuilds]. The Sandbox starts it for the first build, and
// kills it when ctx is done or Close is called.
func NewSandbox(ctx context.Context, builder []string, paths ...string) (*Sandbox, error) {
	workDir, err := absolute(".")
	if err != nil {
		return nil, fmt.Errorf("find the working directory: %w", err)
	}
	s := &Sandbox{isConfined: true, builder: newBuilder(ctx, builder)}
	s.addWorkTree(workDir)
	isTop := workDir == filepath.Dir(workDir) // as in many containers
	if len(s.reach) == 0 && !isTop {
		s.reach = append(s.reach, workDir)
	}
	for _, path := range paths {
		s.add(workDir, path)
	}
	return s, nil
}

// add adds a path that the user has named. A pull request can replace a part of this path by a link.
// So add does not follow links that are in a work tree, or that the Sandbox already reaches.
func (s *Sandbox) add(workDir, name string) {
	separator := string(filepath.Separator)
	resolved, rest := workDir, filepath.FromSlash(name)
	if filepath.IsAbs(rest) {
		volume := filepath.VolumeName(rest)
		resolved, rest = volume+separator, rest[len(volume):]
	}
	for part := range strings.SplitSeq(rest, separator) {
		parent := resolved
		resolved = filepath.Join(parent, part)
		if _, err := os.Readlink(resolved); err != nil {
			continue
		}
		s.addWorkTree(parent)
		if _, _, err := s.find(parent); err == nil {
			return
		}
		target, err := filepath.EvalSymlinks(resolved)
		if err != nil { // such as /dev/stdin for a pipe
			s.named = append(s.named, name)
			return
		}
		resolved = target
	}
	s.named = append(s.named, name)
	s.reach = append(s.reach, resolved)
	s.addWorkTree(resolved)
}

// addWorkTree adds the Git work tree that contains a path, if there is one.
func (s *Sandbox) addWorkTree(path string) {
	if top := workTreeOf(path); top != "" {
		s.reach = append(s.reach, top)
	}
}

// WorkTree returns the top of the Git work tree that has the working directory. That is the nearest
// directory with an entry .git, which no commit can contain.
func WorkTree() (string, error) {
	workDir, err := absolute(".")
	if err != nil {
		return "", fmt.Errorf("find the working directory: %w", err)
	}
	top := workTreeOf(workDir)
	if top == "" {
		return "", errors.New("the working directory is not in a Git work tree")
	}
	return top, nil
}

// workTreeOf returns the top of the Git work tree that contains an absolute path, or "".
func workTreeOf(path string) string {
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
	}
	return ""
}

// Unconfined returns a Sandbox that reads any path, and builds kustomizations in the child process of s.
func (s *Sandbox) Unconfined() *Sandbox {
	if s == nil {
		return nil
	}
	return &Sandbox{builder: s.builder}
}

// Close ends the child process, if it runs.
func (s *Sandbox) Close() { s.builder.close() }

// Begin records that the work on a file or an object begins. If the run exceeds a limit, its last message
// names the inputs whose work has not ended, or else the last one.
func (s *Sandbox) Begin(input string) (end func()) {
	if s == nil || s.OnWork == nil {
		return func() {}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inWork = append(s.inWork, input)
	s.OnWork(s.inWork)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		i := slices.Index(s.inWork, input)
		s.inWork = slices.Delete(s.inWork, i, i+1)
		if len(s.inWork) > 0 {
			s.OnWork(s.inWork)
		}
	}
}

// trusts reports whether a path needs no check.
func (s *Sandbox) trusts(name string) bool {
	return s == nil || !s.isConfined || slices.Contains(s.named, name)
}

// Check returns an error if a path leads out of the Sandbox. The path does not have to exist.
func (s *Sandbox) Check(name string) error {
	if s.trusts(name) {
		return nil
	}
	if _, _, err := s.find(name); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// Stat is like os.Stat.
func (s *Sandbox) Stat(name string) (fs.FileInfo, error) {
	if err := s.Check(name); err != nil {
		return nil, err
	}
	return os.Stat(name)
}

// ReadFile is like the function [ReadFile]. Only a file that the user has named can be a pipe or a device.
func (s *Sandbox) ReadFile(name string) ([]byte, error) {
	defer s.Begin(name)()
	if s.trusts(name) {
		return ReadFile(name)
	}
	info, err := s.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s: %w", name, errNotRegular)
	}
	root, inside, err := s.find(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if inside == "." { // a link to a named file
		root, inside = filepath.Split(root)
	}
	file, err := os.OpenInRoot(root, inside)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return readAndClose(name, file)
}

// find returns the entry of s.reach to which a path leads, and the rest of the way.
func (s *Sandbox) find(name string) (root, inside string, err error) {
	path, err := withoutLinks(name)
	if err != nil {
		return "", "", err
	}
	isGit := func(part string) bool { return strings.EqualFold(part, ".git") }
	problem := errOutside
	for _, root := range s.reach {
		inside, err := filepath.Rel(root, path)
		if err != nil || !filepath.IsLocal(inside) {
			continue
		}
		if !slices.ContainsFunc(strings.Split(inside, string(filepath.Separator)), isGit) {
			return root, inside, nil
		}
		problem = errInGit
	}
	return "", "", problem
}

// Walk calls visit for each YAML and JSON file in a directory and its subdirectories, in order of their
// paths. It skips a subdirectory if its name begins with a dot, or if enter returns false for it. It
// follows links to directories last, and enters each directory only once. The error names each entry
// that cannot be read, such as a pipe or a link that leads out of the Sandbox; for a link to a
// directory and for a directory that is too deep, it is a *SkippedError.
func (s *Sandbox) Walk(dir string, enter func(dir string) bool, visit func(file string)) error {
	if err := s.Check(dir); err != nil {
		return err
	}
	w := &walker{sandbox: s, enter: enter, visit: visit, entered: map[string]bool{}}
	w.walk(dir, true)
	for i := 0; i < len(w.links); i++ { // walk adds more
		w.walk(w.links[i], false)
	}
	return errors.Join(w.problems...)
}

// maxDepth limits how many directories a path can have. The time to check a path for links grows with the
// square of its depth.
const maxDepth = 64

// walker is the state of Walk.
type walker struct {
	sandbox *Sandbox
	enter   func(dir string) bool
	visit   func(file string)

	entered  map[string]bool // by the paths without links
	links    []string        // to directories
	problems []error
}

func (w *walker) walk(dir string, isFirst bool) {
	resolved, err := withoutLinks(dir)
	if err != nil {
		w.problems = append(w.problems, err)
		return
	}
	if w.entered[resolved] || !isFirst && !w.enter(dir) {
		return
	}
	w.entered[resolved] = true
	if w.sandbox.Check(dir) != nil { // such as the output of a build tool
		w.problems = append(w.problems, &SkippedError{
			Path: dir, Reason: "the link leads out of the Git work tree, or into .git",
			Remedy: "Name its target on the command line.",
		})
		return
	}
	if strings.Count(resolved, string(filepath.Separator)) > maxDepth {
		w.problems = append(w.problems, &SkippedError{
			Path: dir, Reason: fmt.Sprintf("the directory is deeper than the limit of %d levels", maxDepth),
			Remedy: "Move its files up, or name them on the command line.",
		})
		return
	}
	entries, err := os.ReadDir(dir)
	w.problems = append(w.problems, err)
	for _, entry := range entries {
		w.handle(filepath.Join(dir, entry.Name()), entry)
	}
}

func (w *walker) handle(path string, entry fs.DirEntry) {
	target, err := os.Stat(path)
	isDir := err == nil && target.IsDir()
	switch {
	case isDir && strings.HasPrefix(entry.Name(), "."):
	case entry.IsDir():
		w.walk(path, false)
	case isDir:
		w.links = append(w.links, path)
	case !isManifestFile(path):
	case w.sandbox.Check(path) != nil:
		w.problems = append(w.problems, w.sandbox.Check(path))
	case err != nil:
		w.problems = append(w.problems, err)
	case !target.Mode().IsRegular():
		w.problems = append(w.problems, fmt.Errorf("%s: %w", path, errNotRegular))
	default:
		w.visit(path)
	}
}

func isManifestFile(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// absolute is like filepath.Abs, but it treats ".." as the operating system does: after a link, it is
// the parent of the link's target.
func absolute(path string) (string, error) {
	separator := string(filepath.Separator)
	if !filepath.IsAbs(path) {
		workDir, err := os.Getwd()
		if err == nil {
			workDir, err = filepath.EvalSymlinks(workDir)
		}
		if err != nil {
			return "", err
		}
		path = workDir + separator + path
	}
	parts := strings.Split(filepath.FromSlash(path), separator)
	for i, part := range slices.Backward(parts) {
		if part == ".." {
			parent, err := filepath.EvalSymlinks(strings.Join(parts[:i+1], separator))
			if isAbsent(err) {
				break
			} else if err != nil {
				return "", err
			}
			return filepath.Join(parent, filepath.Join(parts[i+1:]...)), nil
		}
	}
	return filepath.Clean(path), nil
}

// withoutLinks is like filepath.EvalSymlinks, but the result is absolute, and its last parts do not have
// to exist.
func withoutLinks(path string) (string, error) {
	path, err := absolute(path)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(path)
	if !isAbsent(err) || path == filepath.Dir(path) {
		return resolved, err
	}
	parent, err := withoutLinks(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	resolved = filepath.Join(parent, filepath.Base(path))
	if _, err := os.Readlink(resolved); err == nil {
		return "", errBrokenLink
	}
	return resolved, nil
}

// isAbsent reports whether an error proves that a path does not exist. After another error, such as that about
// a long name, the path can still be a link.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
