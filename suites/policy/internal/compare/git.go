package compare

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/tables"
)

// gitPrefix marks a side as a path in a revision of the Git repository that has the working directory.
const gitPrefix = "git:"

// scanRevision reads the files of "REF:PATH" as tables.Scan reads those on a disk. It follows no links.
func scanRevision(ctx context.Context, side string) (tables.Files, error) {
	ref, root, _ := strings.Cut(side, ":")
	if ref == "" || root == "" {
		return tables.Files{}, fmt.Errorf("%s%s: want git:REF:PATH, such as git:origin/main:config/crd", gitPrefix, side)
	}
	list, err := git(ctx, "ls-tree", "-r", "-z", "--end-of-options", ref, root)
	if err != nil {
		return tables.Files{}, fmt.Errorf("%s%s: %w", gitPrefix, side, err)
	}
	if len(list) == 0 {
		return tables.Files{}, fmt.Errorf("%s%s: the revision has no such path", gitPrefix, side)
	}
	var sources []tables.Source
	var skipped []*manifest.SkippedError
	for entry := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		description, file, _ := strings.Cut(entry, "\t")
		fields, name := strings.Fields(description), ref+":"+file // the mode, the type and the id
		switch {
		case isIgnored(strings.TrimPrefix(file, path.Clean(root))):
		case !strings.HasPrefix(fields[0], "100"):
			skipped = append(skipped, &manifest.SkippedError{
				Path: name, Reason: "it is a link or a submodule", Remedy: "Check out the revision, and name its directory.",
			})
		case slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(file)):
			data, err := git(ctx, "cat-file", "blob", fields[2])
			if err != nil {
				return tables.Files{}, fmt.Errorf("%s: %w", name, err)
			}
			sources = append(sources, tables.Source{Name: name, Data: data})
		}
	}
	files := tables.ScanData(sources)
	files.Skipped = skipped
	return files, nil
}

// isIgnored reports whether a file is in a subdirectory that is not read.
func isIgnored(file string) bool {
	return slices.ContainsFunc(strings.Split(path.Dir(file), "/"), func(dir string) bool {
		return dir != "." && (strings.HasPrefix(dir, ".") || !tables.IsRead(dir))
	})
}

// git runs git, and returns its output.
func git(ctx context.Context, args ...string) ([]byte, error) {
	top, err := manifest.WorkTree()
	if err != nil {
		return nil, err
	}
	// Git must not search for the repository. A commit can make a directory look like a bare one, whose
	// configuration names programs.
	options := []string{"--git-dir=" + filepath.Join(top, ".git"), "--work-tree=" + top, "--literal-pathspecs"}
	command := exec.CommandContext(ctx, "git", append(options, args...)...)
	// A partial clone would fetch a missing object. Older versions of git know only the second variable.
	command.Env = append(command.Environ(), "GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=")
	var problems bytes.Buffer
	command.Stderr = &problems
	stdout, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	output, readErr := manifest.ReadAll(stdout, manifest.MaxFile)
	stdout.Close() // git ends if it has more
	if err := command.Wait(); err != nil && readErr == nil {
		return nil, errors.New(cmp.Or(strings.TrimSpace(problems.String()), err.Error()))
	}
	return output, readErr
}
