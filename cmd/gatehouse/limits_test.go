package main

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
)

// TestLimitsOfInputs checks that each reader of files rejects those that would fill the memory.
func TestLimitsOfInputs(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	t.Chdir(t.TempDir())
	aliases := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\na: &a " + strings.Repeat("x", 1<<20) + "\nb:\n" +
		strings.Repeat("- *a\n", 33)
	writeFile(t, ".", "aliases.yaml", aliases)
	writeFile(t, ".", "second.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: a}}\r\n---\r\n"+aliases)
	writeFile(t, "resource", "a.yaml", aliases)
	writeFile(t, "resource", "kustomization.yaml", "resources: [a.yaml]")
	writeFile(t, "patch", "kustomization.yaml", "patches:\n- patch: "+strconv.Quote(aliases))
	const tooMany, tooLarge = ": alias *a: the aliases of this file expand to more than 32 MiB",
		"read /dev/zero: the content is larger than the limit of 256 MiB"
	for command, want := range map[string]string{
		"serve --load second.yaml":                           "second.yaml:39:3" + tooMany,
		"serve --load resource":                              "a.yaml:37:3" + tooMany,
		"serve --load patch":                                 "kustomization.yaml:2:10" + tooMany,
		"serve --audit-policy aliases.yaml":                  "aliases.yaml:37:3" + tooMany,
		"serve --admission-control-config-file aliases.yaml": "aliases.yaml:37:3" + tooMany,
		"policy test second.yaml":                            "second.yaml:39:3" + tooMany,
		"webhook --config aliases.yaml":                      "aliases.yaml:37:3" + tooMany,
		"conformance --baseline aliases.yaml":                "aliases.yaml:37:3" + tooMany,
		"serve --load /dev/zero":                             tooLarge,
		"policy test /dev/zero":                              tooLarge,
		"report --from /dev/zero":                            tooLarge,
	} {
		var stderr bytes.Buffer
		status := run(t.Context(), strings.Fields(command), io.Discard, &stderr)
		if status != exitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: status %d, want %d and %q in: %.300s", command, status, exitUsage, want, &stderr)
		}
	}
}

// TestDiskErrors checks errors that happen while a command uses an input, such as run in gatehouse.yaml.
func TestDiskErrors(t *testing.T) {
	skipIfShort(t, "it reaches a limit of time, memory or disk space")
	t.Parallel()
	for err, want := range map[*fs.PathError]int{
		{Op: "write", Err: syscall.ENOSPC}: exitEnvironment,
		{Op: "open", Err: syscall.EROFS}:   exitEnvironment,
		{Op: "mkdir", Err: syscall.EACCES}: exitEnvironment,
		{Op: "open", Err: syscall.ENOENT}:  exitUsage,
	} {
		command := &cobra.Command{RunE: func(*cobra.Command, []string) error {
			return exitError{exitUsage, fmt.Errorf("run: %w", err)}
		}}
		if got := execute(t.Context(), command, []string{}, io.Discard, io.Discard); got != want {
			t.Errorf("%v: status %d, want %d", err, got, want)
		}
	}
}
