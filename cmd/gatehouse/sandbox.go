package main

import (
	"context"
	"fmt"
	"os"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// builderArgument makes the program build kustomizations for its parent.
const builderArgument = "kustomize-worker"

// serveBuilds is the main function of the process with builderArgument. It returns the exit status.
func serveBuilds() int {
	if err := source.ServeBuilds(); err != nil {
		fmt.Fprintln(os.Stderr, "gatehouse:", err)
		return exitEnvironment
	}
	return 0
}

// newSandbox returns the reader of a command's files. paths are the files and directories on its command line.
func newSandbox(ctx context.Context, paths ...string) (*source.Sandbox, error) {
	executable, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	return source.NewSandbox(ctx, []string{executable, builderArgument}, paths...)
}

// checkPath returns an error if a pull request can have redirected a path in a flag: a
// link in the work tree must stay there. The path may be empty. name is that of the flag or the argument.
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

// readManifests returns the objects in the paths of a flag.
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
