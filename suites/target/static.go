package target

import (
	"bytes"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"text/template"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// staticFiles holds the template of an AdmissionConfiguration and the files that it refers to:
// credentials for webhooks, and static webhook configurations and policies, which the API server
// reads from disk.
//
//go:embed static
var staticFiles embed.FS

// staticSince is the first release that reads webhook configurations and policies from files
// (staticManifestsDir) by default.
var staticSince = version.MajorMinor(1, 37)

// admissionConfig describes the AdmissionConfiguration file of an API server. The template
// static/admission.yaml reads its fields.
type admissionConfig struct {
	// Dir is a new directory for the files.
	Dir string
	// HasManifests makes the server load webhook configurations and policies from files, by setting
	// staticManifestsDir.
	HasManifests bool
	// Order is the value of the staticOrder field. A kube-apiserver before 1.38 does not start if
	// the field is set.
	Order format.StaticOrder
	// CredentialsPort is the value of Options.CredentialsPort.
	CredentialsPort int
}

// abilities returns the needs of cases that a server meets with this configuration. If the result
// is empty, the server can start without an AdmissionConfiguration.
func (c admissionConfig) abilities() (needs []format.Need) {
	if c.HasManifests {
		needs = append(needs, format.NeedStaticConfigurations)
	}
	if c.CredentialsPort != 0 {
		needs = append(needs, format.NeedWebhookCredentials)
	}
	return needs
}

// write writes the AdmissionConfiguration and the files that it refers to. It returns the path to
// pass to --admission-control-config-file.
func (c admissionConfig) write() (string, error) {
	files, err := fs.Sub(staticFiles, "static")
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(c.Dir, files); err != nil {
		return "", err
	}
	if c.CredentialsPort != 0 {
		if err := errors.Join(c.writeCredentials("mutating"), c.writeCredentials("validating")); err != nil {
			return "", fmt.Errorf("write the credentials for webhooks: %w", err)
		}
	}
	return c.path(), c.writeConfiguration()
}

func (c admissionConfig) path() string { return filepath.Join(c.Dir, "admission.yaml") }

// writeConfiguration writes only the AdmissionConfiguration, and not the files that it names.
func (c admissionConfig) writeConfiguration() error {
	return writeTemplate(c.path(), "static/admission.yaml", c)
}

// writeCredentials writes the kubeConfigFile of a plugin, with a new client certificate.
func (c admissionConfig) writeCredentials(plugin string) error {
	authority, err := certs.NewAuthority("gatehouse-clients")
	if err != nil {
		return err
	}
	pair, err := authority.Client(plugin)
	if err != nil {
		return err
	}
	certificate, key, err := certs.Encode(pair)
	if err != nil {
		return err
	}
	return writeTemplate(filepath.Join(c.Dir, plugin+".kubeconfig"), "static/credentials.yaml", map[string]any{
		"Plugin":      plugin,
		"Port":        c.CredentialsPort,
		"Certificate": base64.StdEncoding.EncodeToString(certificate),
		"Key":         base64.StdEncoding.EncodeToString(key),
	})
}

// writeTemplate executes a template of staticFiles, and writes the result to a path.
func writeTemplate(path, name string, values any) error {
	parsed, err := template.ParseFS(staticFiles, name)
	if err != nil {
		return err
	}
	var content bytes.Buffer
	if err := parsed.Execute(&content, values); err != nil {
		return err
	}
	return os.WriteFile(path, content.Bytes(), 0o600)
}
