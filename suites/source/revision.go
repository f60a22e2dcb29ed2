package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing/fstest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Revision returns a Sandbox whose methods Stat, ReadFile and Walk see the manifests below a path in a revision,
// and the name that the path has there. The path is relative to the working directory, whose Git repository has the
// revision. Links and submodules are skipped.
func Revision(ctx context.Context, ref, path string) (_ *Sandbox, name string, _ error) {
	list, err := git(ctx, "ls-tree", "-r", "-z", "--full-name", "--end-of-options", ref, path)
	if err != nil {
		return nil, "", err
	}
	if len(list) == 0 {
		return nil, "", errors.New("the revision has no such path")
	}
	top, topErr := workTree()
	whole, wholeErr := absolute(path)
	inside, err := filepath.Rel(top, whole)
	if err := cmp.Or(topErr, wholeErr, err); err != nil {
		return nil, "", err
	}
	prefix := ref + ":"
	if inside == "." { // the top needs a name too
		prefix += "./"
	}
	files := fstest.MapFS{}
	for entry := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		description, file, _ := strings.Cut(entry, "\t")
		fields := strings.Fields(description)
		mode, id, content := fields[0], fields[2], &fstest.MapFile{}
		if !strings.HasPrefix(mode, "100") {
			content.Mode = fs.ModeIrregular
		} else if manifest.HasExtension(file) {
			if content.Data, err = git(ctx, "cat-file", "blob", id); err != nil {
				return nil, "", fmt.Errorf("%s: %w", file, err)
			}
		}
		files[prefix+file] = content
	}
	return &Sandbox{revision: files}, ref + ":" + inside, nil
}

// git runs git, and returns its output.
func git(ctx context.Context, args ...string) ([]byte, error) {
	top, err := workTree()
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
