package container

import (
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// agentFiles holds the source of the agent. In a release, it also holds the compiled agents, as
// agent/linux-ARCH.
//
//go:embed agent wire
var agentFiles embed.FS

// agentFor returns the agent's executable for an architecture, such as arm64. If it is not
// embedded, agentFor compiles it, and keeps it in the user's cache directory.
func (e *Engine) agentFor(ctx context.Context, arch string) ([]byte, error) {
	if program, err := agentFiles.ReadFile("agent/linux-" + arch); err == nil {
		return program, nil
	}
	cache, noCache := os.UserCacheDir()
	cached := filepath.Join(cache, "gatehouse", "agent", agentVersion()+"-"+arch)
	if program, err := os.ReadFile(cached); noCache == nil && err == nil {
		return program, nil
	}
	e.progress("compiling Gatehouse's helper program for containers; later runs reuse it")
	program, err := compileAgent(ctx, arch)
	if err != nil {
		return nil, fmt.Errorf("compile Gatehouse's helper program for containers: %w: "+
			"install Go, or use a release of Gatehouse", err)
	}
	if noCache == nil { // if the write fails, the next run compiles the agent again
		_ = reports.WriteBelow(filepath.Dir(cached), filepath.Base(cached), 0o600, func(w io.Writer) error {
			_, err := w.Write(program)
			return err
		})
	}
	return program, nil
}

// agentVersion returns a hash of the agent's source, which names the compiled agent in the cache.
func agentVersion() string {
	hash := sha256.New()
	names, _ := fs.Glob(agentFiles, "*/*.go") // the pattern is valid
	for _, name := range names {
		source, _ := agentFiles.ReadFile(name) // it exists
		hash.Write(source)
	}
	return fmt.Sprintf("%.12x", hash.Sum(nil))
}

func compileAgent(ctx context.Context, arch string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "gatehouse-agent-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	module := fmt.Appendf(nil, "module %s\n\ngo 1.27.0\n", reflect.TypeFor[Engine]().PkgPath())
	if err := errors.Join(os.CopyFS(dir, agentFiles), os.WriteFile(dir+"/go.mod", module, 0o600)); err != nil {
		return nil, err
	}
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "program", "./agent")
	build.Dir = dir
	build.Env = append(build.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=-mod=mod")
	if _, err := outputOf(build); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(dir, "program"))
}
