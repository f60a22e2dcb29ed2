package main

import (
	"context"
	"fmt"
	"os"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// builderArgument is the hidden argument with which gatehouse starts itself as a child process that
// builds kustomizations.
const builderArgument = "kustomize-worker"

// serveBuilds is the main function of the child process that builds kustomizations. It returns the
// exit status.
func serveBuilds() int {
	if err := source.ServeBuilds(); err != nil {
		fmt.Fprintln(os.Stderr, "gatehouse:", err)
		return exitEnvironment
	}
	return 0
}

// newSandbox returns the Sandbox through which a command reads files. It allows only the Git work
// tree (or else the working directory) and paths, the files and directories on the command line.
func newSandbox(ctx context.Context, paths ...string) (*source.Sandbox, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	return source.NewSandbox(ctx, []string{executable, builderArgument}, paths...)
}

// checkPath returns an error if path leads out of the Git work tree through a symbolic link, which
// an untrusted pull request could have added. An empty path is valid. name is the flag or argument
// to mention in the error.
func checkPath(ctx context.Context, name, path string) error {
	if path == "" {
		return nil
	}
	sandbox, err := newSandbox(ctx, path)
	if err != nil {
		return err
	}
	defer sandbox.Close()
	if err := sandbox.Check(path); err != nil {
		return usageError("%s: %w", name, err)
	}
	return nil
}

// readManifests returns the objects in the given files, directories and kustomizations.
func readManifests(ctx context.Context, paths []string) ([]manifest.Object, error) {
	sandbox, err := newSandbox(ctx, paths...)
	if err != nil {
		return nil, err
	}
	defer sandbox.Close()
	objects, err := sandbox.Read(nil, paths...)
	if err != nil {
		return nil, usageError("load objects: %w", err)
	}
	return objects, nil
}
