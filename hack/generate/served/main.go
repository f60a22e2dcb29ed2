// Command served records the discovery and OpenAPI documents of a kube-apiserver with default
// settings. `go generate` runs it in the packages that contain the recordings. It starts the
// binaries that hack/envtest-assets/build provides.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
)

// recorders maps the first argument of the command to the function that returns the content of the
// output file.
var recorders = map[string]func(context.Context) ([]byte, error){
	"discovery": recordDiscovery,
	"openapi":   recordOpenAPI,
	"custom":    recordCustom,
}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "served:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 2 || recorders[args[0]] == nil {
		return errors.New("usage: served discovery|openapi|custom FILE")
	}
	data, err := recorders[args[0]](ctx)
	if err != nil {
		return fmt.Errorf("record %s: %w", args[0], err)
	}
	return os.WriteFile(args[1], data, 0o644)
}

// compress compresses data with gzip at the highest level.
func compress(data []byte) ([]byte, error) {
	var compressed bytes.Buffer
	writer, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := writer.Write(data); err != nil {
		return nil, err
	}
	if err := writer.Close(); err != nil {
		return nil, err
	}
	return compressed.Bytes(), nil
}
