package source

import (
	"cmp"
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

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Sandbox reads untrusted files, such as those of a pull request. A path in such a file, or a
// symbolic link, can reach only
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

	confinement confinement
	// reach lists the files and directories that can be read, as absolute paths with symbolic links
	// resolved.
	reach []string
	// named lists the paths that the user named, which are read without checks. It omits paths that
	// go through an untrusted symbolic link; see add.
	named   []string
	builder *builder

	mu     sync.Mutex
	inWork []string
}

// confinement says which files a Sandbox reads.
type confinement int

const (
	unconfined confinement = iota
	// withinReach allows the paths in Sandbox.reach.
	withinReach
	// withinKustomization is like withinReach, but also limits each kustomization to the files in
	// or below its own directory.
	withinKustomization
)

var (
	errOutside = errors.New("the path leads out of the Git work tree (without Git, the working directory) and the " +
		"paths on the command line: name its target on the command line, or move it")
	errInGit      = errors.New("the path leads into a directory .git, which Gatehouse never uses")
	errBrokenLink = errors.New("a link in the path leads to no file")
	errNotRegular = errors.New("not a regular file")
)

// NewSandbox returns a Sandbox for the paths that the user has named. They do not have to exist.
// builder is a command line that calls [ServeBuilds]. The Sandbox starts it for the first build, and
// kills it when ctx is done or Close is called. Without a builder, each kustomization is an error.
func NewSandbox(ctx context.Context, builder []string, paths ...string) (*Sandbox, error) {
	workDir, err := absolute(".")
	if err != nil {
		return nil, fmt.Errorf("find the working directory: %w", err)
	}
	s := &Sandbox{confinement: withinReach, builder: newBuilder(ctx, builder)}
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

// add allows reading a path that the user named. A pull request can replace a part of this path by
// a symbolic link to any file. So add does not follow links that are in a Git work tree, or in a
// directory that the Sandbox already allows.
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

// workTreeOf returns the top of the Git work tree that contains an absolute path, or "".
func workTreeOf(path string) string {
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
	}
	return ""
}

// Top returns the top of the Git work tree that contains a path, or else of the one that contains the
// working directory, or else the working directory. The result is relative to the working directory.
func Top(path string) string {
	// After an error, both are "", which is in no work tree.
	workDir, _ := filepath.Abs(".")
	path, _ = filepath.Abs(path)
	top, _ := filepath.Rel(workDir, cmp.Or(workTreeOf(path), workTreeOf(workDir), workDir))
	return cmp.Or(top, ".")
}

// Unconfined returns a Sandbox that reads any path, and builds kustomizations in the child process of s.
func (s *Sandbox) Unconfined() *Sandbox {
	if s == nil {
		return nil
	}
	return &Sandbox{builder: s.builder}
}

// ForImage returns a Sandbox for the manifests of an untrusted webhook image, which can read the
// installed objects and could leak their content. Unlike s, it does not let a kustomization read
// files outside its own directory. It uses the child process of s, which must not be nil.
func (s *Sandbox) ForImage() *Sandbox {
	if s.confinement == unconfined {
		return s
	}
	return &Sandbox{
		OnWork: s.OnWork, confinement: withinKustomization, reach: s.reach, named: s.named, builder: s.builder,
	}
}

// Close ends the child process, if it runs.
func (s *Sandbox) Close() { s.builder.close() }

// Begin tells OnWork that the work on a file or an object begins. Call end when that work is done.
// If the run exceeds its limit of CPU time or memory, the error can then name the inputs in
// progress, or else the most recent one.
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
	return s == nil || s.confinement == unconfined || slices.Contains(s.named, name)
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

// ReadFile is like manifest.ReadFile. Only a file that the user has named can be a pipe or a device.
func (s *Sandbox) ReadFile(name string) ([]byte, error) {
	defer s.Begin(name)()
	if s.trusts(name) {
		return manifest.ReadFile(name)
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
	return manifest.ReadAndClose(name, file)
}

func (s *Sandbox) isDirectory(path string) bool {
	info, err := s.Stat(path)
	return err == nil && info.IsDir()
}

// exists reports whether a directory in the Sandbox has an entry. The entry can be a link to anywhere.
func (s *Sandbox) exists(directory, name string) bool {
	_, err := os.Lstat(filepath.Join(directory, name))
	return err == nil && s.Check(directory) == nil
}

// find resolves a path, and returns the entry of s.reach that contains it and the path relative to
// that entry. It returns an error if the path is outside the Sandbox or in .git.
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
