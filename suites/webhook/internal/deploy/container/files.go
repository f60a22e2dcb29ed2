package container

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path"
	"runtime"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// This file copies files into a container before it starts.

// varRun contains the token of the service account.
const varRun = "/var/run/"

// addFiles copies the files of archiveFor into the container. In the images of Debian and Ubuntu,
// varRun is an absolute link to /run, and podman 5.8.7 rejects an entry below such a link.
func (c *Container) addFiles(ctx context.Context, o Options) error {
	err := c.copyIn(ctx, c.engine.archiveFor(o, varRun))
	if err != nil && ctx.Err() == nil && c.copyIn(ctx, c.engine.archiveFor(o, "/run/")) == nil {
		return nil
	}
	return err
}

// copyIn unpacks a tar archive in the container.
func (c *Container) copyIn(ctx context.Context, archive io.Reader) error {
	group, err := process.NewGroup("container")
	if err != nil {
		return err
	}
	cp := exec.Command(c.engine.program, "cp", "-", c.name+":/")
	cp.Stdin = archive
	if runtime.GOOS == "linux" { // podman leaves a copy there; on macOS, it finds its machine by this variable
		cp.Env = append(os.Environ(), "TMPDIR="+group.Dir)
	}
	return errors.Join(runIn(ctx, group, cp), group.Close())
}

// archiveFor returns a tar archive with the files that a container needs before it starts: the
// agent, the mount points, the working directory, and /etc/resolv.conf. The paths below varRun are
// moved to runDir. No name server answers in the container.
func (e *Engine) archiveFor(o Options, runDir string) io.Reader {
	var buffer bytes.Buffer
	archive := tar.NewWriter(&buffer)
	add := func(path string, mode int64, content []byte) { // the engine rejects an archive that has an error
		if rest, isBelow := strings.CutPrefix(path, varRun); isBelow {
			path = runDir + rest
		}
		_ = archive.WriteHeader(&tar.Header{Name: path[1:], Mode: mode, Size: int64(len(content))})
		_, _ = archive.Write(content)
	}
	if e.isPodman { // unlike docker and a kubelet, it provides none to a container without a network
		add("/etc/resolv.conf", 0o644, []byte("nameserver 127.0.0.1\n"))
	}
	for _, dir := range o.Dirs { // runc gives a tmpfs the mode of the directory below it
		add(dir+"/", 0o1777, nil)
	}
	for _, file := range o.Files {
		add(file, 0o777, nil)
	}
	if o.WorkingDir != "" { // an entry for the directory itself would change its owner
		add(path.Join("/", o.WorkingDir, ".gatehouse"), 0o444, nil)
	}
	add(agentPath, 0o555, o.Image.agent)
	_ = archive.Close()
	return &buffer
}
