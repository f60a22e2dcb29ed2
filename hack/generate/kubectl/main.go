// Command kubectl records the output of kubectl with a real kube-apiserver in the files of
// fakeapi/testdata/kubectl. `go generate` runs it in the directory fakeapi. Arguments select files;
// the default is all files.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"

	"github.com/gatehouse-dev/gatehouse/hack/generate/internal/console"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// sessions is the pattern of the files, relative to the directory fakeapi.
const sessions = "testdata/kubectl/*.txt"

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "kubectl:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, files []string) (err error) {
	if len(files) == 0 {
		if files, err = filepath.Glob(sessions); err != nil {
			return err
		}
	}
	recorded, err := record(ctx, files)
	if err != nil {
		return err
	}
	for file, data := range recorded {
		if err := os.WriteFile(file, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// record runs the commands with a real server and returns the files with their output.
func record(ctx context.Context, files []string) (_ map[string][]byte, err error) {
	kubectl, err := console.FindKubectl(ctx)
	if err != nil {
		return nil, err
	}
	oracle, err := target.Open(ctx, target.Options{Name: target.Envtest})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, oracle.Stop()) }()
	recorded := map[string][]byte{}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		session, err := console.Parse(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		player := console.Player{Kubectl: kubectl, Config: oracle.RESTConfig(), Directory: filepath.Dir(file)}
		outputs, err := player.Play(ctx, session)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for i, output := range outputs {
			session.Commands[i].Output = output
		}
		recorded[file] = session.Bytes()
	}
	return recorded, nil
}
