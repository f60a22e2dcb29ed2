package deploy

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// bubblewrap returns the bwrap command line to put before a command, so that the command sees the
// volumes at their mount paths in the container. root is the local directory that holds the
// volumes. The command sees all other files of this machine as they are, except those in hiddenDir.
func bubblewrap(mounts []pod.Mount, root, workDir, hiddenDir string) ([]string, error) {
	program, err := exec.LookPath("bwrap")
	if err != nil {
		return nil, errors.New("--container-paths needs Linux and the program bwrap: install the package bubblewrap")
	}
	var targets, binds []string
	if isDir(hiddenDir) {
		binds = []string{"--tmpfs", withoutLinks(hiddenDir)}
	}
	for _, m := range mounts {
		if m.Files == nil && isDir(m.Path) { // such as /tmp, which may have the program
			continue
		}
		targets = append(targets, withoutLinks(m.Path))
		binds = append(binds, "--bind", filepath.Join(root, m.Path), withoutLinks(m.Path))
	}
	return slices.Concat([]string{program}, expose("/", targets), binds, []string{"--chdir", workDir, "--"}), nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// withoutLinks resolves the links in the part of a path that exists, such as /var/run.
func withoutLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return filepath.Join(withoutLinks(filepath.Dir(path)), filepath.Base(path))
}

// expose returns the bwrap arguments that make the entries of a local directory visible to the
// command. targets are the mount paths of the volumes. Their parent directories are recreated
// instead of bound, because ordinary users cannot create mount points in directories such as /etc.
func expose(dir string, targets []string) (args []string) {
	entries, _ := os.ReadDir(dir) // the command cannot read it either
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		link, linkErr := os.Readlink(path)
		isInside := func(target string) bool { return strings.HasPrefix(target, path+"/") }
		switch {
		case slices.Contains(targets, path):
		case linkErr == nil:
			args = append(args, "--symlink", link, path)
		case slices.ContainsFunc(targets, isInside):
			args = slices.Concat(args, []string{"--dir", path}, expose(path, targets))
		default:
			args = append(args, "--dev-bind-try", path, path)
		}
	}
	return args
}
