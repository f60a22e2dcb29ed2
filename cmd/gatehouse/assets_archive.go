package main

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

// indexFile is the name of the index, the same as in envtest's default URL.
const indexFile = "envtest-releases.yaml"

// writeArchive writes an archive with copies of the programs, and an index for
// DownloadBinaryAssetsIndexURL in envtest. The url is where a web server will offer the files in dir.
func writeArchive(dir string, release *utilversion.Version, url string, programs []program, stdout io.Writer) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	name := fmt.Sprintf("envtest-v%s-%s-%s.tar.gz", release, runtime.GOOS, runtime.GOARCH)
	hash, err := archivePrograms(filepath.Join(dir, name), programs)
	if err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(dir, name), err)
	}
	url = strings.TrimSuffix(url, "/") + "/"
	index, err := tree.Marshal(map[string]any{"releases": map[string]any{
		"v" + release.String(): map[string]any{name: map[string]string{"hash": hash, "selfLink": url + name}},
	}})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, indexFile), index, 0o644); err != nil {
		return err
	}
	_, err = fmt.Fprintf(stdout, "%s\n%s\n", filepath.Join(dir, name), filepath.Join(dir, indexFile))
	return err
}

// archivePrograms writes an archive and returns its SHA-512 hash.
func archivePrograms(path string, programs []program) (hash string, err error) {
	file, err := os.Create(path)
	if err != nil {
		return "", err
	}
	defer func() {
		if err = errors.Join(err, file.Close()); err != nil {
			err = errors.Join(err, os.Remove(path))
		}
	}()
	sum := sha512.New()
	compressed, err := gzip.NewWriterLevel(io.MultiWriter(file, sum), gzip.BestSpeed)
	if err != nil {
		return "", err
	}
	archive := tar.NewWriter(compressed)
	for _, program := range programs {
		if err := addProgram(archive, program); err != nil {
			return "", err
		}
	}
	if err := errors.Join(archive.Close(), compressed.Close()); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

func addProgram(archive *tar.Writer, program program) error {
	content, err := os.Open(program.path)
	if err != nil {
		return err
	}
	defer content.Close() // the file is only read
	info, err := content.Stat()
	if err != nil {
		return err
	}
	header := &tar.Header{Name: "controller-tools/envtest/" + program.name, Mode: 0o755, Size: info.Size()}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(archive, content)
	return err
}
