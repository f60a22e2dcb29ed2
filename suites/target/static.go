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

// staticFiles has an AdmissionConfiguration with credentials, webhook configurations and policies in files.
//
//go:embed static
var staticFiles embed.FS

// staticSince is the first release that reads such files without a feature gate.
var staticSince = version.MajorMinor(1, 37)

// admissionConfig says what the AdmissionConfiguration of a server has. Its template reads the fields.
type admissionConfig struct {
	// Dir is a new directory for the files.
	Dir string
	// HasManifests sets staticManifestsDir.
	HasManifests bool
	// Order is the staticOrder. Releases before 1.38 do not start if it is set.
	Order format.StaticOrder
	// CredentialsPort is that of Options.
	CredentialsPort int
}

// abilities returns the needs that the configuration meets. Without any, a server does not need it.
func (c admissionConfig) abilities() (needs []format.Need) {
	if c.HasManifests {
		needs = append(needs, format.NeedStaticConfigurations)
	}
	if c.CredentialsPort != 0 {
		needs = append(needs, format.NeedWebhookCredentials)
	}
	return needs
}

// write writes the files, and returns the path for the flag --admission-control-config-file.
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
