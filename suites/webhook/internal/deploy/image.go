package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// This file runs the program from its image.

// Images are the images of a container and of its init containers.
type Images struct {
	Engine *container.Engine
	// ByName maps each image name, as the manifests write it, to the image.
	ByName map[string]*container.Image
}

// CheckForImage returns an error if the manifests do not let a container run from its image.
func CheckForImage(c pod.Container, run config.Run) error {
	if c.Port == 0 && run.Port == 0 {
		return errors.New("the manifests do not say on which port the webhook listens: add its Service, or set run.port")
	}
	for _, each := range c.WithInit() {
		_, err := container.FullName(each.Image.Name)
		for _, m := range each.Mounts {
			err = cmp.Or(err, container.CheckPath(m.Path))
		}
		if err != nil {
			return fmt.Errorf("the container %s: %w", each.Name, err)
		}
	}
	return nil
}

// FindImages finds docker or podman, and pulls the missing images of a container and of its init
// containers. progress receives the output of the pulls.
func FindImages(ctx context.Context, c pod.Container, progress func(line string)) (*Images, error) {
	engine, err := container.FindEngine(ctx, progress)
	if err != nil {
		return nil, err
	}
	images := &Images{Engine: engine, ByName: map[string]*container.Image{}}
	for _, each := range c.WithInit() {
		if images.ByName[each.Image.Name], err = engine.Image(ctx, each.Image.Name, each.Image.PullPolicy); err != nil {
			return nil, err
		}
	}
	return images, nil
}

// imageCertDir is ${certDir} in a container.
const imageCertDir = "/.gatehouse-certs"

// imageHost runs the init containers and the container of a pod, one after the other.
type imageHost struct {
	command   Command
	current   *container.Container // or nil
	unmount   func()
	emptyDirs emptyDirs
}

func (h *imageHost) prepare(ctx context.Context) error {
	for _, port := range h.command.Container.Ports {
		h.command.ports[port] = h.command.portFor(port)
	}
	for _, c := range h.command.Container.Init {
		err := errors.Join(h.runInit(ctx, c), h.close())
		h.current = nil
		if errors.As(err, new(*InitError)) { // the error already names the container
			return err
		} else if err != nil {
			return fmt.Errorf("the init container %s: %w", c.Name, err)
		}
	}
	if err := h.create(ctx, h.command.Container); err != nil {
		return err
	}
	return h.writeCertificate(ctx)
}

// InitError is the error of an init container that failed, or did not end in time.
type InitError StartError

func (e *InitError) Error() string { return (*StartError)(e).Error() }

// runInit runs an init container to completion, and saves the files that it wrote to emptyDir
// volumes for the later containers.
func (h *imageHost) runInit(ctx context.Context, c pod.Container) error {
	if err := h.create(ctx, c); err != nil {
		return err
	}
	p, err := h.run(ctx, c)
	if err != nil {
		return err
	}
	timeout := h.command.Run.ReadyTimeout()
	select {
	case <-p.Done():
	case <-time.After(timeout):
	case <-ctx.Done():
		return ctx.Err()
	}
	if exit := p.Exit(); !errors.Is(exit, process.ErrSucceeded) {
		err := cmp.Or(exit, fmt.Errorf("it does not end within %s (run.ready.timeout)", timeout))
		return &InitError{
			Err: fmt.Errorf("the init container %s: %w", c.Name, err), Output: p.Output(), HasEnded: exit != nil,
		}
	}
	return h.emptyDirs.save(ctx, h.current, c.Mounts)
}

// create starts a container in which only Gatehouse's agent runs, and copies into it the emptyDir
// files that earlier init containers wrote.
func (h *imageHost) create(ctx context.Context, c pod.Container) (err error) {
	image := h.command.Images.ByName[c.Image.Name]
	o := container.Options{
		Image: image, Hostname: c.Image.Hostname, User: c.Image.UserFor(image.Config.User), Groups: c.Image.Groups,
		Dirs: []string{imageCertDir}, WorkingDir: cmp.Or(c.Image.WorkingDir, image.Config.WorkingDir),
		APIServer: h.command.APIServer,
	}
	var entries []wire.Entry
	for _, m := range c.Mounts {
		own := h.emptyDirs.entriesFor(m)
		isFile := len(own) == 1 && own[0].Path == m.Path && own[0].Mode.IsRegular()
		if m.Files != nil {
			_, isFile = m.Files(ctx)[m.SubPath]
		}
		if isFile {
			o.Files = append(o.Files, m.Path)
		} else {
			o.Dirs = append(o.Dirs, m.Path)
		}
		entries = append(entries, own...)
	}
	if h.current, err = h.command.Images.Engine.Start(ctx, o); err != nil {
		return fmt.Errorf("the container engine cannot run the image %s (linux/%s): check that the image runs without "+
			"Gatehouse, or set %s to another engine: %w",
			c.Image.Name, image.Architecture, container.EngineVariable, err)
	}
	return h.current.WriteEntries(ctx, entries)
}

func (h *imageHost) start(ctx context.Context) (program, bool, error) {
	c, run := h.command.Container, h.command.Run
	values := map[string]string{"certDir": imageCertDir, "port": strconv.Itoa(h.command.portFor(c.Port))}
	if run.Args != nil {
		c.Args = []string{}
	}
	for _, word := range run.Args {
		c.Args = append(c.Args, config.Expand(word, values))
	}
	for name, value := range run.Env {
		c.Env = append(slices.Clip(c.Env), pod.Variable{Name: name, Value: config.Expand(value, values)})
	}
	if h.command.OnStart != nil {
		h.command.OnStart(h.programOf(c).Command)
	}
	p, err := h.run(ctx, c)
	if err != nil {
		return nil, false, err
	}
	return p, p.IsGo, nil
}

// run writes the volumes, and starts the program of the current container.
func (h *imageHost) run(ctx context.Context, c pod.Container) (p *container.Process, err error) {
	h.unmount()
	if h.unmount, err = mountVolumes(ctx, c.Mounts, h.current.WriteVolume); err != nil {
		return nil, fmt.Errorf("write the volumes: %w", err)
	}
	program := h.programOf(c)
	if len(program.Command) == 0 {
		return nil, fmt.Errorf("the image %s has no entry point: set command in its container", c.Image.Name)
	}
	if p, err = h.current.Run(ctx, program); err != nil {
		return nil, fmt.Errorf("the image %s cannot start its program: %w: check that the image and the manifests "+
			"have the same version", c.Image.Name, err)
	}
	return p, nil
}

// programOf combines the settings of a container with those of its image, as a kubelet and its runtime do.
func (h *imageHost) programOf(c pod.Container) wire.Program {
	image := h.command.Images.ByName[c.Image.Name].Config
	if len(c.Command) == 0 && c.Args == nil {
		c.Args = image.Cmd
	}
	if len(c.Command) == 0 {
		c.Command = image.Entrypoint
	}
	env := append(slices.Clone(image.Env), "KUBERNETES_SERVICE_HOST=127.0.0.1",
		"KUBERNETES_SERVICE_PORT="+wire.APIPort, "KUBERNETES_SERVICE_PORT_HTTPS="+wire.APIPort)
	for _, variable := range c.Env {
		env = append(env, variable.Name+"="+variable.Value)
	}
	dir := cmp.Or(c.Image.WorkingDir, image.WorkingDir, "/")
	return wire.Program{Command: slices.Concat(c.Command, c.Args), Env: env, Dir: dir}
}

func (h *imageHost) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return h.current.Dial(ctx, network, address)
}

func (h *imageHost) writeCertificate(ctx context.Context) error {
	files, err := CertificateFiles(h.command.Authority, h.command.ServerNames)
	if err != nil {
		return err
	}
	return h.current.WriteVolume(ctx, wire.Volume{Path: imageCertDir, Files: files})
}

func (h *imageHost) close() error {
	h.unmount()
	if h.current == nil {
		return nil
	}
	return h.current.Close()
}

// emptyDirs holds the files that init containers wrote to emptyDir volumes. The keys have the form
// VOLUME/PATH.
type emptyDirs map[string]wire.Entry

// below returns the sorted keys of the files that are visible in a mount, and the key of the
// mount's root, VOLUME/SUBPATH.
func (d emptyDirs) below(m pod.Mount) (paths []string, root string) {
	root = path.Join(m.Volume, m.SubPath)
	isOutside := func(name string) bool { return m.Volume == "" || !strings.HasPrefix(name+"/", root+"/") }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d)), isOutside), root
}

// entriesFor returns the entries in a mount, with their paths in the container.
func (d emptyDirs) entriesFor(m pod.Mount) (entries []wire.Entry) {
	paths, root := d.below(m)
	for _, name := range paths {
		entry := d[name]
		entry.Path = m.Path + strings.TrimPrefix(name, root)
		entries = append(entries, entry)
	}
	return entries
}

// save reads the emptyDir volumes among mounts from a container, and replaces their entries in d.
func (d emptyDirs) save(ctx context.Context, from *container.Container, mounts []pod.Mount) error {
	for _, m := range mounts {
		paths, _ := d.below(m)
		for _, name := range paths {
			delete(d, name)
		}
	}
	for _, m := range mounts {
		if m.Files != nil {
			continue
		}
		entries, err := from.ReadEntries(ctx, m.Path)
		if err != nil {
			return fmt.Errorf("read the volume %s: %w", m.Volume, err)
		}
		for _, entry := range entries {
			d[path.Join(m.Volume, m.SubPath, path.Clean("/"+entry.Path))] = entry
		}
		if d.size() > container.MaxEntryBytes {
			return fmt.Errorf("its volumes have more than %d MiB", container.MaxEntryBytes>>20)
		}
	}
	return nil
}

func (d emptyDirs) size() (bytes int) {
	const perEntry = 128
	for _, entry := range d {
		bytes += perEntry + len(entry.Path) + len(entry.Data)
	}
	return bytes
}
