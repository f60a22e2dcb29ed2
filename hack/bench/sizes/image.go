package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// imageFiles has the source and the manifests of a webhook for ConfigMaps.
const imageFiles = "cmd/gatehouse/testdata/image"

const (
	imageSample = `---
{apiVersion: v1, kind: ConfigMap, metadata: {name: a%[1]d}, data: {size%[1]d: "1"}}
`
	imageCase = `cases:
- name: bad
  create: {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {password: x, token: x}}
  expect: {denied: uid}
`
)

// image measures gatehouse webhook --image. The CPU time lacks that of the container.
type image struct{ gatehouse, engine string }

func (i image) check(ctx context.Context, directory string, samples int) (_ cost, err error) {
	name := fmt.Sprint("localhost/gatehouse-bench:", os.Getpid())
	if err := i.build(ctx, directory, name); err != nil {
		return cost{}, err
	}
	defer func() { err = errors.Join(err, execute(ctx, i.engine, "rmi", name)) }()
	text, err := os.ReadFile(imageFiles + "/manifests.yaml")
	text = bytes.ReplaceAll(text, []byte("localhost/guard:1"), []byte(name))
	manifests, objects := filepath.Join(directory, "manifests.yaml"), filepath.Join(directory, "samples.yaml")
	table := filepath.Join(directory, "test.yaml")
	err = errors.Join(err, os.WriteFile(manifests, text, 0o600), os.WriteFile(table, []byte(imageCase), 0o600),
		writeRepeated(objects, "", imageSample, samples))
	if err != nil {
		return cost{}, err
	}
	return costOf(func() error {
		return execute(ctx, i.gatehouse, "webhook", "--image", "--manifests", manifests, "--samples", objects,
			"--tests", table)
	})
}

func (i image) build(ctx context.Context, directory, name string) error {
	app := filepath.Join(directory, "root", "app")
	if err := execute(ctx, "hack/go", "build", "-o", app+"/webhook", "./"+imageFiles); err != nil {
		return err
	}
	if err := os.WriteFile(app+"/rule.txt", []byte("password"), 0o644); err != nil {
		return err
	}
	return execute(ctx, i.engine, "build", "--network=none", "-f", imageFiles+"/Containerfile", "-t", name, directory)
}

func execute(ctx context.Context, program string, arguments ...string) error {
	if output, err := exec.CommandContext(ctx, program, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w:\n%s", program, err, output)
	}
	return nil
}
