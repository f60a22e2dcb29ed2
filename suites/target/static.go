package target

import (
	"embed"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
)

// staticFiles has an AdmissionConfiguration with webhook configurations and policies in files.
//
//go:embed static
var staticFiles embed.FS

// staticSince is the first release that reads such files without a feature gate.
var staticSince = version.MajorMinor(1, 37)

// staticOrderSince added the field staticOrder. Older releases do not start if it is set.
var staticOrderSince = version.MajorMinor(1, 38)

// writeStaticFiles writes the files to a new directory dir. It returns the path for the flag
// --admission-control-config-file of a release.
func writeStaticFiles(dir string, release *version.Version) (string, error) {
	files, err := fs.Sub(staticFiles, "static")
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(dir, files); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "admission.yaml")
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	config := strings.ReplaceAll(string(content), "DIR", dir)
	if release.AtLeast(staticOrderSince) {
		config = strings.Replace(config, "# staticOrder:", "staticOrder:", 1)
	}
	return path, os.WriteFile(path, []byte(config), 0o600)
}
