// Package container runs programs from images, with the command line of docker or podman.
//
// The "engine" is docker or podman. The "agent" is a small program of Gatehouse that runs as
// process 1 in each container, and starts the webhook's program there.
//
// A container has no network and mounts no files of the host. The agent transfers all data over
// standard input and output. A malicious image can control the agent, so all reads from it have a
// size limit and a timeout.
//
// Call [FindEngine], [Engine.Image], [Engine.Start] and [Container.Run].
//
// The isolation has limits. The engine adds what its own settings say, such as /etc/hosts, and the
// manifests can name any image that it already has. An image that makes the engine's daemon hang
// can keep its container. Unlike in a pod, the program is not process 1, so SIGTERM ends it even if
// it has no signal handler.
package container

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
)

// EngineVariable is the environment variable that names the container engine's executable.
// gatehouse.yaml has no such setting, because an untrusted file must not choose a program to run.
const EngineVariable = "GATEHOUSE_ENGINE"

// commandTimeout is the timeout of each docker or podman command, except a pull.
const commandTimeout = 2 * time.Minute

// Engine is docker or podman.
type Engine struct {
	// LimitsMemory and LimitsProcesses say which limits the engine can enforce on this machine.
	LimitsMemory, LimitsProcesses bool

	program  string
	isPodman bool
	// isRemote means that podman is only the client of a service, as on macOS and Windows.
	isRemote bool
	progress func(line string)
}

// FindEngine returns the engine that EngineVariable names, else docker if its daemon answers, else podman.
// progress gets the lines that the user should see during a long wait.
func FindEngine(ctx context.Context, progress func(line string)) (*Engine, error) {
	programs := []string{"docker", "podman"}
	if named := os.Getenv(EngineVariable); named != "" {
		programs = []string{named}
	}
	var errs []error
	for _, program := range programs {
		e := &Engine{program: program, progress: progress}
		err := e.readInfo(ctx)
		if err == nil {
			return e, nil
		}
		errs = append(errs, fmt.Errorf("  %s: %w", program, err))
	}
	return nil, fmt.Errorf("found no container engine that works: install docker or podman, start its daemon or "+
		"machine, or set %s to its program:\n%w", EngineVariable, errors.Join(errs...))
}

func (e *Engine) readInfo(ctx context.Context) error {
	var info struct {
		MemoryLimit, PidsLimit bool
		ServerErrors           []string
		Host                   *struct { // only podman has it
			CgroupControllers []string
			ServiceIsRemote   bool
		}
	}
	if err := e.query(ctx, &info, "info", "--format={{json .}}"); err != nil {
		return err
	}
	if len(info.ServerErrors) > 0 {
		return errors.New(info.ServerErrors[0])
	}
	e.LimitsMemory, e.LimitsProcesses, e.isPodman = info.MemoryLimit, info.PidsLimit, info.Host != nil
	if e.isPodman {
		e.LimitsMemory = slices.Contains(info.Host.CgroupControllers, "memory")
		e.LimitsProcesses = slices.Contains(info.Host.CgroupControllers, "pids")
		e.isRemote = info.Host.ServiceIsRemote
	}
	return nil
}

// query runs a command of the engine, and decodes its output.
func (e *Engine) query(ctx context.Context, into any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	output, err := outputOf(exec.CommandContext(ctx, e.program, args...))
	if err != nil {
		return err
	}
	return json.Unmarshal(output, into)
}

// outputOf runs a command and returns its standard output. If the command fails, the error is its
// standard error, if it printed any.
func outputOf(cmd *exec.Cmd) ([]byte, error) {
	cmd.WaitDelay = time.Second
	output, err := cmd.Output()
	if exit, hasRun := errors.AsType[*exec.ExitError](err); hasRun && len(exit.Stderr) > 0 {
		return nil, errors.New(strings.TrimSpace(string(exit.Stderr)))
	}
	return output, err
}

// Image describes a local image, as "docker image inspect" reports it.
type Image struct {
	ID, OS, Architecture string
	Config               struct {
		Entrypoint, Cmd, Env []string
		User, WorkingDir     string
	}

	agent []byte
}

// Image returns an image. If the engine lacks it, Image pulls it, unless the policy is Never.
func (e *Engine) Image(ctx context.Context, name string, policy corev1.PullPolicy) (*Image, error) {
	full, err := FullName(name)
	if err != nil {
		return nil, err
	}
	var found [1]Image
	if err := e.query(ctx, &found, "image", "inspect", "--", name); err != nil {
		if policy == corev1.PullNever {
			return nil, fmt.Errorf("the image %s is absent, and imagePullPolicy is Never: build or load it: %w",
				name, err)
		}
		if err := e.pull(ctx, full); err != nil {
			return nil, fmt.Errorf("cannot pull the image %s: check its name, log in with %q, or build it: %w",
				name, filepath.Base(e.program)+" login", err)
		}
		if err := e.query(ctx, &found, "image", "inspect", "--", full); err != nil {
			return nil, fmt.Errorf("inspect the image %s: %w", name, err)
		}
	}
	image := &found[0]
	if err := image.check(); err != nil {
		return nil, fmt.Errorf("cannot run the image %s: %w", name, err)
	}
	image.agent, err = e.agentFor(ctx, image.Architecture)
	return image, err
}

// FullName returns the name of an image with its registry, as a kubelet understands it.
func FullName(name string) (string, error) {
	// With these prefixes, podman reads files of this machine.
	transports := []string{
		"atomic", "containers-storage", "dir", "docker", "docker-archive", "docker-daemon", "oci", "oci-archive",
		"ostree", "sif", "tarball",
	}
	prefix, _, hasColon := strings.Cut(name, ":")
	parsed, err := reference.ParseDockerRef(name)
	if err != nil || (hasColon && slices.Contains(transports, prefix)) {
		return "", fmt.Errorf("image: got %q, want a name in a registry, such as registry.example/shop/webhook:v1", name)
	}
	return parsed.String(), nil
}

func (i *Image) check() error {
	if i.OS != "linux" || !slices.Contains([]string{"amd64", "arm64"}, i.Architecture) {
		return fmt.Errorf("it is for %s/%s: use one for linux/amd64 or linux/arm64", i.OS, i.Architecture)
	}
	for _, variable := range i.Config.Env {
		if !strings.Contains(variable, "=") { // an engine may take the value from this machine
			return fmt.Errorf("its variable %q has no value: build it with NAME=VALUE", variable)
		}
	}
	return nil
}

// pull pulls an image, and shows what the engine prints.
func (e *Engine) pull(ctx context.Context, name string) error {
	const timeout = 30 * time.Minute
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	e.progress("pulling " + name)
	reader, writer := io.Pipe()
	defer reader.Close()
	cmd := exec.CommandContext(ctx, e.program, "pull", "--", name)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = writer, writer, time.Second
	go func() { writer.CloseWithError(cmd.Run()) }() // cancel ends it
	lines, last := bufio.NewScanner(reader), ""
	for lines.Scan() {
		last = lines.Text()
		e.progress("  " + last)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%s (%w)", last, err)
	}
	return nil
}
